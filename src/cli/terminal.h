/* What commands need of the user's terminal: warnings, questions, colours, and
 * a reader that stops early. */

#ifndef SRC_CLI_TERMINAL_H
#define SRC_CLI_TERMINAL_H

#include "src/base/log.h"

/* Prints warnings and errors to stderr. */
extern const struct logger command_logger;

/* Print the question and "? [y/N]" to stderr, and return whether the answer is
 * yes. If stdin is not a terminal, the answer is read from /dev/tty. */
bool terminal_confirm(const char *question);

/* Return whether stdout is a terminal with colours, and NO_COLOR is not set. */
bool terminal_has_color(void);

/* Return 0 if `rc` only means that a reader such as head or a pager has closed
 * stdout. Otherwise return `rc`. */
MUST_CHECK int terminal_allow_closed_pipe(int rc);

#endif /* SRC_CLI_TERMINAL_H */
