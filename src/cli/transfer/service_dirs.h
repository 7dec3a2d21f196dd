/* Prepares a system service's data directories before restore or recover
 * creates a member in them.
 *
 * If the operator passes the node's settings with --env-file, they expect the
 * service to start from the new member. That only works if we write to the
 * directories that the service uses, and if its user owns them. */

#ifndef SRC_CLI_TRANSFER_SERVICE_DIRS_H
#define SRC_CLI_TRANSFER_SERVICE_DIRS_H

#include "src/cli/command_line.h"

/* In both functions, `o` holds the options of the member that the command `c`
 * is creating. They do nothing unless --env-file holds a node's settings. */

/* Warn if the directories in `o` differ from the ones in the settings file.
 * Fails if a directory is on a volume that is not mounted. */
MUST_CHECK int service_dirs_check(const struct command_line *c,
                                  const struct options *o, struct errmsg *em);

/* Create any missing directories, and make the service's user their owner. Call
 * this only after loading the state, so that a failed load leaves nothing
 * behind. */
MUST_CHECK int service_dirs_make(const struct command_line *c,
                                 const struct options *o, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_SERVICE_DIRS_H */
