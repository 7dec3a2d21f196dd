/* `raftexample secret` and `user add` write their files into the current
 * folder, so `import .` would publish them to everybody who may read the keys.
 * People rename and move these files, so we recognize them by their content. */

#ifndef SRC_CLI_TRANSFER_IMPORT_SECRETS_H
#define SRC_CLI_TRANSFER_IMPORT_SECRETS_H

#include "src/cli/transfer/import_folder.h"

struct endpoint;

/* Return why the file `e` must not be stored in the cluster at `to`, or nullptr
 * if it may. */
const char *import_secrets_problem(const struct import_entry *e,
                                   const struct endpoint *to);

#endif /* SRC_CLI_TRANSFER_IMPORT_SECRETS_H */
