/* Snapshots for members that are far behind. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_SEND_H
#define SRC_NODE_LOOP_SNAPSHOT_SEND_H

#include "proto/raftpb.h"

struct raftnode;

/* snapshot_send_hold queues a MsgSnap of raft. snapshot_send_held sends it as
 * soon as there is a snapshot with the current members. */
void snapshot_send_hold(struct raftnode *rn, struct raft_message *m);
void snapshot_send_held(struct raftnode *rn);
void snapshot_send_release(struct raftnode *rn);

/* Return whether a member could continue from `snap`: it has the current
 * members, and the log still has the entries after it. */
bool snapshot_send_fits(const struct raftnode *rn,
                        const struct raft_snapshot *snap);

/* Return whether `m` must not be sent, because the learner has too little
 * memory for the data of the cluster. */
bool snapshot_send_is_too_large(const struct raftnode *rn,
                                const struct raft_message *m);

#endif /* SRC_NODE_LOOP_SNAPSHOT_SEND_H */
