/* Reads and writes the directories of a stopped node (see offline_data.h).
 *
 * To apply the log, we create a temporary node that has no disk and no
 * network. */

#include "src/node/members/offline_data.h"

#include <errno.h>

#include "snap/snapshotter.h"
#include "src/base/alloc.h"
#include "src/node/members/members.h"
#include "src/node/state.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/peer_positions.h"
#include "src/os/vfs.h"
#include "wal/inspect.h"
#include "wal/salvage.h"

#define NO_MEMBER (RAFT_LOCAL_APPLY_THREAD - 1)

#define USE_ANOTHER "use the directory of another member, or a backup"

/* --- reading the disk of a stopped node --- */

/* If the end of the log was lost, the newest snapshot can be ahead of the log.
 * In that case, replace the contents of `found` with just that snapshot.
 * Returns 0 or -errno. */
static int take_newer(struct snapshotter *s, struct raftnode_recovered *found,
                      struct errmsg *em)
{
    const struct raft_entries *e = &found->entries;
    uint64_t last = e->len > 0                   ? e->items[e->len - 1]->index
                    : found->snapshot != nullptr ? found->snapshot->index
                                                 : 0;
    struct raft_snapshot *snap;
    struct entry_id newest;
    int rc = snapshotter_newest(s, &newest, em);

    if (rc < 0 || newest.index <= last) {
        return rc;
    }
    rc = snapshotter_load(s, newest, &snap, em);
    if (rc < 0) {
        return rc == ERR_DAMAGED || rc == ERR_NO_SNAPSHOT ? 0 : rc;
    }
    log_warn(s->lg,
             "the log ends at index %" PRIu64
             ", but the newest snapshot is at index %" PRIu64
             ": files of the log are missing. Later writes are lost unless you "
             "find these files, which may be in another directory",
             last, newest.index);
    found->hard_state.term = max_u64(found->hard_state.term, snap->term);
    found->hard_state.commit = snap->index;
    raft_entries_release(&found->entries);
    raft_snapshot_unref(found->snapshot);
    found->snapshot = snap;
    return 0;
}

/* Read the log. If its end is lost, a caller that needs the whole log gets an
 * error. Other callers get the part that is left. */
static int inspect_log(const struct wal_options *wo, bool is_whole,
                       struct recovery *rec, struct errmsg *em)
{
    struct errmsg why;
    int rc = recovery_inspect(wo, nullptr, rec, &why);

    if (rc < 0 && rec->is_end_lost && !is_whole) {
        log_warn(wo->lg, "%s", why.text);
        return 0;
    }
    return rc < 0 ? errmsg_text(em, rc, "%s", why.text) : 0;
}

static int read_disk(struct vfs *fs, const struct logger *lg,
                     const char *wal_dir, const char *snap_dir, bool is_whole,
                     struct raftnode_recovered *found, struct errmsg *em)
{
    struct wal_options wo = {.fs = fs, .lg = lg, .dir = wal_dir};
    struct snapshotter snapshots;
    struct wal_contents contents;
    AUTO(recovery_release) struct recovery rec = {};
    int rc = inspect_log(&wo, is_whole, &rec, em);

    snapshotter_init(&snapshots, fs, snap_dir, lg);
    snapshots.only_reads = true;
    if (rc == 0) {
        rc = replay_take(&rec.replay, snapshotter_load, &snapshots, &contents,
                         em);
        if (rc == ERR_DAMAGED) {
            (void)errmsg_text(
                em, rc,
                "%s: the snapshot that the log needs is missing or damaged",
                snap_dir);
        }
        found->snapshot = contents.snapshot;
        found->hard_state = contents.hard_state;
        found->entries = contents.entries;
    }
    if (rc == 0 || rc == ERR_WAL_NOT_FOUND || rc == -ENOENT) {
        struct errmsg why;
        int taken = take_newer(&snapshots, found, &why);

        rc = taken < 0 ? errmsg_text(em, taken, "%s", why.text)
             : found->snapshot != nullptr ? 0
                                          : rc;
    }
    snapshotter_release(&snapshots);
    return rc;
}

/* --- reading a damaged disk --- */

/* Load the newest intact snapshot, or leave *out NULL if there is none. We do
 * not require the log to mention the snapshot, because a node only ever saves
 * committed state. */
static int load_intact(struct snapshotter *s, struct raft_snapshot **out,
                       struct errmsg *em)
{
    struct vfs_names names;
    int rc = vfs_list_sorted(s->fs, s->dir, &names);

    if (rc < 0) {
        return rc == -ENOENT ? 0 : errmsg_set(em, rc, "list %s", s->dir);
    }
    /* The names begin with term and index, so the newest one comes last. */
    for (size_t i = names.n; i > 0 && rc == 0 && *out == nullptr; i--) {
        struct entry_id id;

        if (snapshot_name_parse(names.names[i - 1], &id)) {
            rc = snapshotter_load(s, id, out, em);
        }
        if (rc == ERR_DAMAGED || rc == ERR_NO_SNAPSHOT || rc == -EIO) {
            rc = 0;
        }
    }
    vfs_names_release(&names);
    return rc;
}

/* Read whatever is still intact. We also count in *loss how many entries the
 * node had beyond the last one that we could read. */
static int salvage_disk(struct snapshotter *s, const char *wal_dir,
                        struct raftnode_recovered *found,
                        struct offline_loss *loss, struct errmsg *em)
{
    struct entry_id start = {};
    struct entry_id newest;
    struct salvage log;
    int rc = snapshotter_newest(s, &newest, em);

    if (rc == 0) {
        rc = load_intact(s, &found->snapshot, em);
    }
    if (rc < 0) {
        return rc;
    }
    if (found->snapshot != nullptr) {
        start = raft_snapshot_id(found->snapshot);
    }
    rc = salvage_read(s->fs, wal_dir, start, &log, em);
    if (rc < 0) {
        return rc;
    }
    found->hard_state =
        (struct hard_state){.term = log.term, .commit = log.commit};
    found->entries = log.entries;
    /* Even if the newest snapshot is damaged, its file name tells us how far
     * the node had got. */
    *loss = (struct offline_loss){
        .n_entries = max_u64(log.last_index, newest.index) - start.index -
                     log.entries.len,
        .n_ambiguous = log.n_ambiguous,
        .is_exact = log.is_end_known && newest.index <= log.last_index};
    return 0;
}

/* --- applying the log of a stopped node --- */

static void ignore_messages(void *, const struct raft_message *, size_t n)
{
    (void)n;
}

static void ignore_url(void *, uint64_t id, const char *url)
{
    (void)id;
    (void)url;
}

static void ignore_id(void *, uint64_t id)
{
    (void)id;
}

static char *keep_url(void *, struct bytes url)
{
    return xasprintf("%.*s", (int)url.len, (const char *)url.data);
}

static enum url_relation compare_urls(void *, const char *a, const char *b)
{
    return strcmp(a, b) == 0 ? URLS_SAME : URLS_DIFFERENT;
}

/* Deal with the entries after the commit index. We drop them, or treat them as
 * committed if `is_whole` is set. Their number goes to out->n_uncommitted. */
static void settle_end(struct raftnode_recovered *found, bool is_whole,
                       struct offline_node *out)
{
    struct raft_entries *e = &found->entries;
    uint64_t *commit = &found->hard_state.commit;
    uint64_t last = e->len == 0 ? 0 : e->items[e->len - 1]->index;
    uint64_t n = last > *commit ? last - *commit : 0;

    out->n_uncommitted = n;
    out->last_term = e->len == 0 ? 0 : e->items[e->len - 1]->term;
    if (is_whole) {
        *commit += n;
    } else {
        raft_entries_truncate(e, e->len - (size_t)n);
    }
}

static int new_node(struct raftnode_recovered *found, const struct logger *lg,
                    struct machine machine, struct raftnode **out,
                    struct errmsg *em)
{
    struct raftnode_config cfg = {
        .id = NO_MEMBER,
        .join = true,
        .is_moved = true,
        .election_ticks = 10,
        .heartbeat_ticks = 1,
        .snapshot_count = UINT64_MAX,
        .turn_items = SIZE_MAX,
        .level = 3,
        .machine = machine,
        .lg = lg,
        .peers_seam = {.send = ignore_messages,
                       .remove = ignore_id,
                       .update = ignore_url,
                       .check_url = keep_url,
                       .compare_urls = compare_urls},
        .persist_seam = {.submit = raftnode_store_nothing},
    };

    return raftnode_new(&cfg, found, out, em);
}

static int apply_log(struct raftnode_recovered *found, const struct logger *lg,
                     struct machine machine, struct offline_node *out,
                     struct errmsg *em)
{
    uint64_t commit = found->hard_state.commit;
    const char *why;
    int rc;

    out->term = found->hard_state.term;
    rc = new_node(found, lg, machine, &out->rn, em);
    if (rc < 0) {
        return rc;
    }
    while (raftnode_process(out->rn)) {
    }
    if (out->rn->applied < commit) {
        (void)raftnode_get_condition(out->rn, &why);
        rc = errmsg_text(em, ERR_DAMAGED,
                         "the log cannot be applied beyond entry %" PRIu64
                         ": %s",
                         out->rn->applied, why);
        offline_release(out);
    }
    return rc;
}

static int check_not_running(struct vfs *fs, const char *wal_dir,
                             struct errmsg *em)
{
    return recovery_is_in_use(fs, wal_dir)
               ? errmsg_text(em, ERR_LOCKED,
                             "a node is running on %s: stop it first", wal_dir)
               : 0;
}

int offline_replay(struct vfs *fs, const struct logger *lg, const char *wal_dir,
                   const char *snap_dir, bool is_whole, struct machine machine,
                   struct offline_node *out, struct errmsg *em)
{
    AUTO(raftnode_recovered_release) struct raftnode_recovered found = {};
    int rc = check_not_running(fs, wal_dir, em);

    if (rc == 0) {
        rc = read_disk(fs, lg, wal_dir, snap_dir, is_whole, &found, em);
    }
    *out = (struct offline_node){};
    if (rc == ERR_DAMAGED && em != nullptr) {
        (void)errmsg_text(em, rc, "%s: " USE_ANOTHER, em->text);
    } else if (rc == 0 && found.hard_state.commit == 0) {
        rc = errmsg_text(em, ERR_INVALID,
                         "%s: the log has no committed entries: " USE_ANOTHER,
                         wal_dir);
    }
    if (rc == 0) {
        settle_end(&found, is_whole, out);
        rc = apply_log(&found, lg, machine, out, em);
    } else {
        machine.free(machine.ctx);
    }
    return rc;
}

int offline_salvage(struct vfs *fs, const char *wal_dir, const char *snap_dir,
                    struct machine machine, struct offline_node *out,
                    struct errmsg *em)
{
    struct raftnode_recovered found = {};
    AUTO(snapshotter_release) struct snapshotter snapshots = {};
    int rc = check_not_running(fs, wal_dir, em);

    *out = (struct offline_node){};
    snapshotter_init(&snapshots, fs, snap_dir, nullptr);
    snapshots.only_reads = true;
    if (rc == 0) {
        rc = salvage_disk(&snapshots, wal_dir, &found, &out->loss, em);
    }
    if (rc == 0 && found.hard_state.commit == 0) {
        rc = errmsg_text(em, ERR_DAMAGED,
                         "nothing can be saved, because neither a snapshot in "
                         "%s nor the beginning of the log is intact",
                         snap_dir);
    }
    if (rc == 0) {
        settle_end(&found, true, out);
        rc = apply_log(&found, nullptr, machine, out, em);
    } else {
        machine.free(machine.ctx);
    }
    raftnode_recovered_release(&found);
    return rc;
}

struct roster offline_take_roster(struct offline_node *n)
{
    struct roster roster = n->rn->roster;

    n->rn->roster = (struct roster){};
    return roster;
}

void offline_release(struct offline_node *n)
{
    raftnode_stop(n->rn);
    raftnode_free(n->rn);
    n->rn = nullptr;
}

/* --- writing the disk of a stopped node --- */

/* Return whether the log has content. An interrupted command may have left an
 * empty log. */
static bool has_log(struct vfs *fs, const char *dir)
{
    struct wal_options wo = {.fs = fs, .dir = dir};
    AUTO(recovery_release) struct recovery rec = {};

    return recovery_inspect(&wo, nullptr, &rec, nullptr) < 0 ||
           rec.replay.entries.len > 0 || rec.replay.n_snapshots > 0 ||
           !hard_state_is_empty(&rec.replay.hs);
}

bool offline_has_data(struct vfs *fs, const char *wal_dir, const char *snap_dir)
{
    return wal_exists(fs, wal_dir) ? has_log(fs, wal_dir)
                                   : persist_is_used(fs, snap_dir);
}

struct outcome {
    int rc;
    struct errmsg em;
};

static void on_written(void *arg, int rc, bool fatal, const struct errmsg *em)
{
    struct outcome *out = arg;

    (void)fatal;
    out->rc = rc;
    if (rc < 0) {
        out->em = *em;
    }
}

int offline_write(struct persist *disk, const struct raft_snapshot *snap,
                  const struct snapshot_content *content, uint64_t term,
                  struct errmsg *em)
{
    struct raftnode_storage seam = persist_seam(disk);
    /* Delete the joining note, in case a node was started here earlier and was
     * still waiting for a leader's data. */
    struct raftnode_write marker = {
        .ended_notes = {NOTE_JOINING}, .marker = snap, .must_sync = true};
    struct raftnode_write commit = {
        .hard_state = {.term = term,
                       .commit = snap == nullptr ? 0 : snap->index},
        .must_sync = true,
    };
    struct outcome out = {.rc = 0};

    if (snap != nullptr) {
        seam.save_snapshot(seam.ctx, snap, content, on_written, &out);
    }
    /* An interrupted restore from another backup may have left a newer snapshot
     * behind, so delete that. */
    if (snap != nullptr && out.rc == 0) {
        out.rc = persist_drop_later(
            disk, (struct entry_id){snap->term, snap->index}, &out.em);
    }
    if (snap != nullptr && out.rc == 0) {
        seam.submit(seam.ctx, &marker, on_written, &out);
    }
    if (out.rc == 0) { /* mark the snapshot as committed */
        seam.submit(seam.ctx, &commit, on_written, &out);
    }
    if (snap != nullptr && out.rc == 0) { /* nobody counts on the old log now */
        out.rc = seam.set_note(seam.ctx, NOTE_SET_BACK, 0, &out.em);
    }
    if (snap != nullptr &&
        out.rc == 0) { /* nor on those of the other members */
        out.rc = seam.set_note(seam.ctx, POSITIONS_NAME, 0, &out.em);
    }
    if (snap != nullptr && out.rc == 0) {
        out.rc = seam.set_note(seam.ctx, NOTE_RECOVERING, 0, &out.em);
    }
    return out.rc < 0 ? errmsg_text(em, out.rc, "%s", out.em.text) : 0;
}
