/* Decides whether a follower has caught up with its leader.
 *
 * A follower that was away may lack entries or a snapshot, and then cannot
 * answer reads. It cannot detect this by itself, because heartbeats never
 * contain a commit index beyond its own log. Therefore, it sends a ReadIndex to
 * each new leader. Until it has applied the index in the response, the node is
 * not healthy. */

#ifndef SRC_NODE_POLICY_COMPARISON_H
#define SRC_NODE_POLICY_COMPARISON_H

#include "src/node/request.h"

struct comparison {
    struct request read; /* has no content; only its end matters */
    bool is_done;        /* this node had all entries of its leader */
    bool has_snapshot; /* no snapshot is missing; may be true before is_done */
};

void comparison_init(struct raftnode *rn);

/* Compare again, because this node has a new leader. */
void comparison_repeat(struct raftnode *rn);

/* Compare again, because this node gets a snapshot. */
void comparison_on_snapshot(struct raftnode *rn);

/* Begin the comparison if it is due and a leader is known. */
void comparison_step(struct raftnode *rn);

/* End the comparison, because the node is stopping. */
void comparison_stop(struct raftnode *rn);

/* Return whether this node has the data of its leader. */
bool comparison_is_good(const struct raftnode *rn);

/* Return whether writes have to wait, because this node may still get a
 * snapshot: it has just started, or is already getting one. A snapshot does not
 * show which writes it contains, so their outcome would be unknown. */
bool comparison_holds_writes(const struct raftnode *rn);

#endif /* SRC_NODE_POLICY_COMPARISON_H */
