/* The writing half of libetcdraft-store (store.h): it saves entries, hard
 * states and snapshots. src/node/storage/persist.h explains the order of the
 * writes. */

#include "src/base/log.h"
#include "src/base/size_text.h"
#include "src/lib/core/store_internal.h"
#include "src/node/storage/persist.h"

/* --- saving a Ready --- */

/* Refuse a write that would overwrite committed entries or bring back an old
 * snapshot. That happens if the application saves a Ready twice, or in the
 * wrong store. We also refuse entries that are too large. */
static int check_write(const struct raft_store *st,
                       const struct raftnode_write *w, struct errmsg *em)
{
    if ((w->n_entries > 0 && w->entries[0]->index <= st->written.commit) ||
        (w->snapshot != nullptr &&
         w->snapshot->index <= wal_kept_snapshots(st->wal)[0].index)) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s: a Ready was saved twice, or belongs to another node",
            st->wal_dir);
    }
    for (size_t i = 0; i < w->n_entries; i++) {
        if (w->entries[i]->len > ENTRY_SIZE_MAX) {
            return errmsg_text(
                em, ERR_TOO_LARGE,
                "entry %" PRIu64 " has %s, but the maximum is %s: do not "
                "propose such entries",
                w->entries[i]->index, size_text_of(w->entries[i]->len).text,
                size_text_of(ENTRY_SIZE_MAX).text);
        }
    }
    return 0;
}

/* Delete the log segments and snapshot files that we no longer need. Call this
 * only once the newest snapshot is safely on disk. */
static int purge(struct raft_store *st, struct errmsg *em)
{
    const struct entry_id *kept = wal_kept_snapshots(st->wal);
    struct wal_released *released;
    int rc =
        wal_release_to(st->wal, kept[SNAPSHOTS_KEPT - 1].index, &released, em);

    snapshotter_purge(&st->snapshotter, kept[0].index, kept, SNAPSHOTS_KEPT);
    if (rc == 0) {
        rc = wal_released_delete(released, nullptr, em);
        wal_release_end(st->wal, released);
    }
    return rc;
}

/* Return whether we must sync the disk after writing `w`. If only the commit
 * index has changed, we normally skip the sync. The exception is a
 * configuration change, which must stay committed after a crash. */
static bool must_sync(const struct raft_store *st,
                      const struct raftnode_write *w)
{
    const struct hard_state *old = &st->written;
    const struct hard_state *now = &w->hard_state;

    return w->n_entries > 0 || w->snapshot != nullptr ||
           (!hard_state_is_empty(now) &&
            (now->term != old->term || now->vote != old->vote ||
             old->commit < st->change_index));
}

/* Write the entries, hard state and snapshot in `w` to disk. This may run on
 * another thread than the node, so it must not touch st->log. */
static int write_files(struct raft_store *st, const struct raftnode_write *w,
                       struct errmsg *em)
{
    int rc = check_write(st, w, em);

    if (rc == 0) {
        rc = persist_write(w, st->wal, &st->snapshotter, em);
    }
    if (rc == 0 && must_sync(st, w)) {
        rc = wal_sync(st->wal, em);
    }
    if (rc == 0 && w->snapshot != nullptr) {
        rc = purge(st, em);
    }
    store_record_written(st, &w->hard_state, w->entries, w->n_entries);
    return rc;
}

/* Add the entries, hard state and snapshot in `w` to the in-memory log, where
 * raft can read them. */
static void add_to_memory(struct raft_store *st, const struct raftnode_write *w)
{
    int rc = memory_storage_apply_snapshot(&st->log, w->snapshot);

    ASSERT(rc == 0);
    if (!hard_state_is_empty(&w->hard_state)) {
        memory_storage_set_hard_state(&st->log, &w->hard_state);
    }
    memory_storage_append(&st->log, w->entries, w->n_entries);
    st->is_new = false;
    st->is_starting = false;
}

int raft_store_save(struct raft_store *st, const struct raft_ready *rd,
                    struct errmsg *em)
{
    struct raftnode_write w = {
        .entries = rd->entries,
        .n_entries = rd->n_entries,
        .snapshot = rd->snapshot,
    };
    int rc;

    if (rd->hard_state != nullptr) {
        w.hard_state = *rd->hard_state;
    }
    rc = write_files(st, &w, em);
    if (rc == 0) {
        add_to_memory(st, &w);
    }
    return rc;
}

static struct raftnode_write append_of(const struct raft_message *m)
{
    ASSERT(m->type == RAFT_MSG_STORAGE_APPEND);
    return (struct raftnode_write){
        .hard_state = {m->term, m->vote, m->commit},
        .entries = m->entries.items,
        .n_entries = m->entries.len,
        .snapshot = m->snapshot,
    };
}

int raft_store_write(struct raft_store *st, const struct raft_message *m,
                     struct errmsg *em)
{
    struct raftnode_write w = append_of(m);

    return write_files(st, &w, em);
}

void raft_store_written(struct raft_store *st, const struct raft_message *m)
{
    struct raftnode_write w = append_of(m);

    add_to_memory(st, &w);
}

/* --- taking snapshots of the application --- */

static uint64_t applied_index(const struct rawnode *raw)
{
    struct soft_state soft;
    struct hard_state hard;
    uint64_t applied;

    rawnode_basic_status(raw, &soft, &hard, &applied);
    return applied;
}

bool raft_store_wants_snapshot(const struct raft_store *st,
                               const struct rawnode *raw)
{
    const struct raft_snapshot *last = st->log.snapshot;
    uint64_t applied = applied_index(raw);

    return applied > last->index && !rawnode_has_ready(raw) &&
           !rawnode_is_applying(raw) &&
           (st->needs_snapshot ||
            applied - last->index >= st->snapshot_entries ||
            memory_storage_bytes(&st->log) > LOG_BYTES_MAX + last->len);
}

/* Drop old entries from memory after a snapshot. We keep the most recent ones,
 * so that a member that is slightly behind can catch up without a snapshot. */
static void compact(struct raft_store *st)
{
    uint64_t index = st->log.snapshot->index;
    uint64_t spare = st->snapshot_entries / 2;
    uint64_t to = memory_storage_compact_point(
        &st->log, index > spare ? index - spare : 0, index, CATCHUP_BYTES_MAX);

    /* ERR_COMPACTED means that there is nothing to drop. */
    (void)!memory_storage_compact(&st->log, to);
}

int raft_store_take_snapshot(struct raft_store *st, const struct rawnode *raw,
                             struct bytes state, struct errmsg *em)
{
    uint64_t index = applied_index(raw);
    struct raft_snapshot *snap;
    int rc;

    if (rawnode_is_applying(raw)) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: snapshot refused, because the last Ready was "
                           "not advanced yet",
                           st->snap_dir);
    }
    if (index <= st->log.snapshot->index) {
        return 0; /* nothing was applied since the last snapshot */
    }
    snap = raft_take_snapshot(raw, &st->log.base, state);
    rc = write_files(st, &(struct raftnode_write){.snapshot = snap}, em);
    if (rc == 0) {
        rc = memory_storage_create_snapshot(&st->log, snap);
        ASSERT(rc == 0);
        st->needs_snapshot = false;
        compact(st);
    }
    raft_snapshot_unref(snap);
    return rc;
}
