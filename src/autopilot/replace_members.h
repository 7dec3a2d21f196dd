/* The extra duties of a leader that runs with --members. It gives member ids to
 * nodes that ask for one, and lets a new cluster serve once all nodes have
 * joined. It also removes members that are no longer in any voter's --members.
 *
 * A node may ask to join when the leader has no vote to give it, for example
 * because it is not in the leader's --members. It then becomes a "guest": a
 * learner that is promoted once a leader lists it.
 *
 * The leader's --members may be out of date, so we are careful with votes. If a
 * voter loses its disk, its replacement gets the vote even if we do not list
 * its URL. And a listed node gets no vote while an unlisted member is voting in
 * its place.
 *
 * Our timers and checks only prevent needless replacements. Safety rests on one
 * rule: we hand out each id only once, and only after the entry that adds it is
 * committed. */

#ifndef SRC_AUTOPILOT_REPLACE_MEMBERS_H
#define SRC_AUTOPILOT_REPLACE_MEMBERS_H

#include "src/base/bounds.h"
#include "src/autopilot/node_report.h"

struct raftnode;
struct seat_leader; /* opaque */

/* Create this object when the node starts, whether or not it is the leader.
 * `rn` and `list` are borrowed. The node must have been configured with
 * raftnode_config.seat. */
struct seat_leader *seat_leader_new(struct raftnode *rn,
                                    const struct seat_list *list,
                                    uint64_t cluster_name);
void seat_leader_free(struct seat_leader *l);

/* Call this on every tick, or more often, outside raftnode_process. It may
 * propose an entry, so call raftnode_process afterwards. The same goes for
 * seat_leader_ask. */
void seat_leader_tick(struct seat_leader *l);

struct seat_verdict {
    uint64_t id;       /* the node's new member id, or 0 for none yet */
    struct errmsg why; /* if `id` is 0, the reason for the operator */
    bool is_held;      /* another process is still running at that URL */
    /* The caller should fetch the report from the asker's URL, and pass it to
     * seat_leader_saw. */
    bool needs_look;
};

/* Handle a node's request for a member id. The node repeats its request until
 * it gets one. `may_be_guest` says whether it is authorized to join even if it
 * is not in our --members. */
void seat_leader_ask(struct seat_leader *l, const struct seat_report *asker,
                     bool may_be_guest, struct seat_verdict *out);

/* A request often has to wait a moment, for our look at the asker's URL or for
 * a membership change. Return the URL of an asker whose wait is over, so that
 * the caller can tell it to ask again. Returns NULL if there is none. We return
 * a URL at most once per request. It is valid until the next request. */
const char *seat_leader_take_ready(struct seat_leader *l);

/* Tell the leader that a GET to `url` has returned the report `found`. */
void seat_leader_saw(struct seat_leader *l, const char *url,
                     const struct seat_report *found);

/* Find the nodes that are arriving: they have asked us for a member id and have
 * recently answered at their URLs, but are not connected as members yet. Stores
 * their URLs, which are valid until the next request, and returns how many
 * there are. Returns 0 unless we are the leader. */
size_t seat_leader_arriving(const struct seat_leader *l,
                            const char *urls[MEMBERS_MAX]);

/* Return how many times we have replaced the member at `url` since our node
 * started. */
uint64_t seat_leader_replacements(const struct seat_leader *l, const char *url);

/* Return whether any connected member runs with a different --members, or
 * without that flag. */
bool seat_leader_lists_differ(const struct seat_leader *l);

#endif /* SRC_AUTOPILOT_REPLACE_MEMBERS_H */
