/* Decides whether a follower has caught up with its leader.
 *
 * A follower that was away may be missing entries or a snapshot, and cannot
 * serve reads until it has them. It cannot tell this by itself, because
 * heartbeats never carry a commit index beyond the end of its log. So we send a
 * ReadIndex to each new leader, and report that we are unhealthy until we have
 * applied the index in its response. We call this the comparison. */

#ifndef SRC_NODE_POLICY_CATCH_UP_H
#define SRC_NODE_POLICY_CATCH_UP_H

#include "src/node/request.h"

struct catch_up {
    struct request read; /* a dummy read; when it succeeds, we have caught up */
    bool is_done;        /* we have caught up with the current leader */
    /* True once we know that we need no snapshot from the leader. This can
     * happen before is_done is set. */
    bool has_snapshot;
};

void catch_up_init(struct raftnode *rn);

/* Start over, because we have a new leader. */
void catch_up_repeat(struct raftnode *rn);

/* Start over, because the leader is sending us a snapshot. */
void catch_up_on_snapshot(struct raftnode *rn);

/* Send our read to the leader, unless we have caught up or it is already under
 * way. */
void catch_up_step(struct raftnode *rn);

/* Cancel our read, because the node is stopping. */
void catch_up_stop(struct raftnode *rn);

/* Return whether we are the leader or have caught up with it. */
bool catch_up_is_good(const struct raftnode *rn);

/* Return whether writes have to wait because we may still get a snapshot. That
 * is the case just after a start, and while we receive one. We cannot tell
 * which writes a snapshot contains, so we could not tell our clients whether
 * theirs succeeded. */
bool catch_up_holds_writes(const struct raftnode *rn);

#endif /* SRC_NODE_POLICY_CATCH_UP_H */
