/* Tells src/autopilot what the node knows about disks that were rolled back
 * (disk_rollback.c). */

#ifndef SRC_NODE_MEMBERS_DISK_ROLLBACK_H
#define SRC_NODE_MEMBERS_DISK_ROLLBACK_H

#include "proto/raftpb.h"

struct raftnode;

/* Return whether a log that ends with `a` is more up to date than one that ends
 * with `b` [Raft 5.4.1]. */
static inline bool entry_id_is_newer(struct entry_id a, struct entry_id b)
{
    return a.term != b.term ? a.term > b.term : a.index > b.index;
}

/* Return the highest committed index that the member `id` has reported to us or
 * to one of our peers, even before our last start. Returns 0 if we know of
 * none. */
uint64_t rollback_position_of(const struct raftnode *rn, uint64_t id);

/* If we know that our own disk was rolled back, return the index that our log
 * had reached. Returns 0 otherwise, and again once a new leader has brought us
 * up to date. */
uint64_t rollback_lost_index(const struct raftnode *rn);

#endif /* SRC_NODE_MEMBERS_DISK_ROLLBACK_H */
