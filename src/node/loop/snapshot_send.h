/* Sends snapshots to members that have fallen too far behind to catch up from
 * the log. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_SEND_H
#define SRC_NODE_LOOP_SNAPSHOT_SEND_H

#include "proto/raftpb.h"

struct raftnode;

/* snapshot_send_hold queues a MsgSnap that raft wants to send.
 * snapshot_send_held sends it once we have a snapshot that lists the current
 * members. */
void snapshot_send_hold(struct raftnode *rn, struct raft_message *m);
void snapshot_send_held(struct raftnode *rn);
void snapshot_send_release(struct raftnode *rn);

/* Return whether a member could catch up from `snap`. The snapshot must list
 * the current members, and our log must still have the entries that follow
 * it. */
bool snapshot_send_fits(const struct raftnode *rn,
                        const struct raft_snapshot *snap);

/* Return whether `m` carries data for a learner that has too little memory for
 * the cluster's data. We must not send such a message. */
bool snapshot_send_is_too_large(const struct raftnode *rn,
                                const struct raft_message *m);

#endif /* SRC_NODE_LOOP_SNAPSHOT_SEND_H */
