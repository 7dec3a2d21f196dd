/* Snapshots of this node's own state. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_TAKE_H
#define SRC_NODE_LOOP_SNAPSHOT_TAKE_H

#include "proto/raftpb.h"

struct raftnode;

/* Begin a snapshot that is due, or continue one whose worker has finished.
 * Returns whether there was anything to do. */
bool snapshot_take_progress(struct raftnode *rn);

/* Begin to check whether the newest snapshot file still exists. If not, another
 * snapshot is taken for the next start. Called once per tick. */
void snapshot_take_tick(struct raftnode *rn);

/* Return metadata for a snapshot of the current state. The caller owns it. */
struct raft_snapshot *snapshot_take_head(struct raftnode *rn);

/* Return the snapshot to record in the next log write, or NULL. A restarted
 * node uses only snapshots that are recorded in the log. `commit` is the commit
 * index in that write. */
const struct raft_snapshot *snapshot_take_marker(const struct raftnode *rn,
                                                 uint64_t commit);

/* Finish a snapshot after the log on disk has a record of it. Removes old
 * entries from memory, and begins to delete old files. */
void snapshot_take_marked(struct raftnode *rn);

/* Return whether a snapshot is being taken. The state must not be replaced
 * meanwhile. */
bool snapshot_take_is_open(const struct raftnode *rn);

/* Return whether a snapshot is due or in progress, after which old files are
 * deleted. */
bool snapshot_take_frees_space(const struct raftnode *rn);

/* Return whether a snapshot from the leader is about to replace the state and
 * the log. */
bool snapshot_take_is_superseded(const struct raftnode *rn);

/* Interrupt the worker thread if it is writing a snapshot. */
void snapshot_take_stop(struct raftnode *rn);
void snapshot_take_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_SNAPSHOT_TAKE_H */
