/* Lets a leader send a snapshot while it is still saving the file.
 *
 * Saving gigabytes takes long, because the disk is shared with the log. A
 * member that waits for this snapshot therefore gets it from the frozen state.
 * The protocol begins with the length and the checksum, so a worker first
 * measures the content, which takes far less time than saving it:
 *
 *   EARLY_NONE      -> EARLY_MEASURING  a member needs the snapshot
 *   EARLY_MEASURING -> EARLY_READY      the worker is done
 *   EARLY_MEASURING -> EARLY_NONE       the snapshot was stopped
 *   EARLY_READY     -> EARLY_NONE       saving has ended
 *
 * When the file is saved, a transfer continues with the same bytes from the
 * file. So a slow link keeps the frozen state in memory no longer than any
 * other snapshot does. If saving fails, the transfer fails, too. */

#ifndef SRC_NODE_LOOP_EARLY_SNAPSHOT_H
#define SRC_NODE_LOOP_EARLY_SNAPSHOT_H

#include "proto/raftpb.h"

struct raftnode;

/* Return whether the snapshot that is being saved could be sent early. */
bool early_snapshot_is_possible(const struct raftnode *rn);

/* Begin to measure the snapshot that is being saved. Returns false if the
 * worker is busy. */
bool early_snapshot_begin(struct raftnode *rn);

/* Return whether the snapshot that is being saved can be sent now. */
bool early_snapshot_is_ready(const struct raftnode *rn);

/* Return the snapshot that is ready, with its content. The caller owns one
 * reference, and may keep it longer than the node exists. */
struct raft_snapshot *early_snapshot_open(struct raftnode *rn);

/* Return whether a member waits for the measurement, or receives the content
 * from the frozen state. */
bool early_snapshot_is_in_use(const struct raftnode *rn);

/* Let the transfers continue from the file if `is_saved`, and otherwise fail.
 * Returns whether the frozen state may be freed. If not, another thread is
 * still reading it, and this must be called again. */
bool early_snapshot_end(struct raftnode *rn, bool is_saved);

/* End the transfers. No other thread may be reading. */
void early_snapshot_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_EARLY_SNAPSHOT_H */
