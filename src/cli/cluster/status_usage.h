/* The part of `raftexample status` that shows who uses the store. */

#ifndef SRC_CLI_CLUSTER_STATUS_USAGE_H
#define SRC_CLI_CLUSTER_STATUS_USAGE_H

#include "src/diagnosis/status_survey.h"

struct endpoint;

/* Append the largest prefixes, the number of leases, and each member's watches
 * and clients. The output is either tables, or JSON fields that each start with
 * a comma.
 *
 * `to` is the member that ran the survey. We ask it separately for the prefixes
 * and clients, because seeing those needs permission. */
void status_put_use(struct buf *b, const struct survey *s,
                    const struct endpoint *to, bool is_json);

#endif /* SRC_CLI_CLUSTER_STATUS_USAGE_H */
