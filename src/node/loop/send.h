/* Sends the messages of raft to the other members. */

#ifndef SRC_NODE_LOOP_SEND_H
#define SRC_NODE_LOOP_SEND_H

#include "proto/raftpb.h"

struct raft_ready;
struct raftnode;

/* Send the messages in a Ready that do not depend on a disk write. We may hold
 * back snapshots, and messages that only carry a new commit index. */
void send_now(struct raftnode *rn, struct raft_ready *rd);

/* Send the messages that send_now held back, if their time has come. */
void send_delayed(struct raftnode *rn);

/* Deliver messages that had to wait until entries were written or applied.
 * Messages addressed to this node go straight to raft. We keep their order. */
void send_or_step(struct raftnode *rn, const struct raft_message *m, size_t n);

/* Return the contents of `m` and leave `m` empty. */
static inline struct raft_message move_out(struct raft_message *m)
{
    struct raft_message taken = *m;

    *m = (struct raft_message){};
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
