/* Handling of messages from other members. They arrive through raftnode_step
 * (raftnode.h). */

#ifndef SRC_NODE_LOOP_PEER_MESSAGES_H
#define SRC_NODE_LOOP_PEER_MESSAGES_H

#include "src/base/common.h"

struct raftnode;

/* Propose the waiting membership changes that other members have sent to this
 * node. Each change waits until the earlier ones are applied. */
void peer_messages_step_parked(struct raftnode *rn);
void peer_messages_free_parked(struct raftnode *rn);

/* Propose or drop the oldest forwarded write that waits for room in the log.
 * Returns false if there is none, or if it must wait longer. */
bool peer_messages_step_write(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_PEER_MESSAGES_H */
