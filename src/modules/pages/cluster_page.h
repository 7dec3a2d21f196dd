/* The cluster page is a JSON document with all that this node knows about its
 * cluster. The web pages and the commands fetch it from the client port, with
 * GET / and the Accept header CLUSTER_PAGE_TYPE. Any login will do, if the port
 * needs one. We respond with:
 *
 *    {"id":"1","members":[{"id":"1","status":TEXT},{"id":"2","status":null}],
 *     "ages_ms":{"3":250},"asking":false,"protection":" --secret FILE",
 *     "minutes":[...],"events":[...],"verdict":{...}}
 *
 * - TEXT is the member's /status page as a string, or null if it has not sent
 *   one. If a member is running but cannot take part yet, `waits_for` gives the
 *   reason, next to the `cause`, `transfer_bytes` and `transferred` of its
 *   /status.
 * - `ages_ms` says how long ago we got each peer's status. It is not part of
 *   `members`, because commands take any change there for a new status.
 * - `asking` is true while we are still waiting for some members to respond.
 * - `protection` has the flags that protect this node's ports, because a new
 *   member would need them too.
 * - `minutes` comes from last_hours_put, and `events` from last_events_put.
 * - `verdict` is derived from the other fields (src/verdict/verdict_json.h).
 *
 * With --members, each member also has a `name`, and there are two more fields.
 * They describe this node, and any listed nodes that respond but are not
 * connected to it. `waits_for` may be empty here.
 *
 *    "listed":[{"name":"db3","url":URL,"waits_for":TEXT,"cause":"seat"}],
 *    "asking_listed":false
 *
 * A node that cannot serve clients yet sends a shorter page (waiting_page.h).
 */

#ifndef SRC_MODULES_PAGES_CLUSTER_PAGE_H
#define SRC_MODULES_PAGES_CLUSTER_PAGE_H

#include "src/base/buf.h"
#include "src/server/options.h"

struct raftnode;
struct transport;

/* Append the opening brace, and the fields about the members. `own` is our own
 * /status. For a while after each call, we poll the peers for theirs. */
void cluster_page_begin(const struct options *o, const struct raftnode *rn,
                        struct transport *t, struct bytes own, struct buf *b);

/* Append a comma and the field `protection`. */
void cluster_page_put_flags(const struct options *o, struct buf *b);

/* End the page that is in `b`, by appending its verdict and the closing
 * brace. */
void cluster_page_end(struct buf *b);

#endif /* SRC_MODULES_PAGES_CLUSTER_PAGE_H */
