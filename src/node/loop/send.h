/* Sends the messages of raft to the other members. */

#ifndef SRC_NODE_LOOP_SEND_H
#define SRC_NODE_LOOP_SEND_H

#include "proto/raftpb.h"

struct raft_ready;
struct raftnode;

/* Send the messages of a Ready that need not wait for the disk. Snapshots and
 * new commit indexes may be delayed. */
void send_now(struct raftnode *rn, struct raft_ready *rd);

/* Send the delayed messages that are due. */
void send_delayed(struct raftnode *rn);

/* Deliver messages that have waited for a write, or for entries to be applied.
 * Those for this node go to raft. The order is kept. */
void send_or_step(struct raftnode *rn, const struct raft_message *m, size_t n);

/* Return the contents of `m` and leave `m` empty. */
static inline struct raft_message move_out(struct raft_message *m)
{
    struct raft_message taken = *m;

    *m = (struct raft_message){0};
    return taken;
}

/* Move a message to an earlier position of its array, to fill a gap. */
static inline void move_up(struct raft_message *to, struct raft_message *from)
{
    if (to != from) {
        *to = move_out(from);
    }
}

#endif /* SRC_NODE_LOOP_SEND_H */
