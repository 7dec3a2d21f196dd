/* Receives the snapshots that a leader sends to this node. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_RECEIVE_H
#define SRC_NODE_LOOP_SNAPSHOT_RECEIVE_H

#include "proto/raftpb.h"

struct machine_image;
struct raftnode;

/* Process a MsgSnap, and return the result that its sender should get. If we
 * return ERR_PENDING, we report the result later through
 * raftnode_peers.answer. */
int snapshot_receive_take(struct raftnode *rn, const struct raft_message *m);

/* Take the next step with a received snapshot, for example after the worker has
 * finished reading it. */
void snapshot_receive_progress(struct raftnode *rn);

/* If a worker has already read the content of `snap`, return it. The caller
 * owns the result. Otherwise return NULL. */
struct machine_image *
snapshot_receive_take_image(struct raftnode *rn,
                            const struct raft_snapshot *snap);

/* Interrupt the worker thread if it is reading a snapshot. */
void snapshot_receive_stop(struct raftnode *rn);
void snapshot_receive_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_SNAPSHOT_RECEIVE_H */
