/* Transfer of leadership to another member. */

#ifndef SRC_NODE_POLICY_HANDOVER_H
#define SRC_NODE_POLICY_HANDOVER_H

#include "src/base/common.h"

struct raftnode;
struct request;

/* Begin to transfer leadership to the active, trusted voter with the most
 * entries. Returns false if no other one has the entry at index `least`. */
bool handover_begin(struct raftnode *rn, uint64_t least);

/* Repeat a pending transfer of leadership, and prolong one that an operator has
 * requested. Called once per tick. */
void handover_tick(struct raftnode *rn);

/* Return whether proposals have to wait until another member leads, because
 * `change` removes the leader or makes it a learner. `change` may be NULL. */
bool handover_is_awaited(struct raftnode *rn, const struct request *change);

#endif /* SRC_NODE_POLICY_HANDOVER_H */
