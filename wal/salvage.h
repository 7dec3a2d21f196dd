/* Salvage rescues the intact part of a damaged log. It neither locks nor writes
 * anything.
 *
 * The caller starts from a snapshot, or from the empty state. Among the records
 * that are still readable (salvage_scan.h), we look for entries that continue
 * this state without a hole. Damage does no harm if it only hits entries that
 * the snapshot covers. Otherwise our log ends before the first lost entry, and
 * we only count the later ones.
 *
 * An intact entry may still be obsolete, because a later leader may have
 * replaced it in a record that is now lost. Two rules keep such entries out:
 *
 * - We append an entry only if we know that it followed our previous entry. We
 *   know this if both have the same term, because then one leader created both.
 *   We also know it if no record is missing since we last saw our previous
 *   entry in the node's log.
 * - We trust a commit index only if its hard state has the same term as our
 *   last entry. All our entries are then in the log of that term's leader
 *   [Raft 5.3], and a leader has every committed entry [Raft 5.4]. This holds
 *   no matter which records are missing in between. */

#ifndef WAL_SALVAGE_H
#define WAL_SALVAGE_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct vfs;

struct salvage {
    /* The entries after the snapshot; owned. Entries beyond `commit` may be
     * uncommitted, but we saw no sign that they were replaced. */
    struct raft_entries entries;
    uint64_t commit; /* commit index; at least the snapshot's index */
    uint64_t term;   /* highest term in the snapshot and entries */

    /* The highest index that we saw mentioned anywhere in the log or its
     * sync mark. If the end of the log is damaged, there may have been higher
     * ones, and is_end_known is false. */
    uint64_t last_index;
    bool is_end_known;
    uint64_t n_ambiguous; /* see remains_summary */
};

/* Rescue the entries that follow the snapshot `start` from the log in `dir`.
 * Pass an all-zero `start` if there is no snapshot. A damaged or missing log is
 * not an error. Returns 0, or -errno with *out empty. */
MUST_CHECK int salvage_read(struct vfs *fs, const char *dir,
                            struct entry_id start, struct salvage *out,
                            struct errmsg *em);
void salvage_release(struct salvage *s);

#endif /* WAL_SALVAGE_H */
