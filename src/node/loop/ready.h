/* Processes a Ready, which is raft's list of what we must send, store and
 * apply. */

#ifndef SRC_NODE_LOOP_READY_H
#define SRC_NODE_LOOP_READY_H

struct raftnode;

/* Take the next Ready from raft. We send the messages that do not depend on the
 * disk, and queue the rest of the work. Call this only if raft has a Ready. */
void ready_process(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_READY_H */
