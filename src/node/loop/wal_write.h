/* Writes the entries and the state of raft to the log on disk. */

#ifndef SRC_NODE_LOOP_WAL_WRITE_H
#define SRC_NODE_LOOP_WAL_WRITE_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Queue the MsgStorageAppend `m`, and leave `m` empty. If `m` is NULL, we queue
 * an append that only syncs the log. The result is borrowed from the queue. */
struct append *write_queue(struct raftnode *rn, struct raft_message *m,
                           bool must_sync);

/* Start the next write if none is running. If a write has completed, send the
 * messages that were waiting for it. Returns false if there is nothing to
 * do. */
bool write_progress(struct raftnode *rn);

/* Free the queue. */
void write_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_WAL_WRITE_H */
