/* Applies committed entries and snapshots to the state machine and to the list
 * of members. */

#ifndef SRC_NODE_LOOP_APPLY_H
#define SRC_NODE_LOOP_APPLY_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct machine_image;
struct raftnode;

/* Replace our data and our list of members with the contents of `snap`, and
 * clear raft's log. If the snapshot's data was already read, pass it as
 * `image`, which we take over. Otherwise pass NULL. */
MUST_CHECK int apply_replace_state(struct raftnode *rn,
                                   const struct raft_snapshot *snap,
                                   struct machine_image *image,
                                   struct errmsg *em);

/* Apply committed entries, and answer the requests that proposed them. We may
 * stop early, and return the number of entries that are done. The caller must
 * pass the rest again later. */
size_t apply_entries(struct raftnode *rn, struct raft_entry *const *entries,
                     size_t n);

/* Return whether every member could apply the entry, even a member that runs
 * etcd's raftexample. Check this before adding an entry to the log. */
bool apply_is_possible(const struct raftnode *rn, const struct raft_entry *e);

/* Queue the MsgStorageApply `m`, and leave `m` empty. We do not apply its
 * entries until the append with sequence number `after` is on disk. */
void apply_queue(struct raftnode *rn, struct raft_message *m, uint64_t after);

/* Apply some of the queued entries. Returns false if none can be applied
 * now. */
bool apply_progress(struct raftnode *rn);

/* Free the queue. */
void apply_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_APPLY_H */
