/* Takes a Ready from raft: its list of what to send, store and apply. */

#ifndef SRC_NODE_LOOP_READY_H
#define SRC_NODE_LOOP_READY_H

struct raftnode;

/* Send the messages of the next Ready that need not wait for the disk, and
 * queue the rest of its work. Call this only if raft has a Ready. */
void ready_process(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_READY_H */
