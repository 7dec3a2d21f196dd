/* Receives the snapshots that a leader sends to this node. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_RECEIVE_H
#define SRC_NODE_LOOP_SNAPSHOT_RECEIVE_H

#include "proto/raftpb.h"

struct machine_image;
struct raftnode;

/* Process a MsgSnap. Returns the result for its sender, or ERR_PENDING if the
 * result is reported later, through raftnode_peers.answer. */
int snapshot_receive_take(struct raftnode *rn, const struct raft_message *m);

/* Continue to process the received snapshot, as far as that is possible now. */
void snapshot_receive_progress(struct raftnode *rn);

/* Return the content of `snap` if a worker has read it, otherwise NULL. The
 * caller owns the result. */
struct machine_image *
snapshot_receive_take_image(struct raftnode *rn,
                            const struct raft_snapshot *snap);

/* Interrupt the worker thread if it is reading a snapshot. */
void snapshot_receive_stop(struct raftnode *rn);
void snapshot_receive_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_SNAPSHOT_RECEIVE_H */
