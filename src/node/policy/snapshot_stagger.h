/* Decides which voter saves its large snapshot next, and how fast.
 *
 * Saving a large snapshot slows a member down, so the voters save theirs one
 * after the other. We call a voter's time for saving its slot. When a snapshot
 * is due, we send our applied index as a ticket in our hello
 * (proto/peer_hello.h). The connected voter with the lowest ticket goes first.
 * We stop waiting when our log reaches its limit, so no member can block
 * another forever. */

#ifndef SRC_NODE_POLICY_SNAPSHOT_STAGGER_H
#define SRC_NODE_POLICY_SNAPSHOT_STAGGER_H

#include "src/base/common.h"

struct raftnode;

/* Return whether our slot has come, so that we may save a snapshot. We stop
 * waiting for other members once our log has grown by `log_max` bytes. We size
 * the slot so that every voter gets one while the log grows by
 * `round_bytes`. */
bool snapshot_slot_begin(struct raftnode *rn, uint64_t log_max,
                         uint64_t round_bytes);

/* Slow down the snapshot worker so that its job is spread over our slot. An
 * urgent job runs at full speed. */
void snapshot_slot_pace(struct raftnode *rn, bool is_urgent);

#endif /* SRC_NODE_POLICY_SNAPSHOT_STAGGER_H */
