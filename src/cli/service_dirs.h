/* Prepares the directories of a service, before a command creates its member.
 *
 * With the node's settings in --env-file, the operator expects that the service
 * starts from the result. It only does so if we write to the directories that
 * it uses, and if its user owns them. */

#ifndef SRC_CLI_SERVICE_DIRS_H
#define SRC_CLI_SERVICE_DIRS_H

#include "src/client/env_file.h"
#include "src/server/options.h"

/* Warn if the directories in `o` are not those of the settings `f`, which were
 * read from `path`. Then create the ones that are missing. Fails if one of them
 * is on a volume that is not mounted. */
MUST_CHECK int service_dirs_prepare(const struct env_file *f, const char *path,
                                    const struct options *o,
                                    const struct logger *lg, struct errmsg *em);

#endif /* SRC_CLI_SERVICE_DIRS_H */
