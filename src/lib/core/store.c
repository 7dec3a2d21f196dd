/* Opens and closes a store (see store.h), and lets raft read from it. The code
 * that writes is in save.c.
 *
 * At startup we load the newest intact snapshot that the log refers to, and the
 * entries after it.
 *
 * We create the snapshot directory only once the log is safely on disk. So if
 * we find that directory without a log, the log was lost. We then refuse to
 * open the store, because the node must not vote. */

#include "src/lib/core/store.h"

#include "src/base/alloc.h"
#include "src/lib/core/store_internal.h"
#include "src/raft/entry_queue.h"

#define SNAPSHOT_ENTRIES_DEFAULT 10000

void store_record_written(struct raft_store *st, const struct hard_state *hs,
                          struct raft_entry *const *entries, size_t n)
{
    if (!hard_state_is_empty(hs)) {
        st->written = *hs;
    }
    for (size_t i = 0; i < n; i++) {
        if (entries[i]->type != RAFT_ENTRY_NORMAL) {
            st->change_index = entries[i]->index;
        }
    }
}

/* --- callbacks through which raft reads the store --- */

/* Return whether there is a configuration change among the entries (lo, hi]. */
static bool changes_members(const struct raft_store *st, uint64_t lo,
                            uint64_t hi)
{
    struct raft_entry *const *items = entry_queue_items(st->log.ents);
    uint64_t dummy = entry_queue_at(st->log.ents, 0)->index;

    ASSERT(lo >= dummy && hi <= memory_storage_last_index(&st->log));
    return raft_entries_change_members(items + (lo + 1 - dummy), hi - lo);
}

static struct raft_store *store_of(struct raft_storage *s)
{
    struct memory_storage *log = container_of(s, struct memory_storage, base);

    return container_of(log, struct raft_store, log);
}

static int initial_state(struct raft_storage *s, struct hard_state *hs,
                         struct conf_state *cs)
{
    struct raft_store *st = store_of(s);

    st->is_starting = true;
    return st->memory_ops->initial_state(s, hs, cs);
}

/* Give raft the newest snapshot. If the members have changed since we took it,
 * a new member would ignore it. In that case, or if there is no snapshot, we
 * ask the application for a fresh one and tell raft to try again later. At
 * startup we always return the snapshot that we have. */
static int storage_snapshot(struct raft_storage *s, struct raft_snapshot **out)
{
    struct raft_store *st = store_of(s);
    const struct memory_storage *log = &st->log;

    st->needs_snapshot =
        !st->is_starting &&
        (raft_snapshot_is_empty(log->snapshot) ||
         changes_members(st, log->snapshot->index, log->hard_state.commit));
    if (st->needs_snapshot) {
        return ERR_SNAPSHOT_TEMPORARILY_UNAVAILABLE;
    }
    *out = raft_snapshot_ref(log->snapshot);
    return 0;
}

static void init_log(struct raft_store *st)
{
    memory_storage_init(&st->log, st->lg);
    st->memory_ops = st->log.base.ops;
    st->log_ops = *st->memory_ops;
    st->log_ops.initial_state = initial_state;
    st->log_ops.snapshot = storage_snapshot;
    st->log.base.ops = &st->log_ops;
}

struct raft_storage *raft_store_storage(struct raft_store *st)
{
    return &st->log.base;
}

bool raft_store_is_new(const struct raft_store *st)
{
    return st->is_new;
}

const struct raft_snapshot *raft_store_snapshot(const struct raft_store *st)
{
    return st->log.snapshot;
}

/* --- opening the log and the snapshot files --- */

/* Load a snapshot like snapshotter_load, but also read its data into memory,
 * for raft_store_snapshot. */
static int load(void *store, struct entry_id id, struct raft_snapshot **out,
                struct errmsg *em)
{
    struct raft_store *st = store;
    struct raft_snapshot *file;
    struct raft_snapshot *snap;
    int64_t n = snapshotter_load(&st->snapshotter, id, &file, em);

    if (n < 0) {
        return (int)n;
    }
    snap = raft_snapshot_head(file);
    snap->len = raft_snapshot_data_len(file);
    snap->data = xmalloc(snap->len);
    n = raft_snapshot_read(&(struct raft_snapshot_reader){.snap = file},
                           snap->data, snap->len, em);
    raft_snapshot_unref(file);
    if (n < 0) {
        raft_snapshot_unref(snap);
        return (int)n;
    }
    *out = snap;
    return 0;
}

/* Read the snapshot and the log from disk into st->log. */
static int recover(struct raft_store *st, struct errmsg *em)
{
    struct wal_contents c;
    int rc = wal_start(st->wal, load, st, &c, em);

    if (rc < 0) {
        return rc;
    }
    st->is_new = c.snapshot == nullptr && c.entries.len == 0 &&
                 hard_state_is_empty(&c.hard_state);
    rc = memory_storage_recover(&st->log, &c.hard_state, c.snapshot, &c.entries,
                                em);
    store_record_written(st, &c.hard_state, c.entries.items, c.entries.len);
    wal_contents_release(&c);
    return rc;
}

static int create_wal(struct raft_store *st, const struct wal_options *wo,
                      struct errmsg *em)
{
    if (vfs_exists(st->fs, st->snap_dir)) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s exists, but the log %s is missing", st->snap_dir,
                           st->wal_dir);
    }
    st->is_new = true;
    return wal_create(wo, &st->wal, em);
}

static int open_files(struct raft_store *st, const struct raft_store_options *o,
                      struct errmsg *em)
{
    struct wal_options wo = {
        .fs = st->fs,
        .lg = st->lg,
        .dir = st->wal_dir,
        .segment_bytes = o->segment_bytes,
    };
    int rc = vfs_make_dirs(st->fs, o->dir, em);

    if (rc == 0 && !wal_exists(st->fs, st->wal_dir)) {
        rc = create_wal(st, &wo, em);
    } else if (rc == 0) {
        rc = wal_open(&wo, &st->wal, em);
        rc = rc < 0 ? rc : recover(st, em);
    }
    if (rc == ERR_WAL_CUT_OFF) {
        rc = ERR_DAMAGED; /* the public API has only one code for damage */
    }
    if (rc == ERR_DAMAGED && em != nullptr) {
        return errmsg_text(
            em, rc,
            "%s: put back files that were moved. Otherwise this member must "
            "not vote: replace it with a new member that has a new id and an "
            "empty directory",
            em->text);
    }
    return rc < 0 ? rc : snapshotter_open(&st->snapshotter, em);
}

int raft_store_open_on(struct vfs *fs, const struct raft_store_options *o,
                       struct raft_store **out, struct errmsg *em)
{
    struct raft_store *st;
    int rc;

    if (o->dir == nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "raft_store_options.dir is not set");
    }
    st = xcalloc(1, sizeof(*st));
    st->fs = fs;
    st->lg = o->lg;
    st->wal_dir = vfs_join(o->dir, "wal");
    st->snap_dir = vfs_join(o->dir, "snap");
    st->snapshot_entries = o->snapshot_entries != 0 ? o->snapshot_entries
                                                    : SNAPSHOT_ENTRIES_DEFAULT;
    snapshotter_init(&st->snapshotter, fs, st->snap_dir, st->lg);
    init_log(st);
    rc = open_files(st, o, em);
    if (rc < 0) {
        (void)raft_store_close(st, nullptr);
        return rc;
    }
    *out = st;
    return 0;
}

int raft_store_open(const struct raft_store_options *o, struct raft_store **out,
                    struct errmsg *em)
{
    return raft_store_open_on(vfs_posix(), o, out, em);
}

int raft_store_close(struct raft_store *st, struct errmsg *em)
{
    int rc;

    if (st == nullptr) {
        return 0;
    }
    rc = wal_close(st->wal, em);
    memory_storage_release(&st->log);
    snapshotter_release(&st->snapshotter);
    xfree(st->wal_dir);
    xfree(st->snap_dir);
    xfree(st);
    return rc;
}
