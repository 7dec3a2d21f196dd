/* Makes the hard state, the snapshot and the log consistent after a crash (see
 * raft_reconcile in etcdraft.h). libetcdraft-store does the same in
 * wal/replay.c.
 *
 * The snapshot or the last entry may have a newer term than the hard state. We
 * then adopt the newer term and clear the vote. That is safe because a node
 * stores each vote before sending it, so it cannot have voted in that term. */

#include "src/base/log.h"
#include "src/lib/core/etcdraft.h"

/* Check that there is no gap between indexes, and that terms never decrease. */
static int check_entries(const struct raft_entries *log, struct errmsg *em)
{
    for (size_t i = 1; i < log->len; i++) {
        const struct raft_entry *prev = log->items[i - 1];
        const struct raft_entry *e = log->items[i];

        if (e->index != prev->index + 1 || e->term < prev->term) {
            return errmsg_text(em, ERR_DAMAGED,
                               "entry %" PRIu64 " of term %" PRIu64
                               " follows entry %" PRIu64 " of term %" PRIu64
                               " in the stored log: saving an entry must "
                               "remove all stored entries from its index on",
                               e->index, e->term, prev->index, prev->term);
        }
    }
    return 0;
}

/* Drop the entries that the snapshot covers, and return 0. If the log does not
 * match the snapshot, discard the whole log and return 1. */
static int drop_covered(const struct raft_snapshot *snap,
                        struct raft_entries *log)
{
    uint64_t first = log->items[0]->index;
    size_t n = snap->index + 1 - first; /* number of covered entries */

    if (n == 0) {
        return 0;
    }
    if (n > log->len || log->items[n - 1]->term != snap->term) {
        raft_entries_reset(log);
        return 1;
    }
    raft_entries_drop_front(log, n);
    return 0;
}

static void raise_term(struct hard_state *hs, uint64_t term)
{
    if (hs->term < term) {
        hs->term = term;
        hs->vote = RAFT_NONE;
    }
}

int raft_reconcile(struct hard_state *hs, const struct raft_snapshot *snap,
                   struct raft_entries *log, struct errmsg *em)
{
    uint64_t base = raft_snapshot_is_empty(snap) ? 0 : snap->index;
    int rc = check_entries(log, em);

    if (rc < 0) {
        return rc;
    }
    if (log->len > 0 && log->items[0]->index > base + 1) {
        return errmsg_text(em, ERR_DAMAGED,
                           "the stored log begins at entry %" PRIu64
                           ", but the snapshot is of entry %" PRIu64
                           ": save a snapshot before the log is compacted",
                           log->items[0]->index, base);
    }
    if (log->len > 0 && base > 0) {
        rc = drop_covered(snap, log);
    }
    if (base > 0) {
        raise_term(hs, snap->term);
        hs->commit = max_u64(hs->commit, base);
    }
    if (log->len > 0) {
        raise_term(hs, log->items[log->len - 1]->term);
    }
    if (hs->commit > base + log->len) {
        return errmsg_text(em, ERR_DAMAGED,
                           "the stored commit index is %" PRIu64
                           ", but the log ends at %" PRIu64
                           ": write and sync entries before the hard state",
                           hs->commit, base + log->len);
    }
    return rc;
}

int memory_storage_recover(struct memory_storage *ms, struct hard_state *hs,
                           struct raft_snapshot *snap, struct raft_entries *log,
                           struct errmsg *em)
{
    int rc = raft_reconcile(hs, snap, log, em);

    if (rc < 0) {
        return rc;
    }
    if (!raft_snapshot_is_empty(snap)) {
        int applied = memory_storage_apply_snapshot(ms, snap);

        ASSERT(applied == 0); /* the storage was empty */
    }
    memory_storage_set_hard_state(ms, hs);
    memory_storage_append(ms, log->items, log->len);
    return rc;
}

void memory_storage_save(struct memory_storage *ms, const struct raft_ready *rd)
{
    if (memory_storage_apply_snapshot(ms, rd->snapshot) < 0) {
        log_fatal(ms->lg,
                  "snapshot at index %" PRIu64
                  " is not newer than the stored one at %" PRIu64
                  ": a Ready was saved twice",
                  rd->snapshot->index, ms->snapshot->index);
    }
    memory_storage_set_hard_state(ms, rd->hard_state);
    memory_storage_append(ms, rd->entries, rd->n_entries);
}
