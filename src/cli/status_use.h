/* The part of `raftexample status` that shows who uses the store. */

#ifndef SRC_CLI_STATUS_USE_H
#define SRC_CLI_STATUS_USE_H

#include "src/client/survey.h"

/* Append the largest prefixes, the leases, and the watches and clients of each
 * member: as tables, or as JSON fields that each follow a comma. `to` is the
 * member that gave the survey, and is asked for the names that need rights.
 * Appends nothing if that member runs release 0.5 or earlier. */
void status_put_use(struct buf *b, const struct survey *s,
                    const struct endpoint *to, bool is_json);

#endif /* SRC_CLI_STATUS_USE_H */
