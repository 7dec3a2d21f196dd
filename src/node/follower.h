/* The leader's record of one member, beyond the progress that raft tracks.
 *
 * The record is part of the member's entry in the roster. It begins when the
 * member is added, and again when this node is elected. So it never has data of
 * an earlier term, and a member that has never responded has only been silent
 * since then. Other nodes than the leader must not rely on their records. */

#ifndef SRC_NODE_FOLLOWER_H
#define SRC_NODE_FOLLOWER_H

#include "src/node/policy/stall.h"

/* How far the logs reached at one tick. */
struct progress_sample {
    uint64_t at;
    uint64_t match;  /* end of the member's log */
    uint64_t commit; /* commit index of the leader */
};

/* All times are ticks. */
struct follower {
    bool has_responded;
    /* The last response to a heartbeat or to entries. Before the first one, the
     * beginning of the record. */
    uint64_t silent_since;
    bool is_joining; /* the member does not count for a majority yet */

    /* For commit_delay.c. Before these ticks, clients of the member wait for
     * commits, and the member gets announcements. */
    uint64_t awaits_commit_until;
    uint64_t announce_until;

    /* For compaction.c. Before this tick, a member that has just started counts
     * as connected, because it responds before its connection is complete. */
    uint64_t returning_until;

    struct stall_member stall; /* for stall.c */

    /* For readiness.c, which fills in these fields at the first tick. */
    bool is_sampled;
    uint64_t process; /* hello.process at the last tick */
    /* The commit index when the leader last had no contact with `process`. The
     * member lacks entries until its log reaches this index. */
    uint64_t commit_at_return;
    /* Two samples, an election timeout apart, the older one first. */
    struct progress_sample samples[2];
};

/* Begin the record of member `id`, which has just been added. */
void follower_begin(struct raftnode *rn, uint64_t id);

/* Begin all records again, because this node has become the leader. */
void followers_begin_term(struct raftnode *rn);

/* Record a MsgHeartbeatResp or MsgAppResp. Other messages have no effect. */
void follower_on_message(struct raftnode *rn, const struct raft_message *m);

/* Return whether `id` is a member that has responded in the last `ticks`. */
bool follower_responded_within(const struct raftnode *rn, uint64_t id,
                               uint64_t ticks);

/* Return whether `id` is a member that has responded after `tick`. */
bool follower_responded_after(const struct raftnode *rn, uint64_t id,
                              uint64_t tick);

/* Return for how many ticks the member has not responded. `id` must be a
 * member. */
uint64_t follower_silence(const struct raftnode *rn, uint64_t id);

/* Return whether `id` is a member that has reported that it is joining. */
bool follower_is_joining(const struct raftnode *rn, uint64_t id);

#endif /* SRC_NODE_FOLLOWER_H */
