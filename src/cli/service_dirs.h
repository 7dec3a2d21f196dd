/* Prepares the directories of a service, before a command creates its member.
 *
 * With the node's settings in --env-file, the operator expects that the service
 * starts from the result. It only does so if we write to the directories that
 * it uses, and if its user owns them. */

#ifndef SRC_CLI_SERVICE_DIRS_H
#define SRC_CLI_SERVICE_DIRS_H

#include "src/cli/command_line.h"

/* `o` has the flags of the member that the command `c` creates. Both functions
 * do nothing unless --env-file has a node's settings. */

/* Warn if the directories in `o` are not those of the settings. Fails if one of
 * them is on a volume that is not mounted. */
MUST_CHECK int service_dirs_check(const struct command_line *c,
                                  const struct options *o, struct errmsg *em);

/* Create the directories that are missing, and give them to the service's user.
 * Call this once the state is loaded, so that a failure leaves nothing behind.
 */
MUST_CHECK int service_dirs_make(const struct command_line *c,
                                 const struct options *o, struct errmsg *em);

#endif /* SRC_CLI_SERVICE_DIRS_H */
