/* Opens a node's WAL and snapshot files at startup (see persist.h).
 *
 * persist_open locks and reads the log. It returns the newest valid snapshot
 * and the entries after it. A snapshot is valid only if the log has a record
 * for it. If something is missing or damaged, we do this:
 *
 *   data of another member   Fail (dir_owner.h).
 *   no files at all          Create a log, because the node is new.
 *   no log, but other files  Fail, because the node would forget its votes.
 *   an interrupted restore   Fail (check_complete).
 *   or recovery
 *   the log is too short     Fail if entries are certainly lost
 *                            (check_log_end).
 *   a damaged or unreadable  Use an older snapshot, if the log still has all
 *   snapshot                 entries after it. Otherwise fail. */

#include "src/node/storage/persist.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist_state.h"
#include "src/os/vfs.h"

static void see_name(void *arg, const char *name)
{
    bool *is_used = arg;

    *is_used = *is_used || strcmp(name, VFS_LOST_FOUND) != 0;
}

/* We ignore lost+found, because even a new volume has it in its root. If we
 * cannot read the directory, we assume that it is in use. */
bool persist_is_used(struct vfs *fs, const char *snap_dir)
{
    bool used = false;
    int rc = vfs_list(fs, snap_dir, see_name, &used);

    return rc < 0 ? rc != -ENOENT : used;
}

int persist_drop_later(struct persist *st, struct entry_id id,
                       struct errmsg *em)
{
    struct snapshotter *s = &st->snapshotter;
    struct entry_id newest = {};
    int rc = st->was_new ? snapshotter_newest(s, &newest, em) : 0;

    if (rc < 0 || newest.index <= id.index) {
        return rc;
    }
    snapshotter_purge(s, UINT64_MAX, &id, 1);
    return vfs_sync_names(s->fs, s->dir, em);
}

/* Return ERR_INVALID if a recovery or a restore was interrupted. */
static int check_complete(struct persist *st, struct errmsg *em)
{
    const struct snapshotter *s = &st->snapshotter;
    uint64_t recovering;
    uint64_t restoring = 0;
    int rc = note_read(s->fs, s->dir, NOTE_RECOVERING, &recovering, em);

    if (rc == 0 && wal_last_index(st->wal) == 0) {
        rc = note_read(s->fs, s->dir, NOTE_RESTORED, &restoring, em);
    }
    if (recovering == 0 && restoring == 0) {
        return rc;
    }
    rc = errmsg_text(em, ERR_INVALID, "a %s was interrupted",
                     recovering ? "recovery" : "restore");
    return advise(&st->advisor,
                  recovering ? SITUATION_HALF_RECOVERED
                             : SITUATION_HALF_RESTORED,
                  rc, em);
}

static bool is_only_voter(const struct conf_state *cs, uint64_t id)
{
    return cs->voters.n == 1 && cs->voters.ids[0] == id &&
           cs->voters_outgoing.n == 0;
}

/* Check whether the log ends before the newest snapshot file. We only take
 * snapshots of entries that are in our log. So if we are the only voter, the
 * end of the log must be lost, and we return ERR_DAMAGED.
 *
 * With other voters, we only warn. The snapshot may have come from a leader,
 * and we may have crashed before recording it in the log. */
static int check_log_end(struct persist *st, uint64_t id,
                         struct entry_id newest, struct errmsg *em)
{
    uint64_t last = wal_last_index(st->wal);
    struct raft_snapshot *snap;
    int rc;

    if (newest.index <= last) {
        return 0;
    }
    /* We only need the list of voters, so we use snapshotter_open_to_send.
     * Unlike snapshotter_load, it neither reads the whole file nor renames a
     * damaged one. If the file is damaged, it tells us nothing about the
     * log. */
    rc = snapshotter_open_to_send(&st->snapshotter, newest, &snap, em);
    if (rc < 0) {
        return rc == ERR_DAMAGED || rc == ERR_NO_SNAPSHOT ? 0 : rc;
    }
    if (is_only_voter(&snap->conf_state, id)) {
        rc = errmsg_text(em, ERR_DAMAGED,
                         "the log ends at index %" PRIu64
                         ", but %s has a snapshot at %" PRIu64
                         ": files of the log are missing",
                         last, st->snapshotter.dir, newest.index);
        (void)advise(&st->advisor, SITUATION_LOG_CUT_OFF, rc, em);
    } else {
        struct errmsg warning;

        (void)errmsg_text(&warning, 0,
                          "the log ends at index %" PRIu64
                          ", before the snapshot at %" PRIu64
                          ": the leader sends the rest",
                          last, newest.index);
        (void)advise(&st->advisor, SITUATION_LOG_TOO_SHORT, 0, &warning);
        log_warn(st->lg, "%s", warning.text);
    }
    raft_snapshot_unref(snap);
    return rc;
}

/* If the WAL's result `rc` means that the log is damaged, add advice for the
 * operator and return ERR_DAMAGED. Otherwise return `rc` unchanged. */
static int advise_on_log(const struct persist *st, int rc, struct errmsg *em)
{
    switch (rc) {
    case ERR_WAL_CUT_OFF:
        return advise(&st->advisor, SITUATION_LOG_CUT_OFF, ERR_DAMAGED, em);
    case ERR_DAMAGED:
        return advise(&st->advisor, SITUATION_LOG_DAMAGED, ERR_DAMAGED, em);
    default:
        return rc;
    }
}

struct loading {
    struct snapshotter *snapshotter;
    const struct machine_loader *loader;
    struct raftnode_recovered *found;
};

static int read_image(void *arg, const struct raft_snapshot *snap)
{
    struct loading *l = arg;

    l->found->image = l->loader->read(snap, l->loader->seed);
    l->found->free_image = l->loader->free_image;
    return l->found->image == nullptr ? ERR_MALFORMED : 0;
}

/* Load a snapshot for the WAL (wal_load_snapshot_cb). We first try to decode
 * the content and verify the file in a single pass. If that fails, we verify
 * the file alone. That way we can tell a damaged file from content that this
 * release cannot read. */
static int load_snapshot(void *ctx, struct entry_id id,
                         struct raft_snapshot **out, struct errmsg *em)
{
    struct loading *l = ctx;

    /* Free what an earlier attempt read. */
    raftnode_recovered_release(l->found);
    if (l->loader->read != nullptr &&
        snapshotter_load_reading(l->snapshotter, id, read_image, l, out)) {
        return 0;
    }
    raftnode_recovered_release(l->found);
    return snapshotter_load(l->snapshotter, id, out, em);
}

static int load_data(struct persist *st, const struct persist_options *o,
                     struct raftnode_recovered *found, struct errmsg *em)
{
    struct loading loading = {&st->snapshotter, &o->loader, found};
    struct wal_contents c;
    int rc = wal_start(st->wal, load_snapshot, &loading, &c, em);

    if (rc < 0) {
        return advise_on_log(st, rc, em);
    }
    found->snapshot = c.snapshot;
    found->hard_state = c.hard_state;
    found->entries = c.entries;
    found->is_new = c.snapshot == nullptr && c.entries.len == 0 &&
                    hard_state_is_empty(&c.hard_state);
    return 0;
}

static int open_wal(struct persist *st, const struct persist_options *o,
                    struct raftnode_recovered *found, struct errmsg *em)
{
    struct wal_options wo = {
        .fs = o->fs,
        .lg = o->lg,
        .dir = o->wal_dir,
        .segment_bytes = o->segment_bytes,
        .spare_bytes = o->spare_bytes,
        .make_room = persist_make_room,
        .ctx = st,
    };

    if (wal_exists(o->fs, o->wal_dir)) {
        struct entry_id newest;
        int rc = snapshotter_newest(&st->snapshotter, &newest, em);

        wo.newest_index = newest.index;
        rc = rc < 0 ? rc : advise_on_log(st, wal_open(&wo, &st->wal, em), em);
        if (rc == 0 && !o->replaces_data) {
            rc = check_complete(st, em);
            rc = rc < 0 ? rc : check_log_end(st, o->id, newest, em);
        }
        return rc < 0 ? rc : load_data(st, o, found, em);
    }
    if (persist_is_used(o->fs, o->snap_dir)) {
        (void)errmsg_text(em, ERR_DAMAGED,
                          "the log %s is missing, but %s has its snapshots",
                          o->wal_dir, o->snap_dir);
        return advise(&o->advisor, SITUATION_LOG_LOST, ERR_DAMAGED, em);
    }
    found->is_new = true;
    return advise_on_log(st, wal_create(&wo, &st->wal, em), em);
}

static int make_parent(struct vfs *fs, const char *path, struct errmsg *em)
{
    AUTO_FREE char *parent = vfs_parent(path);

    return vfs_make_dirs(fs, parent, em);
}

int persist_open(const struct persist_options *o, struct persist **out,
                 struct raftnode_recovered *found, struct errmsg *em)
{
    struct persist *st = xcalloc(1, sizeof(*st));
    int rc;

    *found = (struct raftnode_recovered){};
    st->lg = o->lg;
    st->advisor = o->advisor;
    st->worker = o->worker;
    st->snapshot_worker = o->snapshot_worker;
    st->sync_mark_worker = o->sync_mark_worker;
    st->now_ns = o->now_ns;
    st->lone_sync_ns = o->lone_sync_ns;
    st->observer = o->observer;
    st->new_snapshot_bytes = o->new_snapshot_bytes;
    st->segment_bytes =
        o->segment_bytes > 0 ? o->segment_bytes : WAL_SEGMENT_BYTES_DEFAULT;
    snapshotter_init(&st->snapshotter, o->fs, o->snap_dir, o->lg);
    st->pace = (struct pacer){o->now_ns, o->sleep_ms, PACE_ALL, 0, 0};
    st->snapshotter.pace = &st->pace;
    rc = make_parent(o->fs, o->snap_dir, em);
    if (rc == 0) {
        rc = make_parent(o->fs, o->wal_dir, em);
    }
    if (rc == 0) {
        rc = owner_check(o, em);
    }
    if (rc == 0) {
        rc = open_wal(st, o, found, em);
    }
    /* We must not create files in the snapshot directory until the log is on
     * disk. After a crash, we would find them without a log, and think that the
     * log was lost. */
    if (rc == 0) {
        rc = snapshotter_open(&st->snapshotter, em);
    }
    if (rc == 0) {
        rc = owner_record(st, o, found, em);
    }
    if (rc < 0) {
        raftnode_recovered_release(found);
        (void)wal_close(st->wal, nullptr);
        snapshotter_release(&st->snapshotter);
        xfree(st);
        /* Add advice for file system errors. ERR_DAMAGED already comes with
         * advice. */
        return advise(&o->advisor, SITUATION_STORAGE_ERROR, rc, em);
    }
    st->was_new = found->is_new;
    if (found->is_new) {
        persist_make_room(st);
    }
    *out = st;
    return 0;
}
