/* What a member with --members does while it leads. It grants seats, ends the
 * forming of a new cluster, gives votes to the guests that it lists, and
 * removes the members that no voter lists. A guest is a copy that got its seat
 * from a leader that had no vote for it.
 *
 * The leader's list may be out of date. So a seat keeps its vote when its disk
 * is lost, even if it is not listed. And a listed seat gets no vote while an
 * unlisted member votes in its place.
 *
 * Timers and the look at a seat only prevent needless replacements. Safety
 * needs one rule: an id is told once, after its entry is committed. */

#ifndef SRC_SEATS_LEADER_H
#define SRC_SEATS_LEADER_H

#include "src/seats/report.h"

struct raftnode;
struct seat_leader; /* opaque */

/* Create the object when the node starts, whether it leads or not. `rn` and
 * `list` are borrowed. The node must have raftnode_config.seat. */
struct seat_leader *seat_leader_new(struct raftnode *rn,
                                    const struct seat_list *list,
                                    uint64_t cluster_name);
void seat_leader_free(struct seat_leader *l);

/* Call this with each tick, outside raftnode_process. Like seat_leader_ask, it
 * may propose an entry, so raftnode_process must follow. */
void seat_leader_tick(struct seat_leader *l);

struct seat_verdict {
    uint64_t id;       /* the new id, which is a member now; or 0 */
    struct errmsg why; /* without an id: the reason, for the operator */
    bool is_held;      /* the reason is that another process has the seat */
    bool needs_look;   /* GET the asker's URL, and call seat_leader_saw */
};

/* Process a request for a seat, which the asker repeats until it gets an id.
 * `may_be_guest` is whether it has the right to add a member. */
void seat_leader_ask(struct seat_leader *l, const struct seat_report *asker,
                     bool may_be_guest, struct seat_verdict *out);

/* Record that a GET to `url` has returned the report `found`. */
void seat_leader_saw(struct seat_leader *l, const char *url,
                     const struct seat_report *found);

/* Return how many holders of the seat at `url` this object has replaced. */
uint64_t seat_leader_replacements(const struct seat_leader *l, const char *url);

/* Return whether a connected member has another --members, or none. */
bool seat_leader_lists_differ(const struct seat_leader *l);

#endif /* SRC_SEATS_LEADER_H */
