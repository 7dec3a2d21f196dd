/* Takes snapshots of this node's own state, so that old log entries can be
 * deleted. snapshot_take.c describes the steps. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_TAKE_H
#define SRC_NODE_LOOP_SNAPSHOT_TAKE_H

#include "proto/raftpb.h"

struct raftnode;

/* Start a snapshot if one is due, or take the next step if the worker has
 * finished. Returns whether there was anything to do. */
bool snapshot_take_progress(struct raftnode *rn);

/* Start a check that the file of the newest snapshot still exists. If it is
 * gone, we take another snapshot, because we need one to restart. Called once
 * per tick. */
void snapshot_take_tick(struct raftnode *rn);

/* Return metadata for a snapshot of the current state. The caller owns it. */
struct raft_snapshot *snapshot_take_head(struct raftnode *rn);

/* A snapshot becomes valid only when the log has a record for it, the marker.
 * If we have saved a snapshot whose marker can go into the next log write,
 * return it. Otherwise return NULL. `commit` is the commit index in that
 * write. */
const struct raft_snapshot *snapshot_take_marker(const struct raftnode *rn,
                                                 uint64_t commit);

/* Call this when the log record that makes our snapshot valid is on disk. We
 * drop old entries from memory, and start deleting old files. */
void snapshot_take_marked(struct raftnode *rn);

/* Return whether we are in the middle of taking a snapshot. While we are, a
 * snapshot from the leader must not replace our state. */
bool snapshot_take_is_open(const struct raftnode *rn);

/* Return whether we can expect to free disk space soon, because a snapshot is
 * due or in progress. We delete old files after each snapshot. */
bool snapshot_take_frees_space(const struct raftnode *rn);

/* Return whether a snapshot from the leader is about to replace the state and
 * the log. */
bool snapshot_take_is_superseded(const struct raftnode *rn);

/* Interrupt the worker thread if it is writing a snapshot. */
void snapshot_take_stop(struct raftnode *rn);
void snapshot_take_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_SNAPSHOT_TAKE_H */
