/* Decides when we treat our disk as failed. That happens if a write to the log
 * hangs, if the disk is full, or if the log has disappeared. hung_disk.c
 * describes how we react. */

#ifndef SRC_NODE_POLICY_HUNG_DISK_H
#define SRC_NODE_POLICY_HUNG_DISK_H

#include "src/base/common.h"

struct raftnode;

/* Call this when a write to the log begins. We note the time, and allow extra
 * time if the write is large. */
void hung_disk_begin_write(struct raftnode *rn);

/* Return whether writes of clients have to wait, because the disk is slow or
 * full, or because the log was deleted or moved. */
bool hung_disk_blocks_writes(const struct raftnode *rn);

/* Return whether we should stop ticking the raft core, because the current
 * write has taken longer than an election timeout. */
bool hung_disk_stops_ticks(const struct raftnode *rn);

/* Return whether we must stop sending as the leader, because a write to the log
 * has taken longer than an election timeout. The other voters then elect a new
 * leader. */
bool hung_disk_ends_leadership(const struct raftnode *rn);

/* Return whether clients should use another member. They should if our log has
 * disappeared. They also should if our disk hangs or is full, provided that
 * another member leads. */
bool hung_disk_redirects_clients(const struct raftnode *rn);

/* Return the index of the last entry that we are writing. If we are writing no
 * entries, return the last index in the log. */
uint64_t hung_disk_awaited_index(const struct raftnode *rn);

/* Check the disk, and log when it fails or recovers. Called once per tick. */
void hung_disk_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_HUNG_DISK_H */
