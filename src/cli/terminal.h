/* Questions and colours at the user's terminal. */

#ifndef SRC_CLI_TERMINAL_H
#define SRC_CLI_TERMINAL_H

#include "src/base/common.h"

/* Print the question and "? [y/N]" to stderr, and return whether the answer is
 * yes. If stdin is not a terminal, the answer is read from /dev/tty. */
bool terminal_confirm(const char *question);

/* Return whether stdout is a terminal with colours, and NO_COLOR is not set. */
bool terminal_has_color(void);

#endif /* SRC_CLI_TERMINAL_H */
