/* Lets a leader send a snapshot while it is still saving the file.
 *
 * Saving gigabytes takes a long time, because the disk is shared with the log.
 * If a member is waiting for the snapshot, we encode it straight from the
 * frozen state in memory. A transfer has to start with the length and the
 * checksum, so a worker first computes both. We call this measuring. It is much
 * faster than saving.
 *
 *   EARLY_NONE      -> EARLY_MEASURING  a member needs the snapshot
 *   EARLY_MEASURING -> EARLY_READY      the worker is done
 *   EARLY_MEASURING -> EARLY_NONE       the snapshot was stopped
 *   EARLY_READY     -> EARLY_NONE       saving has ended
 *
 * Once the file is saved, transfers switch to the file, which has the same
 * bytes. So a slow link cannot keep the frozen state in memory for longer than
 * usual. If saving fails, the transfers fail too. */

#ifndef SRC_NODE_LOOP_SNAPSHOT_SEND_EARLY_H
#define SRC_NODE_LOOP_SNAPSHOT_SEND_EARLY_H

#include "proto/raftpb.h"

struct raftnode;

/* Return whether we could send the snapshot that we are saving before its file
 * is complete. */
bool early_snapshot_is_possible(const struct raftnode *rn);

/* Start a worker that computes the length and checksum of the snapshot that we
 * are saving. Returns false if the worker is busy. */
bool early_snapshot_begin(struct raftnode *rn);

/* Return whether the snapshot that is being saved can be sent now. */
bool early_snapshot_is_ready(const struct raftnode *rn);

/* Open the snapshot for sending, once early_snapshot_is_ready returns true. The
 * caller owns one reference, which may outlive the node. */
struct raft_snapshot *early_snapshot_open(struct raftnode *rn);

/* Return whether we are measuring the frozen state, or sending it to a
 * member. */
bool early_snapshot_is_in_use(const struct raftnode *rn);

/* Call this when saving has ended. If `is_saved` is set, running transfers
 * switch to the file. Otherwise they fail.
 *
 * Returns true if the caller may free the frozen state. Returns false if
 * another thread is still reading it. In that case, call this again later. */
bool early_snapshot_end(struct raftnode *rn, bool is_saved);

/* Make all transfers fail. No other thread may still be reading the frozen
 * state. */
void early_snapshot_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_SNAPSHOT_SEND_EARLY_H */
