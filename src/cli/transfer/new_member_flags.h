/* Both restore and recover create a member of a new cluster. They share the way
 * in which they read and check its settings. */

#ifndef SRC_CLI_TRANSFER_NEW_MEMBER_FLAGS_H
#define SRC_CLI_TRANSFER_NEW_MEMBER_FLAGS_H

#include "src/cli/command_line.h"

/* Parse the server flags for a new member, and call `create` with the resulting
 * options. */
MUST_CHECK int new_member_create(const struct command_line *c,
                                 int (*create)(const struct command_line *c,
                                               const struct options *o,
                                               struct errmsg *em),
                                 struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_NEW_MEMBER_FLAGS_H */
