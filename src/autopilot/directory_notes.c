/* Reads and writes our "notes". These are small files in the snapshot
 * directory, for facts that the log cannot hold. docs/dev/formats.md describes
 * their format.
 *
 *   seat       our URL, and the cluster and members that we started with
 *   unusable   why we must not run with this data again
 *   histories  reports from other nodes that we have to remember
 *              (split_brain_guard.c) */

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/base/text.h"
#include "src/node/storage/note_files.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory_internal.h"

static int write_note(struct vfs *fs, const char *dir, const char *name,
                      const char *text, struct errmsg *em)
{
    int rc = note_write_text(fs, PATH(dir, name), text, true);

    if (rc < 0) {
        return errmsg_set(em, rc, "write %s/%s", dir, name);
    }
    return vfs_sync_names(fs, dir, em);
}

/* --- the file `seat` --- */

int seat_note_write(struct vfs *fs, const char *snap_dir, struct seat_note note,
                    struct errmsg *em)
{
    AUTO_BUF b = {};

    buf_printf(&b, "%s %016" PRIx64 " %016" PRIx64, note.url,
               get_be(note.cluster->id, 8), get_be(note.cluster->id + 8, 8));
    for (size_t i = 0; i < note.n_members; i++) {
        buf_printf(&b, " %" PRIu64 "=%s", note.members[i].id,
                   note.members[i].url);
    }
    buf_printf(&b, "\n%08" PRIx32 "\n", crc32c(0, b.data, b.len));
    return write_note(fs, snap_dir, "seat", buf_cstr(&b), em);
}

/* The file has one line of content, followed by a line with its checksum.
 * Return the content, or an empty slice if the checksum is wrong. */
static struct bytes checked_line(struct bytes note)
{
    struct bytes line = text_cut(&note, '\n');
    uint64_t crc;

    if (!text_get_hex(text_cut(&note, '\n'), &crc) ||
        crc != crc32c(0, line.data, line.len)) {
        return (struct bytes){};
    }
    return line;
}

static void take_cluster_id(struct seat_dir *d, struct bytes *line)
{
    for (size_t at = 0; at < CLUSTER_ID_SIZE; at += 8) {
        uint64_t half;

        if (!text_get_hex(text_cut(line, ' '), &half)) {
            return;
        }
        put_be(d->cluster.id + at, half, 8);
    }
}

static void take_members(struct seat_dir *d, struct bytes *line)
{
    /* This is an upper bound, because every member but the last takes at least
     * two bytes: a digit and "=". */
    size_t n_most = line->len / 2 + 1;
    uint64_t id;

    ASSERT(d->members == nullptr);
    d->members = xcalloc(n_most, sizeof(*d->members));
    while (text_get_u64(text_cut(line, '='), UINT64_MAX, &id)) {
        struct bytes url = text_cut(line, ' ');

        ASSERT(d->n_members < n_most);
        d->members[d->n_members++] = (struct raftnode_peer){
            id, xasprintf("%.*s", (int)url.len, (const char *)url.data)};
    }
}

int seat_note_read(struct seat_dir *d, struct errmsg *em)
{
    uint8_t *data = nullptr;
    size_t len = 0;
    int rc = vfs_read_file(d->cfg.fs, PATH(d->snap_dir, "seat"), MiB, &data,
                           &len, em);

    if (rc == -ENOENT) {
        return 0;
    }
    if (rc < 0) {
        return rc;
    }
    struct bytes line = checked_line((struct bytes){data, len});

    if (line.len > 0) {
        struct bytes url = text_cut(&line, ' ');

        memcpy(d->url, url.data, min_size(url.len, sizeof(d->url) - 1));
        take_cluster_id(d, &line);
        take_members(d, &line);
    }
    xfree(data);
    return 0;
}

int seat_dir_set_url(struct seat_dir *d, const char *url, struct errmsg *em)
{
    struct seat_note note = {.url = url, .cluster = &d->cluster};

    ASSERT(d->id != 0);
    int rc = seat_note_write(d->cfg.fs, d->snap_dir, note, em);

    if (rc < 0) {
        return rc;
    }
    return seat_dir_inspect(d, em);
}

/* --- bad sectors --- */

static bool is_writable(struct vfs *fs, const char *dir)
{
    return note_write(fs, dir, "seat.tmp", 1, nullptr) == 0 &&
           note_write(fs, dir, "seat.tmp", 0, nullptr) == 0;
}

bool seat_dir_may_have_bad_sector(const struct seat_dir *d, int rc)
{
    return rc == -EIO && d->id != 0 &&
           is_writable(d->cfg.fs, d->cfg.data_dir) &&
           is_writable(d->cfg.fs, d->cfg.wal_dir);
}

static int read_notes_once(struct seat_dir *d, bool *is_recovering,
                           struct errmsg *em)
{
    uint64_t value = 0;
    int rc = note_read(d->cfg.fs, d->snap_dir, NOTE_RECOVERING, &value, em);

    if (rc < 0) {
        return rc;
    }
    *is_recovering = value != 0;
    return seat_note_read(d, em);
}

int seat_dir_read_notes(struct seat_dir *d, bool *is_recovering,
                        struct errmsg *em)
{
    struct errmsg why;

    *is_recovering = false;
    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        int rc = read_notes_once(d, is_recovering, &why);
        bool is_known_damage = rc == -EIO && d->unreadable_rc < 0;

        if (rc == 0 || is_known_damage) {
            return 0;
        }
        if (!seat_dir_may_have_bad_sector(d, rc)) {
            return errmsg_text(em, rc, "%s", why.text);
        }
    }
    d->unreadable = why;
    d->unreadable_rc = -EIO;
    return 0;
}

int seat_dir_set_unreadable(struct seat_dir *d, int rc, const char *why,
                            struct errmsg *em)
{
    ASSERT(rc <= 0);
    d->unreadable_rc = errmsg_text(&d->unreadable, rc, "%s", why);
    return seat_dir_inspect(d, em);
}

/* --- the file `unusable` --- */

int seat_dir_mark_set_back(struct seat_dir *d, const char *why,
                           struct errmsg *em)
{
    int rc = write_note(d->cfg.fs, d->snap_dir, NOTE_UNUSABLE, why, em);

    /* If the directory is gone, there is nothing left to mark. */
    if (rc < 0 && rc != -ENOENT) {
        return rc;
    }
    return seat_dir_inspect(d, em);
}

int seat_dir_unmark_set_back(const struct seat_dir *d, struct errmsg *em)
{
    if (!d->is_set_back) {
        return 0;
    }
    return note_write(d->cfg.fs, d->snap_dir, NOTE_UNUSABLE, 0, em);
}

/* --- the file `histories` --- */

int seat_dir_write_histories(struct seat_dir *d, struct bytes content,
                             struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    struct path draft = path_of(d->snap_dir, "histories.new");
    struct vfs_file *file = nullptr;
    int rc =
        vfs_open(fs, draft.text, VFS_WRITE | VFS_CREATE | VFS_TRUNC, &file);

    if (rc == 0) {
        rc = vfs_pwrite(file, content.data, content.len, 0);
    }
    if (rc == 0) {
        rc = vfs_datasync(file);
    }
    (void)vfs_close(file);
    if (rc == 0) {
        rc = vfs_rename(fs, draft.text, PATH(d->snap_dir, "histories"));
    }
    if (rc < 0) {
        return errmsg_set(em, rc, "write %s", draft.text);
    }
    return vfs_sync_names(fs, d->snap_dir, em);
}

int seat_dir_read_histories(const struct seat_dir *d, struct buf *out,
                            struct errmsg *em)
{
    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        uint8_t *data = nullptr;
        size_t len = 0;
        int rc = vfs_read_file(d->cfg.fs, PATH(d->snap_dir, "histories"),
                               16 * MiB, &data, &len, em);

        if (rc == 0) {
            buf_append(out, data, len);
            xfree(data);
        }
        if (!seat_dir_may_have_bad_sector(d, rc)) {
            return rc == -ENOENT ? 0 : rc;
        }
    }
    return ERR_DAMAGED;
}
