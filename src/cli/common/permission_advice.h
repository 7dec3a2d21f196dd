/* Explains a refusal to a command that keeps a key with a lease.
 *
 * Such a command begins with other requests than the write of its key, such as
 * reading the queue of a lock. The member would advise granting the right for
 * that request, which is not enough. */

#ifndef SRC_CLI_COMMON_PERMISSION_ADVICE_H
#define SRC_CLI_COMMON_PERMISSION_ADVICE_H

#include "src/cli/command_line.h"

/* If `rc` says that our login file lacks a right, replace the message in `em`
 * with the command that lets it write c->prefix. Returns `rc`. */
int write_right_explain(const struct command_line *c, int rc,
                        struct errmsg *em);

#endif /* SRC_CLI_COMMON_PERMISSION_ADVICE_H */
