/* Writing the files of an archive. See writer.h. */

#include "src/archive/writer.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/folder.h"
#include "src/archive/folder_info.h"
#include "src/archive/revision_sum.h"
#include "src/archive/times_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/os/vfs.h"

/* Number of uncompressed bytes after which a new gzip stream begins. Readers
 * hold a whole stream in memory. */
#define PART_BYTES MiB

/* Input sizes at which writer_append chooses GZIP_QUICK and GZIP_STORED. */
#define QUICK_BYTES  (5 * MiB / 4)
#define STORED_BYTES (2 * MiB)

/* Size at which a new file begins. writer_open reads the whole last file. */
#define FILE_BYTES (64 * MiB)

/* Maximum output of one writer_append call, which write_again can repeat. */
#define AGAIN_BYTES (16 * MiB)
#define CHUNK_BYTES (256 * KiB)

void writer_init(struct writer *w, struct vfs *fs, const char *dir)
{
    *w = (struct writer){.fs = fs, .dir = xstrdup(dir)};
    buf_init(&w->notes, BUF_UNLIMITED);
}

static void writer_close_file(struct writer *w)
{
    (void)vfs_close(w->file);
    xfree(w->path);
    w->file = NULL;
    w->path = NULL;
}

void writer_release(struct writer *w)
{
    writer_close_file(w);
    buf_release(&w->notes);
    xfree(w->points);
    xfree(w->dir);
    w->points = NULL;
    w->dir = NULL;
}

/* --- opening the files of an archive --- */

/* The last file that can be read, and where its readable part ends. */
struct end {
    size_t file; /* index in folder.changes; changes.n if none */
    uint64_t at;
    bool is_damaged; /* the rest of the file is damaged, not only incomplete */
};

/* Remember the last change of each second. `sum` has the earlier changes of its
 * revision. */
static void add_point(struct writer *w, struct revision_sum *sum,
                      const struct line *l)
{
    struct writer_point *last =
        w->n_points == 0 ? NULL : &w->points[w->n_points - 1];

    if (!line_is_change(l)) {
        return;
    }
    revision_sum_add(sum, l->revision, l->kind == LINE_DELETION, &l->pair);
    if (l->is_followed) {
        return;
    }
    if (last == NULL || last->second != l->second) {
        w->points = xgrow(w->points, &w->points_cap, w->n_points + 1,
                          sizeof(*w->points));
        last = &w->points[w->n_points++];
    }
    *last = (struct writer_point){l->revision, l->second, l->latest,
                                  revision_sum_get(sum)};
}

/* Read the changes of the i-th file into w->points. */
static int read_points(struct writer *w, const struct folder *f, size_t i,
                       struct record_reader *lines)
{
    struct revision_sum sum = {0};
    struct line l;
    int rc;

    record_reader_open(lines, f, i);
    lines->end = i + 1;
    w->points_file = f->changes.items[i].revision;
    w->n_points = 0;
    while ((rc = record_reader_next(lines, &l)) > 0) {
        w->is_inside = l.is_followed;
        add_point(w, &sum, &l);
    }
    revision_sum_release(&sum);
    return rc;
}

/* Find the last readable change, and its position in the files. */
static int find_end(struct writer *w, const struct folder *f, struct end *out)
{
    int rc = 0;

    w->revision = 0;
    w->second = 0;
    out->file = f->changes.n;
    for (size_t i = f->changes.n; rc == 0 && w->revision == 0 && i-- > 0;) {
        struct record_reader lines;

        rc = read_points(w, f, i, &lines);
        w->revision = lines.revision;
        w->second = lines.second;
        *out = (struct end){w->revision == 0 ? f->changes.n : i, lines.whole,
                            lines.is_damaged};
        record_reader_close(&lines);
    }
    return rc;
}

/* Determine the size of the last base, and of the changes after it. */
static int measure(struct writer *w, const struct folder *f)
{
    const struct folder_file *base =
        f->bases.n == 0 ? NULL : &f->bases.items[f->bases.n - 1];
    int64_t size = base == NULL ? 0 : folder_file_size(w->fs, base->path);

    w->base_second = base == NULL ? 0 : base->second;
    w->base_bytes = size < 0 ? 0 : (uint64_t)size;
    w->changes_bytes = 0;
    w->lacks_base = base == NULL;
    for (size_t i = f->changes.n; base != NULL && size >= 0 && i-- > 0;) {
        if (f->changes.items[i].revision < base->revision) {
            break;
        }
        w->lacks_base |= f->changes.items[i].revision > base->revision &&
                         folder_first_line(f, i).kind == LINE_BEGIN;
        size = folder_file_size(w->fs, f->changes.items[i].path);
        w->changes_bytes += size < 0 ? 0 : (uint64_t)size;
    }
    return size < 0 ? (int)size : 0;
}

/* Write the end of the file again. After a failed sync, later syncs would not
 * write this data. */
static int write_again(struct writer *w)
{
    uint64_t at = w->at > AGAIN_BYTES ? w->at - AGAIN_BYTES : 0;
    uint8_t *p = xmalloc(CHUNK_BYTES);
    int rc = 0;

    while (rc == 0 && at < w->at) {
        size_t len = (size_t)min_u64(w->at - at, CHUNK_BYTES);
        int64_t n = vfs_pread(w->file, p, len, at);

        rc = n < 0              ? (int)n
             : n < (int64_t)len ? -EIO
                                : vfs_pwrite(w->file, p, len, at);
        at += len;
    }
    xfree(p);
    return rc < 0 ? rc : folder_sync_error(vfs_datasync(w->file));
}

/* Open a file to append at offset `at`. Removes the incomplete gzip stream
 * after `at`. */
static int continue_file(struct writer *w, const struct folder_file *file,
                         uint64_t at)
{
    int rc = vfs_open(w->fs, file->path, VFS_READ | VFS_WRITE, &w->file);

    if (rc < 0) {
        w->file = NULL;
        return rc;
    }
    w->path = xstrdup(file->path);
    w->first = file->revision;
    w->at = at;
    rc = vfs_truncate(w->file, at);
    return rc < 0 ? rc : write_again(w);
}

/* Return whether the i-th file of changes is empty, or ends within its first
 * gzip stream. */
static bool is_torn(const struct folder *f, size_t i)
{
    struct record_reader lines;
    struct line l;
    bool is;

    record_reader_open(&lines, f, i);
    lines.end = i + 1;
    is = record_reader_next(&lines, &l) == 0 && !lines.is_damaged;
    record_reader_close(&lines);
    return is;
}

/* Rename or delete the i-th file of changes, which is not readable. Otherwise,
 * readers would begin with this file, and find nothing. */
static int put_aside(struct writer *w, const struct folder *f, size_t i)
{
    const char *path = f->changes.items[i].path;
    char *broken = xasprintf("%s.broken", path);
    bool is_empty = is_torn(f, i);
    int rc =
        is_empty ? vfs_unlink(w->fs, path) : vfs_rename(w->fs, path, broken);

    if (rc == 0 && !is_empty) {
        w->lacks_base = true;
        (void)buf_printf(&w->notes, "%s is damaged, and is kept as %s\n", path,
                         broken);
    }
    xfree(broken);
    return rc < 0 ? rc : folder_sync_error(vfs_sync_dir(w->fs, w->dir));
}

/* Continue the last readable file, unless its end is damaged. Files without
 * readable changes are renamed, because new files may need their names. */
static int continue_last(struct writer *w, const struct folder *f,
                         const struct end *end)
{
    const struct folder_file *files = f->changes.items;
    int rc = 0;

    for (size_t i = end->file == f->changes.n ? 0 : end->file + 1;
         rc == 0 && i < f->changes.n; i++) {
        rc = put_aside(w, f, i);
    }
    if (rc < 0 || end->file == f->changes.n) {
        return rc;
    }
    if (!end->is_damaged) {
        return continue_file(w, &files[end->file], end->at);
    }
    if (w->revision > files[end->file].revision) {
        (void)buf_printf(&w->notes,
                         "%s is damaged after revision %" PRIu64
                         ": the following changes are written again\n",
                         files[end->file].path, w->revision);
        return 0;
    }
    return put_aside(w, f, end->file);
}

/* Create the folder DIR/CLUSTER/ID, and sync its parents. They may exist
 * without having been synced. */
static int make_dirs(struct writer *w, struct errmsg *em)
{
    char *path = xstrdup(w->dir);
    int rc = vfs_make_dirs(w->fs, path, em);

    for (int i = 0; rc == 0 && i < 3; i++) {
        char *parent = vfs_parent(path);

        rc = folder_sync_error(vfs_sync_names(w->fs, parent, em));
        xfree(path);
        path = parent;
    }
    xfree(path);
    return rc;
}

int writer_scan_earlier(struct writer *w, struct errmsg *em)
{
    struct record_reader lines;
    struct folder f;
    int rc = folder_open(w->fs, w->dir, &f);
    size_t i = f.changes.n;

    while (i > 0 && f.changes.items[i - 1].revision >= w->points_file) {
        i--;
    }
    if (rc == 0 && i > 0) {
        rc = read_points(w, &f, i - 1, &lines);
        record_reader_close(&lines);
        rc = rc < 0 ? rc : 1;
    }
    folder_release(&f);
    return rc < 0 ? errmsg_set(em, rc, "%s", w->dir) : rc;
}

int writer_scan(struct writer *w, struct errmsg *em)
{
    struct end end;
    struct folder f;
    bool is_inside;
    int rc = folder_open(w->fs, w->dir, &f);

    rc = rc < 0 ? rc : find_end(w, &f, &end);
    folder_release(&f);
    if (rc < 0) {
        return rc == -ENOENT ? 0 : errmsg_set(em, rc, "%s", w->dir);
    }
    is_inside = w->is_inside;
    rc = 1;
    while (rc > 0 && w->revision != 0 && w->n_points == 0) {
        rc = writer_scan_earlier(w, em);
    }
    w->is_inside = is_inside;
    return rc < 0 ? rc : 0;
}

int writer_open(struct writer *w, struct errmsg *em)
{
    struct end end = {0};
    struct folder f;
    int rc = 0;

    writer_close_file(w);
    if (!w->was_there) {
        rc = make_dirs(w, em);
        if (rc < 0) {
            return rc;
        }
    }
    rc = folder_open(w->fs, w->dir, &f);
    rc = rc < 0 ? rc : find_end(w, &f, &end);
    rc = rc < 0 ? rc : measure(w, &f);
    w->was_there |= rc == 0;
    rc = rc < 0 ? rc : continue_last(w, &f, &end);
    folder_release(&f);
    w->kept_revision = w->revision;
    w->kept_second = w->second;
    return rc < 0 ? errmsg_set(em, rc, "%s", w->dir) : 0;
}

/* --- checking the folder of an archive --- */

/* Check that the last file ends where this process left it. */
static int check_file(const struct writer *w, struct errmsg *em)
{
    int64_t size = w->file == NULL ? 0 : vfs_size(w->file);

    if (size < 0) {
        return errmsg_set(em, (int)size, "%s", w->path);
    }
    if (w->file != NULL && !vfs_is_at(w->file, w->path)) {
        return errmsg_set(em, -ENOENT, "%s", w->path);
    }
    return w->file != NULL && (uint64_t)size > w->at
               ? errmsg_text(em, ERR_CHANGED, "%s: written by another process",
                             w->path)
               : 0;
}

/* Check that no other process writes the folder. */
static int check_owner(struct writer *w, struct errmsg *em)
{
    int rc = folder_info_check_owner(w->fs, w->dir, w->owner, em);

    rc = rc < 0 ? rc : check_file(w, em);
    if (rc == 0) {
        w->kept_revision = w->revision;
        w->kept_second = w->second;
    }
    return rc;
}

int writer_check(struct writer *w, struct errmsg *em)
{
    struct folder f;
    uint64_t revision;
    size_t n;
    int rc = check_owner(w, em);

    if (rc < 0) {
        return rc;
    }
    rc = folder_open(w->fs, w->dir, &f);
    if (rc == 0) {
        revision = f.bases.n == 0 ? 0 : f.bases.items[f.bases.n - 1].revision;
        n = f.changes.n - folder_find(&f.changes, revision);
        w->lacks_base |= revision == 0 || revision < w->base_revision ||
                         (revision == w->base_revision && n < w->n_after);
        w->base_revision = revision;
        w->n_after = n;
    }
    folder_release(&f);
    return rc < 0 ? errmsg_set(em, rc, "%s", w->dir) : 0;
}

/* --- writing the files of an archive --- */

/* Sync the file. Returns -ENOENT if the file is no longer at its path, for
 * example because its disk was removed. The sync itself may succeed then. */
static int sync_file(struct writer *w)
{
    int rc = folder_sync_error(vfs_datasync(w->file));

    return rc < 0 || vfs_is_at(w->file, w->path) ? rc : -ENOENT;
}

/* Begin a new file of changes. Only a file without readable changes can have
 * the same name, so it is overwritten. */
static int begin_file(struct writer *w, uint64_t revision)
{
    int rc = w->file == NULL ? 0 : sync_file(w);

    if (rc < 0) {
        return rc;
    }
    writer_close_file(w);
    w->cuts = false;
    w->path = folder_changes_path(w->dir, revision);
    w->first = revision;
    w->at = 0;
    rc = vfs_open(w->fs, w->path, VFS_WRITE | VFS_CREATE | VFS_TRUNC, &w->file);
    if (rc < 0) {
        w->file = NULL;
        return rc;
    }
    vfs_share(w->fs, w->path, false);
    return folder_sync_error(vfs_sync_dir(w->fs, w->dir));
}

static size_t put_line(struct writer *w, struct gzip_writer *gzip,
                       const struct line *l, struct buf *text)
{
    buf_reset(text);
    line_print(text, l);
    (void)gzip_put(gzip, buf_bytes(text));
    w->is_inside = l->is_followed;
    /* Users and roles may be written again, after later revisions. */
    if (l->kind != LINE_USERS) {
        w->revision = l->is_followed ? w->revision : l->revision;
    }
    if (l->second != 0 && line_is_change(l)) {
        w->second = l->second; /* lower than before if a clock was wrong */
    } else if (l->kind != LINE_USERS) { /* older changes may follow users */
        w->second = l->second > w->second ? l->second : w->second;
    }
    return text->len;
}

/* Write a gzip stream with *l and the lines after it. Afterwards, *l is the
 * next line to write, or *more is false. */
static int put_part(struct writer *w, struct bytes *lines, struct line *l,
                    bool *more)
{
    struct gzip_writer gzip;
    struct buf text;
    size_t done = 0;
    int rc;

    buf_init(&text, BUF_UNLIMITED);
    gzip_begin(&gzip, w->file, w->at, w->effort);
    if (w->at == 0 && l->kind != LINE_BEGIN) {
        /* A file begins with the last archived revision. */
        struct line first = {
            .kind = LINE_MARK, .revision = w->revision, .second = w->second};

        done += put_line(w, &gzip, &first, &text);
    }
    do {
        done += put_line(w, &gzip, l, &text);
        *more = line_unpack(lines, l);
    } while (*more && done < PART_BYTES && l->kind != LINE_BEGIN);
    rc = gzip_end(&gzip);
    w->written_bytes += gzip.at - w->at;
    w->changes_bytes += gzip.at - w->at;
    w->at = gzip.at;
    buf_release(&text);
    return rc;
}

/* Return whether to begin a new file. Without new changes, it would overwrite
 * the current one. */
static bool may_cut(const struct writer *w)
{
    return (w->cuts || w->at >= FILE_BYTES) && !w->is_inside &&
           w->revision > w->first;
}

/* Choose faster compression if many lines are waiting. `written`, the output of
 * this writer_append call so far, must stay below AGAIN_BYTES. */
static enum gzip_effort effort_for(size_t len, uint64_t written)
{
    return len < QUICK_BYTES                                      ? GZIP_SMALL
           : len < STORED_BYTES || written >= AGAIN_BYTES * 3 / 4 ? GZIP_QUICK
                                                                  : GZIP_STORED;
}

static int append(struct writer *w, struct bytes lines)
{
    struct line l;
    size_t len = lines.len;
    uint64_t before = w->written_bytes;
    bool more = line_unpack(&lines, &l);
    int rc = 0;

    while (rc == 0 && more) {
        w->effort = effort_for(len, w->written_bytes - before);
        if (l.kind == LINE_BEGIN) {
            rc = begin_file(w, l.revision);
        } else if (w->file == NULL || may_cut(w)) {
            rc = begin_file(w, w->revision);
        }
        rc = rc < 0 ? rc : put_part(w, &lines, &l, &more);
    }
    return rc < 0 || w->file == NULL ? rc : sync_file(w);
}

int writer_append(struct writer *w, struct bytes lines, struct errmsg *em)
{
    int rc = check_owner(w, em);

    if (rc == 0 && w->times != NULL) {
        rc = times_file_write(w->fs, w->dir, w->times, em);
    }
    if (rc < 0) {
        return rc;
    }
    w->times = NULL;
    rc = append(w, lines);
    return rc < 0 ? errmsg_set(em, rc, "%s", w->path == NULL ? w->dir : w->path)
                  : 0;
}

/* --- deleting old files of an archive --- */

/* Delete a file. It is no error if the file is missing. */
static int delete_file(struct vfs *fs, const struct folder_file *file)
{
    int rc = vfs_unlink(fs, file->path);

    return rc == -ENOENT ? 0 : rc;
}

int writer_prune(struct vfs *fs, const char *dir, int64_t second,
                 struct errmsg *em)
{
    struct folder f;
    int rc = folder_open(fs, dir, &f);
    size_t first = f.bases.n;

    /* Find the last base from before `second`, or else the first one. */
    while (first > 0 && f.bases.items[--first].second >= second) {
    }
    for (size_t i = 0; rc == 0 && i < first; i++) {
        rc = delete_file(fs, &f.bases.items[i]);
    }
    for (size_t i = 0;
         rc == 0 && first < f.bases.n && i + 1 < f.changes.n &&
         f.changes.items[i + 1].revision <= f.bases.items[first].revision;
         i++) {
        rc = delete_file(fs, &f.changes.items[i]);
    }
    folder_release(&f);
    return rc < 0 ? errmsg_set(em, rc, "delete old files in %s", dir) : 0;
}
