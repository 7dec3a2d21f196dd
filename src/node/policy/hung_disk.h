/* Decides when the disk counts as failed, because it does not finish a write of
 * the log, is full, or has lost the log. */

#ifndef SRC_NODE_POLICY_HUNG_DISK_H
#define SRC_NODE_POLICY_HUNG_DISK_H

#include "src/base/common.h"

struct raftnode;

/* Record when the current write begins, and how long it may take because of its
 * size. */
void hung_disk_begin_write(struct raftnode *rn);

/* Return whether writes of clients have to wait, because the disk is slow or
 * full, or because the log was deleted or moved. */
bool hung_disk_blocks_writes(const struct raftnode *rn);

/* Return whether the core gets no ticks, because the current write takes too
 * long. */
bool hung_disk_stops_ticks(const struct raftnode *rn);

/* Return whether this leader must stop sending, because a log write takes
 * longer than an election timeout. The other voters then elect a new leader. */
bool hung_disk_ends_leadership(const struct raftnode *rn);

/* Return whether clients should use another member: the log is missing, or the
 * disk hangs or is full and another member leads. */
bool hung_disk_redirects_clients(const struct raftnode *rn);

/* Return the last index of the current write, or of the log if the write has no
 * entries. */
uint64_t hung_disk_awaited_index(const struct raftnode *rn);

/* Check the disk, and log when it fails or recovers. Called once per tick. */
void hung_disk_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_HUNG_DISK_H */
