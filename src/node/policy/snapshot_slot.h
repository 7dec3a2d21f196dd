/* Decides which voter saves its large snapshot next, and how fast.
 *
 * A large snapshot slows its member down, so the voters save theirs one after
 * the other. When one is due, a member announces its applied index as a ticket
 * (proto/hello.h), and the connected voter with the lowest ticket goes first.
 * Nobody waits longer than its log may grow, so no member can block another. */

#ifndef SRC_NODE_POLICY_SNAPSHOT_SLOT_H
#define SRC_NODE_POLICY_SNAPSHOT_SLOT_H

#include "src/base/common.h"

struct raftnode;

/* Return whether it is this node's turn to save a snapshot. It stops waiting
 * for the others when its log has grown by `log_max` bytes. The turns are short
 * enough for all voters to get one while the log grows by `round_bytes`. */
bool snapshot_slot_begin(struct raftnode *rn, uint64_t log_max,
                         uint64_t round_bytes);

/* Spread the worker's job over this node's turn, unless the job is urgent. */
void snapshot_slot_pace(struct raftnode *rn, bool is_urgent);

#endif /* SRC_NODE_POLICY_SNAPSHOT_SLOT_H */
