/* Creating a new cluster from what a member of the old one has committed
 * (src/backup/offline_read.h). */

#include "src/cli/commands.h"

#include <errno.h>
#include <time.h>
#include <uv.h>

#include "snap/snapshotter.h"
#include "src/archive/survivor.h"
#include "src/backup/data_dir.h"
#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"
#include "src/seats/directory.h"
#include "wal/wal.h"

/* --- finding the member to recover from --- */

/* Find the log directory, which is `dir` itself or a directory in `dir`. The
 * caller owns *out. */
static int find_log(const char *dir, char **out, struct errmsg *em)
{
    size_t len = strlen(dir);
    enum vfs_kind kind;
    uint64_t id = 0;
    int rc;

    if (vfs_stat(vfs_posix(), dir, &kind) == 0 && kind != VFS_DIR) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is a file: to create a member from a backup, "
                           "run raftexample restore",
                           dir);
    }
    while (len > 1 && dir[len - 1] == '/') {
        len--; /* "-snap" is appended to the path */
    }
    if (vfs_exists(vfs_posix(), dir) && wal_exists(vfs_posix(), dir)) {
        *out = xasprintf("%.*s", (int)len, dir);
        return 0;
    }
    rc = data_dir_find(vfs_posix(), dir, &id, em);
    if (rc == ERR_INVALID) {
        return errmsg_text(em, rc,
                           "%s has several members: name the one to use, "
                           "such as %s/raftexample-%" PRIu64,
                           dir, dir, id);
    }
    if (rc == 0 && id == 0) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "%s has no data of a member: use a directory that "
                           "contains raftexample-N",
                           dir);
    }
    *out = rc < 0 ? NULL : xasprintf("%s/raftexample-%" PRIu64, dir, id);
    return rc;
}

/* --- the command "recover" --- */

static void report_left_out(uint64_t n)
{
    (void)printf("the last %" PRIu64
                 " entries of the old log were left out, because they may not "
                 "be committed. If the old member crashed, they may include "
                 "acknowledged writes: to keep them, repeat this command with "
                 "--uncommitted and another --data-dir\n",
                 n);
}

static void report_age(const struct offline_state *s, uint64_t revision,
                       const char *archive, const struct age_keys *keys)
{
    struct archived_end archived = {0};
    struct buf text = {0};

    if (archive != NULL) {
        survivor_find_archived(vfs_posix(), archive, keys, &s->identity,
                               &archived);
    }
    survivor_describe((struct last_write){revision, s->written_at}, time(NULL),
                      archive, keys, &archived, &text);
    (void)puts(buf_cstr(&text));
    buf_release(&text);
}

/* Say how to use the newest snapshot of a damaged log, if it can be read. */
static void offer_snapshot(const char *wal_dir, const char *snap_dir)
{
    struct raft_snapshot *snap;
    struct snapshotter s;
    struct entry_id id;

    snapshotter_init(&s, vfs_posix(), snap_dir, NULL);
    s.only_reads = true;
    if (snapshotter_newest(&s, &id, NULL) == 0 &&
        snapshotter_load(&s, id, &snap, NULL) == 0) {
        log_warn(&command_logger,
                 "the snapshot of entry %" PRIu64
                 " can be read. To use it, and lose all later writes, move %s "
                 "to another place, and recover its data directory",
                 id.index, wal_dir);
        raft_snapshot_unref(snap);
    }
    snapshotter_release(&s);
}

static int recover(const struct command_line *l, const struct options *o,
                   struct errmsg *em)
{
    struct offline_state s = {.store = NULL};
    char *wal_dir = NULL;
    char *snap_dir;
    int rc = new_cluster_check(o, em);

    if (rc == 0) {
        rc = find_log(l->words[0], &wal_dir, em);
    }
    if (rc < 0) {
        return rc;
    }
    snap_dir = xasprintf("%s-snap", wal_dir);
    rc = offline_read(vfs_posix(), &command_logger, wal_dir, snap_dir,
                      l->uncommitted, &s, em);
    if (rc == 0) {
        struct new_cluster c = {
            .store = s.store, .index = s.index, .term = s.term};
        uint64_t revision = kvstore_revision(s.store);

        new_cluster_set_parent(&c, &s.identity);
        rc = new_cluster_write(&c, o, &command_logger, em);
        if (rc == 0 && s.n_uncommitted > 0 && !l->uncommitted) {
            report_left_out(s.n_uncommitted);
        }
        if (rc == 0) {
            new_cluster_report(&c, o);
            report_age(&s, revision, o->archive, l->keys);
        }
    } else if (rc == ERR_DAMAGED) {
        offer_snapshot(wal_dir, snap_dir);
    }
    kvstore_free(s.store);
    roster_release(&s.roster);
    xfree(wal_dir);
    xfree(snap_dir);
    return rc;
}

static enum seat_recover request_of(const struct command_line *c)
{
    if (c->to.forces_changes) {
        return c->choose ? SEAT_RECOVER_CHOSEN_FORCED : SEAT_RECOVER_FORCED;
    }
    return c->choose ? SEAT_RECOVER_CHOSEN : SEAT_RECOVER_ASKED;
}

/* Pass the request of --in-place to the node, and wait for its answer. */
static int request_in_place(const struct command_line *c,
                            struct vfs_file **files, struct errmsg *em)
{
    struct vfs_file *file = files[SEAT_REQUEST];
    char text[4 * sizeof(em->text)] = {(char)request_of(c)};
    bool is_running = true;
    /* Our lock must not make the request of a killed command valid again. */
    int64_t rc =
        vfs_is_locked(files[SEAT_COMMAND]) ? ERR_LOCKED : vfs_truncate(file, 0);

    rc = rc < 0 ? rc : vfs_lock(files[SEAT_COMMAND]);
    rc = rc < 0 ? rc : vfs_pwrite(file, text, 1, 0);
    while (rc >= 0 && rc <= 1 && is_running) {
        uv_sleep(50);
        is_running = vfs_is_locked(files[SEAT_LOCK]);
        rc = vfs_pread(file, text, sizeof(text) - 1, 0);
    }
    if (rc < 0) {
        return errmsg_set(em, (int)rc, "pass the request to the node in %s",
                          c->words[0]);
    }
    if (text[0] != SEAT_RECOVER_DONE) {
        return errmsg_text(em, ERR_INVALID, "%s",
                           rc > 1 ? text + 1
                                  : "the node has ended without an answer: "
                                    "start it again, and read its log");
    }
    (void)puts(text + 1);
    return 0;
}

int recover_run(const struct command_line *c, struct errmsg *em)
{
    const char *dir = c->words[0];
    static const char *const names[] = SEAT_FILE_NAMES;
    struct vfs_file *files[SEAT_FILES] = {NULL};
    int rc = 0;

    if (c->in_place ? c->member_argc > 1 : c->to.forces_changes || c->choose) {
        return errmsg_text(
            em, ERR_USAGE,
            "use either --in-place, with or without --force and --choose, or "
            "the flags of a new member");
    }
    if (!c->in_place) {
        return command_create_member(c, recover, em);
    }
    for (size_t i = 0; i <= SEAT_REQUEST && rc == 0; i++) {
        char *path = vfs_join(dir, names[i]);

        rc = vfs_open(vfs_posix(), path, VFS_READ | VFS_WRITE, &files[i]);
        rc = rc < 0 ? errmsg_set(em, rc, "open %s", path) : 0;
        xfree(path);
    }
    if (rc == -ENOENT || (rc == 0 && !vfs_is_locked(files[SEAT_LOCK]))) {
        rc = errmsg_text(em, ERR_NOT_FOUND,
                         "no node with --members runs in %s: start it with "
                         "this --data-dir, and repeat the command, because the "
                         "node must compare its data with the others",
                         dir);
    }
    rc = rc < 0 ? rc : request_in_place(c, files, em);
    for (size_t i = 0; i < SEAT_FILES; i++) {
        (void)vfs_close(files[i]);
    }
    return rc;
}
