/* Effects of committed entries and snapshots on the node. */

#ifndef SRC_NODE_LOOP_APPLY_H
#define SRC_NODE_LOOP_APPLY_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct machine_image;
struct raftnode;

/* Replace the data and the members by those in `snap`, and clear raft's log.
 * Takes over `image`: the content if that was read already, or else NULL. */
MUST_CHECK int apply_replace_state(struct raftnode *rn,
                                   const struct raft_snapshot *snap,
                                   struct machine_image *image,
                                   struct errmsg *em);

/* Apply committed entries, and answer the requests that made them. Returns the
 * number of applied entries. Pass the others again later. */
size_t apply_entries(struct raftnode *rn, struct raft_entry *const *entries,
                     size_t n);

/* Return whether every member can apply the entry, even one that runs etcd's
 * raftexample. Must be checked before the entry enters a log. */
bool apply_is_possible(const struct raftnode *rn, const struct raft_entry *e);

/* Queue the MsgStorageApply `m`, which is empty afterwards. Its entries wait
 * until the append with the sequence number `after` is durable. */
void apply_queue(struct raftnode *rn, struct raft_message *m, uint64_t after);

/* Apply some of the queued entries. Returns false if none can be applied
 * now. */
bool apply_progress(struct raftnode *rn);

/* Free the queue. */
void apply_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_APPLY_H */
