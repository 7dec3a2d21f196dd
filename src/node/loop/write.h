/* Writes the entries and the state of raft to the log on disk. */

#ifndef SRC_NODE_LOOP_WRITE_H
#define SRC_NODE_LOOP_WRITE_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Queue the MsgStorageAppend `m`, which is empty afterwards. If `m` is NULL,
 * the append only syncs the log. The result is borrowed from the queue. */
struct append *write_queue(struct raftnode *rn, struct raft_message *m,
                           bool must_sync);

/* Begin the next write. If a write is complete, send the messages that have
 * waited for it. Returns false if there is nothing to do. */
bool write_progress(struct raftnode *rn);

/* Free the queue. */
void write_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_WRITE_H */
