/* Carries out the plan of an import, and tells the user how to undo it. */

#ifndef SRC_CLI_TRANSFER_IMPORT_WRITE_H
#define SRC_CLI_TRANSFER_IMPORT_WRITE_H

#include "src/cli/common/bulk_parts.h"
#include "src/cli/transfer/import_plan.h"

/* Write the parts of `plan`, and fail like bulk_write, with a message that says
 * how much was written. If we have written anything, or may have, we print the
 * commands that undo it to stderr. Afterwards, `plan` may hold the result of
 * another comparison. */
MUST_CHECK int import_write(struct import_plan *plan,
                            const struct bulk_parts *parts, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_IMPORT_WRITE_H */
