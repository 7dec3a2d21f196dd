/* Sends the pieces of a large import to the cluster (import_parts.h). That
 * changes no key, so there is nothing to undo if we fail or are killed. */

#ifndef SRC_CLI_COPIES_IMPORT_STAGE_H
#define SRC_CLI_COPIES_IMPORT_STAGE_H

#include "src/cli/copies/import_parts.h"
#include "src/client/roaming.h"

/* For how long an import tries to get one request through. */
#define IMPORT_REPEAT_MS 15000

/* Return whether the member has clearly refused a request, so that it has had
 * no effect, and repeating it would not help. */
bool import_is_refusal(int rc);

/* Stage all pieces, if there are any. Returns ERR_STOPPED after a signal,
 * ERR_CHANGED if the cluster has dropped some, or an error of cluster_call. */
MUST_CHECK int import_stage(const struct import_parts *parts,
                            struct roaming *cluster, struct errmsg *em);

/* Ask the cluster to drop any pieces. If that fails, it drops them by itself
 * after a minute. */
void import_stage_cancel(const struct import_parts *parts,
                         const struct endpoint *to);

#endif /* SRC_CLI_COPIES_IMPORT_STAGE_H */
