/* What the leader remembers about each member, in addition to the progress that
 * raft tracks.
 *
 * Each member has a struct follower in the roster (member_roster.h). We reset
 * it when the member is added, and again when we are elected, so it never holds
 * data from an earlier term. If a member has never responded, we count its
 * silence from that reset. The data is only meaningful while we are the leader.
 */

#ifndef SRC_NODE_FOLLOWER_STATE_H
#define SRC_NODE_FOLLOWER_STATE_H

#include "src/node/policy/read_quorum.h"
#include "src/node/policy/stalled_leader.h"

/* A member's progress, as the leader saw it at the tick `at`. */
struct progress_sample {
    uint64_t at;
    uint64_t match;  /* last index that the member has stored */
    uint64_t commit; /* commit index of the leader */
};

/* All times in this struct are measured in ticks. */
struct follower {
    bool has_responded;
    /* When the member last responded to a heartbeat or an append. If it has not
     * responded yet, this is when we reset the struct. */
    uint64_t silent_since;
    bool is_joining; /* the member does not count for a majority yet */

    /* Used by commit_delay.c. Until the first of these ticks, we assume that
     * the member's clients are waiting for commits. Until the second, we tell
     * the member whenever we have stored new entries. */
    uint64_t awaits_commit_until;
    uint64_t announce_until;

    /* Used by log_compaction.c. A member that has just started responds before
     * its connection is fully set up, so we treat it as connected until this
     * tick. */
    uint64_t returning_until;

    struct stall_member stall; /* for stalled_leader.c */
    struct read_quorum_member read_quorum;

    /* Used by safe_to_restart.c, which initializes these fields at the first
     * tick. */
    bool is_sampled;
    uint64_t process; /* identifies the member's process, to detect a restart */
    /* Our commit index when we last had no contact with this process of the
     * member. The member has caught up once its log reaches this index. */
    uint64_t commit_at_return;
    /* Two samples taken an election timeout apart. The older one comes
     * first. */
    struct progress_sample samples[2];
};

/* Initialize the record of member `id`, which has just been added. */
void follower_begin(struct raftnode *rn, uint64_t id);

/* Reset the records of all members. Called when we become the leader. */
void followers_begin_term(struct raftnode *rn);

/* Note that the sender is alive if `m` is a MsgHeartbeatResp or a MsgAppResp.
 * Other messages are ignored. */
void follower_on_message(struct raftnode *rn, const struct raft_message *m);

/* Return whether member `id` has responded within the last `ticks` ticks. */
bool follower_responded_within(const struct raftnode *rn, uint64_t id,
                               uint64_t ticks);

/* Return whether member `id` has responded after `tick`. */
bool follower_responded_after(const struct raftnode *rn, uint64_t id,
                              uint64_t tick);

/* Return how many ticks have passed since member `id` last responded. `id` must
 * be a member. */
uint64_t follower_silence(const struct raftnode *rn, uint64_t id);

/* Return whether member `id` has told us that it is still joining. */
bool follower_is_joining(const struct raftnode *rn, uint64_t id);

#endif /* SRC_NODE_FOLLOWER_STATE_H */
