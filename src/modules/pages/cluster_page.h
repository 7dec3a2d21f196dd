/* The cluster page is a JSON document with all that this node knows about its
 * cluster. The web pages and the commands fetch it from the client port, with
 * GET / and the Accept header CLUSTER_PAGE_TYPE. If the port needs a login, any
 * will do, and so will a pass (src/modules/auth/logins.h). We respond with:
 *
 *    {"id":"1","members":[{"id":"1","status":TEXT},{"id":"2","status":null}],
 *     "ages_ms":{"3":250},"asking":false,"protection":" --secret FILE",
 *     "minutes":[...],"events":[...],"verdict":{...}}
 *
 * - TEXT is the member's /status page as a string, or null if it has not sent
 *   one. If a member is running but cannot take part yet, `waits_for` gives the
 *   reason, next to the `cause`, `transfer_bytes` and `transferred` of its
 *   /status. We leave `cause` empty unless it is one of enum survey_cause.
 * - `ages_ms` says how long ago we got each peer's status. It is not part of
 *   `members`, because commands take any change there for a new status.
 * - `asking` is true while we are still waiting for some members to respond.
 * - `protection` has the flags that protect this node's ports, because a new
 *   member would need them too.
 * - `minutes` comes from recent_stats_put, and `events` from last_events_put.
 * - `verdict` is derived from the other fields
 *   (src/diagnosis/diagnosis_json.h).
 *
 * With --members, each member also has a `name`, and `listed` is not empty. It
 * describes this node, and any listed nodes that respond but are not connected
 * to it. `waits_for` may be empty here.
 *
 *    "listed":[{"name":"db3","url":URL,"waits_for":TEXT,"cause":"seat"}],
 *    "asking_listed":false
 *
 * A node that cannot serve clients yet sends a shorter page
 * (startup_page.h). */

#ifndef SRC_MODULES_PAGES_CLUSTER_PAGE_H
#define SRC_MODULES_PAGES_CLUSTER_PAGE_H

#include "src/server/options.h"
#include "src/diagnosis/status_survey.h"

struct raftnode;
struct transport;

/* Where a node learns the state of its cluster. All of it is borrowed. */
struct cluster_sources {
    const struct options *o;
    const struct raftnode *node;
    struct transport *transport;
    struct bytes own; /* our own /status */
    /* Adds the nodes of --members to the survey. May be NULL. */
    void (*add_listed)(void *ctx, struct survey *s);
    void *ctx;
};

/* Take a survey of our cluster, which the caller releases. For a while after
 * each call, we poll the peers for their /status. */
void cluster_page_survey(const struct cluster_sources *from,
                         struct survey *out);

/* Take such a survey, and append the page. The caller adds `minutes`, `events`
 * and the closing brace. */
void cluster_page_begin(const struct cluster_sources *from, struct buf *b);

/* Append the fields of `wait`, without a comma in front. `reason` is the name
 * of the field for the node's explanation. */
void cluster_page_put_wait(struct buf *b, const char *reason,
                           const struct survey_wait *wait);

/* Append `listed`, `asking_listed` and `verdict`, each after a comma. */
void cluster_page_put_verdict(struct buf *b, const struct survey *survey);

#endif /* SRC_MODULES_PAGES_CLUSTER_PAGE_H */
