/* Implements backup_restore.h. A backup file consists of these parts, with
 * big-endian numbers:
 * - MAGIC
 * - the index of the last applied entry (8 bytes)
 * - the saved state (entry.h)
 * - a CRC-32C of everything before it (4 bytes)
 *
 * A new group starts from a snapshot that lists one member and has a new
 * identity. So it refuses the old members, just as it refuses members of any
 * other group. */

#include "src/lib/member/backup_restore.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/base/text.h"
#include "src/node/members/offline_data.h"
#include "src/node/machine_services.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/dir_owner.h"
#include "src/os/vfs.h"
#include "wal/inspect.h"

#define MAGIC      "etcdraft backup\n"
#define MAGIC_SIZE (sizeof(MAGIC) - 1)
#define HEAD_SIZE  (MAGIC_SIZE + 8)
#define CRC_SIZE   4
#define PIECE_SIZE (256 * KiB)

/* A restored group starts in this term. A higher term shows that there has been
 * an election since. */
#define RESTORED_TERM 2

/* --- writing a backup --- */

struct writer {
    struct vfs_file *file;
    struct buf waiting; /* a buffer, since programs save in tiny pieces */
    uint64_t off;
    uint32_t crc;
};

static int flush(struct writer *w)
{
    int rc = vfs_pwrite(w->file, w->waiting.data, w->waiting.len, w->off);

    w->off += w->waiting.len;
    buf_reset(&w->waiting);
    return rc;
}

static int write_piece(void *arg, struct bytes piece)
{
    struct writer *w = arg;
    int rc = 0;

    w->crc = crc32c(w->crc, piece.data, piece.len);
    for (size_t at = 0; at < piece.len && rc == 0; at += PIECE_SIZE) {
        buf_append(&w->waiting, piece.data + at,
                   min_size(piece.len - at, PIECE_SIZE));
        rc = w->waiting.len < PIECE_SIZE ? 0 : flush(w);
    }
    return rc;
}

static int write_content(const struct rescue_state *s, struct vfs_file *file)
{
    struct writer w = {.file = file};
    uint8_t number[8];
    int rc;

    put_be(number, s->index, sizeof(number));
    (void)write_piece(&w, text_bytes(MAGIC));
    (void)write_piece(&w, (struct bytes){number, sizeof(number)});
    rc = raftnode_machine(s->node)->write(s->image, write_piece, &w);
    put_be(number, w.crc, CRC_SIZE);
    buf_append(&w.waiting, number, CRC_SIZE);
    rc = rc < 0 ? rc : flush(&w);
    buf_release(&w.waiting);
    return rc < 0 ? rc : vfs_datasync(file);
}

int rescue_write_backup(struct vfs *fs, const char *path,
                        const struct rescue_state *s, struct errmsg *em)
{
    AUTO_FREE char *part =
        xasprintf("%s.%" PRIu64 ".part", path, raftnode_id(s->node));
    struct vfs_file *file;
    int rc = vfs_open(fs, part, VFS_WRITE | VFS_CREATE | VFS_TRUNC | VFS_BULK,
                      &file);

    if (rc == 0) {
        rc = write_content(s, file);
        (void)vfs_close(file);
    }
    rc = rc < 0 ? rc : vfs_rename(fs, part, path);
    rc = rc < 0 ? rc : vfs_sync_parent(fs, path, nullptr);
    if (rc < 0) {
        const char *why = member_explain_image(s->image);

        (void)errmsg_text(em, rc, "%s was not written: %s", path,
                          why != nullptr ? why : err_str(rc));
        (void)vfs_unlink(fs, part);
    }
    return rc;
}

/* --- a new group --- */

static struct raft_snapshot *first_snapshot(const struct rescue *r,
                                            struct entry_id id)
{
    struct raft_snapshot *snap = raft_snapshot_new();

    snap->index = id.index;
    snap->term = id.term;
    id_list_push(&snap->conf_state.voters, r->program->id);
    snap->members = xcalloc(1, sizeof(*snap->members));
    snap->members[snap->n_members++] =
        (struct snapshot_member){.id = r->program->id, .url = xstrdup(r->url)};
    snap->identity = (struct cluster_identity){.level = 3, .origin = 3};
    for (size_t i = 0; i < sizeof(snap->identity.id); i += 8) {
        put_be(snap->identity.id + i, r->random[i / 8], 8);
    }
    return snap;
}

/* Start a new group, by replacing the directory's log with a snapshot of
 * `state`. The snapshot gets the index and term after `old`, so `old` must not
 * be earlier than the last entry in the log. */
static int begin_group(const struct rescue *r, struct entry_id old,
                       const struct snapshot_content *state, struct errmsg *em)
{
    struct persist_options po = r->directory;
    struct raftnode_recovered found;
    struct persist *disk;
    int rc;

    po.replaces_data = true;
    rc = persist_open(&po, &disk, &found, em);
    if (rc < 0) {
        return rc;
    }
    struct raft_snapshot *snap = first_snapshot(
        r, (struct entry_id){.index = old.index + 1, .term = old.term + 1});

    raftnode_recovered_release(&found);
    rc = note_write(po.fs, po.snap_dir, NOTE_RESTORED, 1, em);
    rc = rc < 0 ? rc : offline_write(disk, snap, state, snap->term, em);
    raft_snapshot_unref(snap);
    int closed = persist_close(disk, rc == 0 ? em : nullptr);

    return rc < 0 ? rc : closed;
}

/* --- recovery --- */

static int skip_start(void *, struct raftnode *,
                      const struct raftnode_recovered *, struct errmsg *)
{
    return 0;
}

static bool skip_command(void *, struct raft_entry *, size_t *items)
{
    (void)items;
    return false;
}

static int skip_state(void *, const struct raft_snapshot *,
                      struct machine_image *, struct errmsg *)
{
    return 0;
}

static void free_no_image(struct machine_image *image)
{
    ASSERT(image == nullptr);
}

/* Replay the log to find out who the members are, and pass them to
 * r->check_others.
 *
 * We do not pass the commands to the program yet. A state on disk would keep
 * the uncommitted commands, and could then not return to its group if the check
 * fails. */
static int check_logged_members(const struct rescue *r, struct errmsg *em)
{
    const struct persist_options *d = &r->directory;
    const struct machine stateless = {
        .start = skip_start,
        .free = xfree,
        .level = CLUSTER_LEVEL_COMMANDS,
        .apply = skip_command,
        .adopt = skip_state,
        .free_image = free_no_image,
    };
    struct offline_node n;
    int rc = offline_replay(d->fs, nullptr, d->wal_dir, d->snap_dir, true,
                            stateless, &n, em);

    if (rc == 0) {
        rc = r->check_others(r->ctx, raftnode_roster(n.rn), em);
        offline_release(&n);
    }
    return rc;
}

int rescue_recover(const struct rescue *r, struct errmsg *em)
{
    const struct persist_options *d = &r->directory;
    const struct member_machine_options mo = {.program = r->program,
                                              .recovers = d};
    struct offline_node n;

    if (!offline_has_data(d->fs, d->wal_dir, d->snap_dir)) {
        return errmsg_text(em, ERR_INVALID,
                           "%s has no data to recover: use the directory of "
                           "another member, or a backup",
                           r->program->dir);
    }
    int rc = owner_check(d, em);

    if (rc == 0 && r->check_others != nullptr) {
        rc = check_logged_members(r, em);
    }
    rc = rc < 0 ? rc
                : offline_replay(d->fs, d->lg, d->wal_dir, d->snap_dir, true,
                                 member_machine(&mo), &n, em);
    if (rc < 0) {
        return rc;
    }
    struct machine_image *image = member_copy_state(n.rn);

    rc = begin_group(
        r,
        (struct entry_id){.index = raftnode_applied(n.rn).index,
                          .term = n.term},
        &(struct snapshot_content){image, raftnode_machine(n.rn)->write}, em);
    if (rc < 0 && member_explain_image(image) != nullptr) {
        (void)errmsg_text(em, rc, "%s", member_explain_image(image));
    }
    r->program->applied =
        raftnode_applied(n.rn).index; /* the program already has this state */
    raftnode_machine(n.rn)->free_image(image);
    offline_release(&n);
    return rc;
}

/* --- the remains of a failed restore --- */

/* Return true if the log is readable and looks as a restore left it, with no
 * entries and no election since. */
static bool is_log_unused(const struct persist_options *d)
{
    struct wal_options wo = {.fs = d->fs, .dir = d->wal_dir};
    AUTO(recovery_release) struct recovery rec = {};

    return recovery_inspect(&wo, nullptr, &rec, nullptr) == 0 &&
           rec.replay.entries.len == 0 && rec.replay.hs.term <= RESTORED_TERM;
}

/* Return whether delete_files should delete the file `name`. */
static bool is_data_file(const char *name)
{
    return strcmp(name, NOTE_RESTORED) != 0 &&
           strcmp(name, VFS_LOST_FOUND) != 0;
}

static void find_data_file(void *found, const char *name)
{
    *(bool *)found |= is_data_file(name);
}

static bool may_have_data_files(struct vfs *fs, const char *dir)
{
    bool found = false;

    return vfs_list(fs, dir, find_data_file, &found) < 0 || found;
}

/* Return true if the directory holds nothing but what an earlier restore wrote,
 * so that we may overwrite it. */
static bool has_failed_restore(const struct persist_options *d)
{
    uint64_t restored;
    uint64_t recovering;

    if (note_read(d->fs, d->snap_dir, NOTE_RESTORED, &restored, nullptr) < 0 ||
        note_read(d->fs, d->snap_dir, NOTE_RECOVERING, &recovering, nullptr) <
            0) {
        return false;
    }
    if (!restored || recovering || recovery_is_in_use(d->fs, d->wal_dir)) {
        return false;
    }
    return wal_exists(d->fs, d->wal_dir)
               ? is_log_unused(d)
               : !may_have_data_files(d->fs, d->snap_dir);
}

/* Delete the files in `dir`, except for NOTE_RESTORED. We go in reverse order
 * of names, so that a log segment is deleted after the files that refer to
 * it. */
static int delete_files(struct vfs *fs, const char *dir, struct errmsg *em)
{
    AUTO(vfs_names_release) struct vfs_names files = {};
    int rc = vfs_list_sorted(fs, dir, &files);

    for (size_t i = files.n; i > 0 && rc == 0; i--) {
        if (is_data_file(files.names[i - 1])) {
            AUTO_FREE char *path = vfs_join(dir, files.names[i - 1]);

            rc = vfs_unlink(fs, path);
            rc = rc < 0 ? rc : vfs_sync_names(fs, dir, nullptr);
        }
    }
    return rc < 0 && rc != -ENOENT
               ? errmsg_set(em, rc, "delete the files in %s", dir)
               : 0;
}

/* Empty the directory. The order of the steps ensures that has_failed_restore
 * still returns true if we crash halfway. */
static int discard_failed_restore(const struct rescue *r, struct errmsg *em)
{
    const struct persist_options *d = &r->directory;
    int rc = delete_files(d->fs, d->snap_dir, em);

    /* The program's state on disk may come from a different backup, so make it
     * load the state again. */
    r->program->applied = 0;
    rc = rc < 0 ? rc : delete_files(d->fs, d->wal_dir, em);
    return rc < 0 ? rc : note_write(d->fs, d->snap_dir, NOTE_RESTORED, 0, em);
}

/* --- reading a backup --- */

struct reader {
    struct vfs_file *file;
    uint64_t begin; /* offset at which to start reading */
    uint64_t end;
};

static int read_content(void *ctx, int (*sink)(void *arg, struct bytes piece),
                        void *arg)
{
    const struct reader *r = ctx;
    AUTO_FREE uint8_t *piece = xmalloc(PIECE_SIZE);
    int rc = 0;

    for (uint64_t off = r->begin; off < r->end && rc == 0; off += PIECE_SIZE) {
        size_t len = (size_t)min_u64(r->end - off, PIECE_SIZE);
        int64_t n = vfs_pread(r->file, piece, len, off);

        rc = n < 0             ? (int)n
             : (size_t)n < len ? ERR_EOF
                               : sink(arg, (struct bytes){piece, len});
    }
    return rc;
}

static int add_to_crc(void *crc, struct bytes piece)
{
    *(uint32_t *)crc = crc32c(*(uint32_t *)crc, piece.data, piece.len);
    return 0;
}

static int restore_file(const struct rescue *r, struct vfs_file *file,
                        const char *path, struct errmsg *em)
{
    int64_t size = vfs_size(file);
    struct reader in = {file, 0, (uint64_t)size - CRC_SIZE};
    uint8_t head[HEAD_SIZE];
    uint8_t stored[CRC_SIZE];
    uint32_t crc = 0;

    if (size < (int64_t)(HEAD_SIZE + CRC_SIZE) ||
        vfs_pread(file, head, HEAD_SIZE, 0) != HEAD_SIZE ||
        memcmp(head, MAGIC, MAGIC_SIZE) != 0) {
        return errmsg_text(em, ERR_MALFORMED,
                           "%s is no file of etcdraft_member_backup", path);
    }
    if (read_content(&in, add_to_crc, &crc) < 0 ||
        vfs_pread(file, stored, CRC_SIZE, in.end) != CRC_SIZE ||
        get_be(stored, CRC_SIZE) != crc) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s is damaged or incomplete: use another backup",
                           path);
    }
    int rc =
        has_failed_restore(&r->directory) ? discard_failed_restore(r, em) : 0;

    if (rc < 0) {
        return rc;
    }
    in.begin = HEAD_SIZE;
    return begin_group(r,
                       (struct entry_id){.index = get_be(head + MAGIC_SIZE, 8),
                                         .term = RESTORED_TERM - 1},
                       &(struct snapshot_content){&in, read_content}, em);
}

int rescue_restore(const struct rescue *r, const char *path, struct errmsg *em)
{
    const struct persist_options *d = &r->directory;
    struct vfs_file *file;
    bool has_data = r->program->applied != 0 ||
                    offline_has_data(d->fs, d->wal_dir, d->snap_dir);
    int rc;

    if (has_data && !has_failed_restore(d)) {
        return errmsg_text(em, ERR_INVALID,
                           "nothing was restored, because %s has data already: "
                           "begin with an empty directory and an empty state",
                           r->program->applied != 0 ? "the program"
                                                    : r->program->dir);
    }
    rc = vfs_open(d->fs, path, VFS_READ, &file);
    if (rc < 0) {
        return errmsg_set(em, rc, "open %s", path);
    }
    if (r->check_others != nullptr) {
        rc = r->check_others(r->ctx, &(struct roster){}, em);
    }
    rc = rc < 0 ? rc : restore_file(r, file, path, em);
    (void)vfs_close(file);
    return rc;
}
