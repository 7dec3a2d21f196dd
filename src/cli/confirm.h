/* Asks the user before a command overwrites or deletes keys. */

#ifndef SRC_CLI_CONFIRM_H
#define SRC_CLI_CONFIRM_H

#include "src/base/common.h"

/* Print the question and "? [y/N]" to stderr, and return whether the answer is
 * yes. If stdin is not a terminal, the answer is read from /dev/tty. */
bool confirm(const char *question);

#endif /* SRC_CLI_CONFIRM_H */
