/* Handles messages from other members, which arrive through raftnode_step
 * (raftnode.h). If raft cannot take a forwarded proposal yet, we "park" it in a
 * queue and try again later. */

#ifndef SRC_NODE_LOOP_PEER_MESSAGES_H
#define SRC_NODE_LOOP_PEER_MESSAGES_H

#include "src/base/common.h"

struct raftnode;

/* Propose the membership changes that other members forwarded to us and that
 * had to wait. We propose each change only after the previous one is
 * applied. */
void peer_messages_step_parked(struct raftnode *rn);
void peer_messages_free_parked(struct raftnode *rn);

/* Take the oldest forwarded write that is waiting for room in the log. We
 * propose it, or drop it if it is too late. Returns false if there is no such
 * write, or if it has to wait longer. */
bool peer_messages_step_write(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_PEER_MESSAGES_H */
