/* Salvage: saving the intact part of a damaged log. Nothing is locked or
 * written.
 *
 * The caller has a snapshot, or starts from the empty state. We look for the
 * entries that continue it without a hole, among the records that can still be
 * read (remains.h). Damage costs nothing if it only hits entries that the
 * snapshot replaces. Otherwise the log ends before the first entry that is
 * lost, and we only count the later ones.
 *
 * An intact entry may not belong to the history, because a later leader may
 * have replaced it, in a record that is now lost. Two rules keep such entries
 * out:
 *
 * - We append an entry only if we know that it followed our previous entry.
 *   Either both have the same term, so that one leader has created them, or no
 *   record is missing since we last saw that the node had our previous entry.
 * - We believe a commit index only if its hard state has the term of our last
 *   entry. That entry and all before it are then in the log of the term's
 *   leader [Raft 5.3], which has every committed entry [Raft 5.4]. This holds
 *   whichever records are missing in between. */

#ifndef WAL_SALVAGE_H
#define WAL_SALVAGE_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct vfs;

struct salvage {
    /* The entries after the snapshot, owned. Those beyond `commit` may not be
     * committed, but nothing in the log suggests that they were replaced. */
    struct raft_entries entries;
    uint64_t commit; /* at least the index of the snapshot */
    uint64_t term;   /* highest term of the snapshot and the entries */

    /* The highest index of which the log has a trace. If the end of the log is
     * damaged, there may have been higher ones, and is_end_known is false. */
    uint64_t last_index;
    bool is_end_known;
};

/* Read what the log in `dir` has after the snapshot `start`, which is all zero
 * if there is none. Damage is no error, and neither is a missing log. Returns 0
 * or -errno. After an error, *out is empty. */
MUST_CHECK int salvage_read(struct vfs *fs, const char *dir,
                            struct entry_id start, struct salvage *out,
                            struct errmsg *em);
void salvage_release(struct salvage *s);

#endif /* WAL_SALVAGE_H */
