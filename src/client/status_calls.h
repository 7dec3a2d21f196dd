/* Requests for the state of a node, or of its whole cluster. src/diagnosis
 * reads the responses. */

#ifndef SRC_CLIENT_STATUS_CALLS_H
#define SRC_CLIENT_STATUS_CALLS_H

#include "src/client/http_call.h"
#include "src/diagnosis/status_survey.h"

/* Fetch and parse /status from the peer port `to`. `silence_ms` is the timeout,
 * as in struct http_call. Returns false if the member does not respond, or has
 * no status yet. Release *out in either case. */
bool client_get_status(const struct endpoint *to, uint64_t silence_ms,
                       struct node_status *out);

/* The longest time that a survey can need. A member polls its peers at least
 * every second, and waits up to 2 s for their responses. */
#define SURVEY_MS 3500

/* Ask the member at `to`, and wait up to `patience_ms` for fresh statuses from
 * the others. If that is 0, only the roles are reliable. Release *out even
 * after an error.
 *
 * Returns ERR_PENDING if the member is still starting, and otherwise fails like
 * cluster_call. A node that is still waiting for the others in --members also
 * gives an error, but we fill in out->wait and out->listed. */
MUST_CHECK int survey_take(const struct endpoint *to, uint64_t patience_ms,
                           struct survey *out, struct errmsg *em);

#endif /* SRC_CLIENT_STATUS_CALLS_H */
