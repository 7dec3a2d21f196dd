/* Carries out the plan of an import, and tells the user how to undo it. */

#ifndef SRC_CLI_COPIES_IMPORT_WRITE_H
#define SRC_CLI_COPIES_IMPORT_WRITE_H

#include "src/cli/copies/import_parts.h"

/* Write the parts of `plan` in their order, and stop at the first that fails.
 * If we have written anything, or may have, we print the commands that undo it
 * to stderr. Afterwards, `plan` may hold the result of another comparison.
 *
 * Returns ERR_CHANGED if another client has changed a key since the plan,
 * ERR_STOPPED after a signal, or an error of cluster_call. The message says how
 * much was written. */
MUST_CHECK int import_write(struct import_plan *plan,
                            const struct import_parts *parts,
                            struct errmsg *em);

#endif /* SRC_CLI_COPIES_IMPORT_WRITE_H */
