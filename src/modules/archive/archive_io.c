/* Reads and writes a node's archive files (see archive_io.h).
 *
 * To join files, we concatenate their gzip streams without decompressing them.
 * If the cluster's folder has vanished, we do not create it again, because its
 * disk or network share may just be unmounted. */

#include "src/modules/archive/archive_io.h"

#include <errno.h>

#include "proto/raftpb.h"
#include "src/archive/file_lines.h"
#include "src/archive/retention.h"
#include "src/backup/backup_format.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/node/storage/note_files.h"
#include "src/archive/listing_outline.h"

#define NOTE_PLACE  "archive-place"  /* checksum of the path DIR/CLUSTER */
#define NOTE_PASSED "archive-passed" /* archive_io_notes.passed */

#define CHUNK_BYTES (256 * KiB)
#define LAST_FILES  16 /* how many files archive_io_take_stock verifies */

/* Searching for expired files keeps all names in memory. If a bucket has more
 * files than this, we first check that it allows deletions at all. */
#define MANY_FILES 16384

/* We start a new gzip member after this much text, because readers hold a whole
 * member in memory. */
#define MEMBER_BYTES MiB

/* When the feed is this full, we switch to faster compression (QUICK) or to
 * none (STORED), so that the archive can keep up with the cluster. */
#define QUICK_PERCENT  67
#define STORED_PERCENT 100

/* --- state files, and checking the archive's folder --- */

static uint64_t place_sum(const struct archive_io *s)
{
    const char *dir = s->objstore->location;

    return UINT64_C(1) << 32 |
           crc32c(crc32c(0, dir, strlen(dir)), s->cluster, strlen(s->cluster));
}

/* Release 0.5 recorded its archive folder in the file NOTE_PARENT. If that
 * folder is in our objstore, set s->was_there. */
static int read_old_place(struct archive_io *s, struct errmsg *em)
{
    char *path = vfs_join(s->data_dir, NOTE_PARENT);
    uint8_t *text;
    size_t len;
    int rc = vfs_read_file(s->data_fs, path, MiB, &text, &len, em);

    xfree(path);
    if (rc < 0) {
        return rc == -ENOENT ? 0 : rc;
    }
    path = xasprintf("\"%s/%s/", s->objstore->location, s->cluster);
    s->was_there = memmem(text, len, path, strlen(path)) != nullptr;
    xfree(path);
    xfree(text);
    return 0;
}

static int note_newest(void *ctx, const char *name, int64_t size,
                       struct errmsg *)
{
    int64_t *newest = ctx;
    struct archive_file f;

    (void)size;
    if (archive_file_parse(name, &f) && f.until > *newest) {
        *newest = f.until;
    }
    return 0;
}

/* Scan the names of all files, and set *out to the latest time in them, or
 * 0. */
static int scan_all(const struct archive_io *s, int64_t *out, struct errmsg *em)
{
    *out = 0;
    return objstore_scan(
        s->objstore, &(struct objstore_scan){"", note_newest, .ctx = out}, em);
}

static int64_t newest_time(const struct archive_io *s)
{
    int64_t newest;

    return scan_all(s, &newest, nullptr) == 0 ? newest : 0;
}

int archive_io_read_notes(struct archive_io *s, struct archive_io_notes *out,
                          struct errmsg *em)
{
    uint64_t place = 0;
    uint64_t passed = 0;
    int rc = read_old_place(s, em);

    rc = rc < 0 ? rc
                : note_read(s->data_fs, s->data_dir, NOTE_PLACE, &place, em);
    rc = rc < 0 ? rc
                : note_read(s->data_fs, s->data_dir, NOTE_PASSED, &passed, em);
    if (rc == 0) {
        s->was_there |= place == place_sum(s);
        out->passed = passed > 1 && passed < UINT32_MAX ? (int64_t)passed
                                                        : newest_time(s);
    }
    return rc;
}

/* Fail if the cluster's folder used to exist in the directory, but is now
 * missing. */
static int check_share(const struct archive_io *s, struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(s->objstore->location, s->cluster);
    enum vfs_kind kind;
    int rc = s->was_there ? vfs_stat(s->fs, path, &kind) : 0;
    AUTO_BUF word = {};

    text_put_shell_word(&word, path);
    if (rc == -ENOENT) {
        (void)errmsg_text(em, rc, "%s is missing, which this node has written",
                          path);
        (void)errmsg_add_advice(
            em, rc,
            ": mount its disk again, or if it will not return, run as "
            "the user of the node: mkdir -p %s",
            buf_cstr(&word));
    } else if (rc < 0) {
        (void)errmsg_set(em, rc, "%s", path);
    }
    return rc;
}

static int make_folder(struct archive_io *s, struct errmsg *em)
{
    int rc = check_share(s, em);

    rc = rc < 0 ? rc : objstore_make_folder(s->objstore, s->folder, em);
    if (rc == 0 && !s->was_there && !objstore_is_url(s->objstore->location)) {
        rc = note_write(s->data_fs, s->data_dir, NOTE_PLACE, place_sum(s), em);
        s->was_there = rc == 0;
    }
    return rc;
}

/* Fail if we have no key but another cluster in the archive is encrypted,
 * because our cluster may have been restored from it. It is not an error if we
 * may not list the other clusters, or if the directory does not exist yet. */
static int check_keys_of_others(const struct archive_io *s, struct errmsg *em)
{
    int64_t unused;
    int rc = scan_all(s, &unused, em);

    return rc == -EACCES || rc == -ENOENT ? 0 : rc;
}

int archive_io_list(struct archive_io *s, struct objstore_listing *out,
                    struct errmsg *em)
{
    struct outline_exempt own = {s->folder, s->first_checked};
    int rc = objstore_is_url(s->objstore->location)
                 ? outline_list(s->objstore, s->cluster, own, out, em)
                 : objstore_list(s->objstore, s->cluster, out, em);

    s->n_listed = rc > 0 ? (size_t)rc : out->n;
    if (rc >= 0 || (rc == -ENOENT && !objstore_is_url(s->objstore->location))) {
        rc = check_share(s, em);
    }
    if (rc == 0 && out->n == 0) {
        rc = check_keys_of_others(s, em);
    }
    if (rc < 0) {
        objstore_listing_release(out);
    }
    return rc;
}

static int add_folder(void *ctx, const char *name, int64_t size,
                      struct errmsg *)
{
    struct objstore_listing *l = ctx;

    if (text_ends_in(name, "/")) {
        objstore_listing_add(l, name, size);
        l->items[l->n - 1].name[strlen(name) - 1] = '\0';
    }
    return 0;
}

/* Append the subfolders of `folder` to `out`. This fails if one of them is
 * encrypted and we have no key. */
static int list_folders(const struct archive_io *s, const char *folder,
                        struct objstore_listing *out, struct errmsg *em)
{
    struct objstore_scan scan = {folder, add_folder, out, .is_shallow = true};

    return objstore_scan(s->objstore, &scan, em);
}

int archive_io_check_keys(const struct archive_io *s, struct errmsg *em)
{
    struct objstore_listing clusters = {};
    AUTO(objstore_listing_release) struct objstore_listing folders = {};
    int rc = list_folders(s, s->cluster, &folders, em);

    if (rc == 0 && folders.n == 0) { /* see check_keys_of_others */
        rc = list_folders(s, "", &clusters, em);
        rc = rc == -EACCES ? 0 : rc;
    }
    for (size_t i = 0; rc == 0 && i < clusters.n; i++) {
        rc = list_folders(s, clusters.items[i].name, &folders, em);
    }
    objstore_listing_release(&clusters);
    return rc;
}

int archive_io_sync(const struct archive_io *s,
                    const struct objstore_listing *l, struct errmsg *em)
{
    const char *last = "";
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < l->n; i++) {
        const char *name = l->items[i].name;

        if (l->items[i].size >= 0 &&
            strncmp(name, last, archive_folder_len(name) + 1) != 0) {
            char *path = vfs_join(s->objstore->location, name);

            rc = vfs_sync_result(vfs_sync_parent(s->fs, path, em));
            /* The folder may have expired since the listing. */
            rc = rc == -ENOENT ? 0 : rc;
            xfree(path);
            last = name;
        }
    }
    return rc;
}

void archive_io_take_stock(const struct archive_io *s, const char *folder,
                           struct objstore_listing *l, size_t end)
{
    /* We ignore errors, because leftover uploads do no harm. */
    int ignored = objstore_sweep(s->objstore, folder, nullptr);

    (void)ignored;
    for (size_t i = end - min_size(end, LAST_FILES); i < end; i++) {
        struct archive_file f;
        struct file_lines lines;
        struct line line;

        if (archive_file_parse(l->items[i].name, &f) && !f.is_base &&
            !f.is_old && l->items[i].size != ERR_ARCHIVE_KEY) {
            file_lines_open(&lines, s->objstore, &f);
            while (file_lines_next(&lines, &line)) {
            }
            l->items[i].size = lines.rc == ERR_EOF ? l->items[i].size : 0;
            file_lines_close(&lines);
        }
    }
}

/* --- files of changes --- */

void archive_io_compress(const struct archive_io *s, struct buf *body,
                         struct bytes lines)
{
    /* We normally compress less when we are behind, with two exceptions. For a
     * bucket, the bottleneck is the network. And a revision that spans several
     * calls stays in memory until it is complete, so it has to be small. */
    bool is_tight = objstore_is_url(s->objstore->location) || body->len > 0;
    enum gzip_effort effort =
        is_tight || s->backlog_percent < QUICK_PERCENT ? GZIP_SMALL
        : s->backlog_percent < STORED_PERCENT          ? GZIP_QUICK
                                                       : GZIP_STORED;
    AUTO_BUF text = {};
    struct line l;

    while (line_unpack(&lines, &l)) {
        /* Only changes to users need a stored checksum. Readers compute it for
         * the other lines. */
        l.sum = l.kind == LINE_USERS ? l.sum : 0;
        /* A mark is not written as a line. Its time goes into the file name. */
        if (l.kind != LINE_MARK) {
            line_print(&text, &l);
        }
        if (text.len >= MEMBER_BYTES || (lines.len == 0 && text.len > 0)) {
            gzip_append(body, buf_bytes(&text), effort);
            buf_reset(&text);
        }
    }
}

static struct objstore_upload *create(const struct archive_io *s,
                                      const struct own_file *file)
{
    AUTO_FREE char *name = archive_file_name(s->folder, &file->f);
    struct objstore_upload *u = objstore_create(s->objstore, name);

    return u;
}

/* Append `b` to a file of changes. If the write fails, objstore_finish reports
 * it later. */
static void append(struct objstore_upload *u, struct own_file *file,
                   struct bytes b)
{
    if (b.len > 0 && vfs_pwrite(&u->file, b.data, b.len, u->size) == 0) {
        file->crc = crc32c(file->crc, b.data, b.len);
        file->f.size = (int64_t)u->size;
    }
}

static struct objstore_upload *begin_changes(const struct archive_io *s,
                                             struct own_file *file,
                                             struct bytes head)
{
    struct objstore_upload *u = create(s, file);
    AUTO_BUF member = {};

    gzip_append(&member, head, GZIP_SMALL);
    append(u, file, buf_bytes(&member));
    file->head_len = member.len;
    file->crc = 0;
    return u;
}

int archive_io_put_changes(struct archive_io *s, struct own_file *file,
                           struct bytes head, struct bytes body,
                           struct errmsg *em)
{
    int rc = s->has_folder ? 0 : make_folder(s, em);

    if (rc == 0) {
        struct objstore_upload *u = begin_changes(s, file, head);

        append(u, file, body);
        rc = objstore_finish(u, em);
    }
    if (rc == -ENOENT) {
        (void)check_share(s, em); /* may set a more helpful message */
    }
    s->has_folder = rc == 0;
    return rc;
}

/* Read a file into `b`, and check that its size and checksum match what we
 * wrote. */
static int get_part(const struct archive_io *s, struct own_file *part,
                    struct buf *b, struct errmsg *em)
{
    AUTO_FREE char *name = archive_file_name(s->folder, &part->f);
    int rc = objstore_get(s->objstore, name, b, em);

    if (rc == ERR_TOO_LARGE || rc == ERR_DAMAGED || rc == ERR_ARCHIVE_KEY ||
        (rc == 0 && ((int64_t)b->len != part->f.size ||
                     crc32c(0, b->data + part->head_len,
                            b->len - part->head_len) != part->crc))) {
        AUTO_FREE char *stored = encryption_other_name(s->objstore, name);

        part->f.size = 0;
        rc =
            errmsg_set(em, ERR_DAMAGED, "%s/%s", s->objstore->location, stored);
    }
    return rc;
}

int archive_io_join(const struct archive_io *s, struct own_file *file,
                    struct bytes head, struct own_file *parts, size_t n,
                    struct errmsg *em)
{
    struct objstore_upload *u = begin_changes(s, file, head);
    int rc = 0;

    for (size_t i = 0; i < n && rc == 0 && u->rc == 0; i++) {
        size_t skip = parts[i].head_len;
        struct buf b;

        if (parts[i].f.size == (int64_t)skip) {
            continue; /* it has no lines */
        }
        buf_init(&b, 2 * (size_t)parts[i].f.size + MiB);
        rc = get_part(s, &parts[i], &b, em);
        if (rc == 0) {
            append(u, file, (struct bytes){b.data + skip, b.len - skip});
        }
        buf_release(&b);
    }
    if (rc < 0) {
        objstore_abandon(u);
        return rc;
    }
    return objstore_finish(u, em);
}

/* --- bases --- */

/* Write the snapshot to `gzip` in the format of a backup file. We return only
 * errors from reading the snapshot. Write errors are left in gzip->rc. */
static int put_backup(struct gzip_writer *gzip,
                      const struct raft_snapshot *snap, struct errmsg *em)
{
    struct backup_hash *hash = backup_hash_begin();
    AUTO_FREE uint8_t *chunk = xmalloc(CHUNK_BYTES);
    int rc = 0;

    backup_put_head(snap->whole_len, chunk);
    backup_hash_add(hash, chunk, BACKUP_BLOCK);
    (void)gzip_put(gzip, (struct bytes){chunk, BACKUP_BLOCK});
    for (uint64_t at = 0; rc == 0 && gzip->rc == 0 && at < snap->whole_len;
         at += CHUNK_BYTES) {
        size_t n = (size_t)min_u64(snap->whole_len - at, CHUNK_BYTES);
        size_t padded = (n + BACKUP_BLOCK - 1) / BACKUP_BLOCK * BACKUP_BLOCK;

        memset(chunk, 0, padded);
        rc = backup_read_snapshot(snap, chunk, n, at, em);
        backup_hash_add(hash, chunk, padded);
        (void)gzip_put(gzip, (struct bytes){chunk, padded});
    }
    backup_hash_end(hash, chunk);
    (void)gzip_put(gzip, (struct bytes){chunk, BACKUP_HASH});
    return rc;
}

int archive_io_put_base(const struct archive_io *s, struct own_file *file,
                        const struct raft_snapshot *snap, struct errmsg *em)
{
    struct objstore_upload *u = create(s, file);
    struct gzip_writer gzip;
    int rc;

    gzip_begin(&gzip, &u->file, 0, GZIP_SMALL);
    rc = put_backup(&gzip, snap, em);
    (void)gzip_end(&gzip);
    if (rc < 0) {
        objstore_abandon(u);
        return rc;
    }
    file->f.size = (int64_t)u->size;
    return objstore_finish(u, em);
}

/* --- deleting files --- */

/* Test whether the objstore allows deletions. We try it on `due`, a file that
 * we want to delete anyway. If `due` is NULL, we use a name that never exists.
 */
static int try_deletion(const struct archive_io *s, const struct own_file *due,
                        struct errmsg *em)
{
    AUTO_FREE char *name = due != nullptr
                               ? archive_file_name(s->folder, &due->f)
                               : vfs_join(s->folder, "deletion-test");

    return objstore_delete(s->objstore, name, em);
}

/* Search for expired files. `due` is passed on to try_deletion. */
static int find_expired(const struct archive_io *s,
                        const struct archive_io_expiry *x,
                        const struct own_file *due, struct expired_files *out,
                        struct errmsg *em)
{
    s->objstore->list_max =
        objstore_is_url(s->objstore->location) ? MANY_FILES : 0;
    int rc = archive_expired_files(s->objstore, x->folder, x->keep_s, x->now,
                                   out, em);

    s->objstore->list_max = 0;
    if (rc != ERR_TOO_LARGE) {
        return rc;
    }
    rc = try_deletion(s, due, em);
    return rc < 0 ? rc
                  : archive_expired_files(s->objstore, x->folder, x->keep_s,
                                          x->now, out, em);
}

static int delete_listed(const struct archive_io *s,
                         const struct objstore_listing *l,
                         struct archive_io_expiry *x, struct errmsg *em)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < l->n; i++) {
        rc = objstore_delete(s->objstore, l->items[i].name, em);
        x->n_deleted += rc == 0;
    }
    return rc;
}

int archive_io_delete(const struct archive_io *s, const struct own_file *files,
                      size_t n, struct archive_io_expiry *x, struct errmsg *em)
{
    AUTO(expired_files_release) struct expired_files expired = {};
    int rc = 0;
    /* If we cannot save the time, we still delete files and report the error
     * afterwards. The cause may be a full disk. */
    int noted = x->passed == 0
                    ? 0
                    : note_write(s->data_fs, s->data_dir, NOTE_PASSED,
                                 (uint64_t)x->passed, em);

    if (x->folder != nullptr) {
        rc = find_expired(s, x, n > 0 ? files : nullptr, &expired, em);
    }
    rc = rc < 0 ? rc : delete_listed(s, &expired.own, x, em);
    for (size_t i = 0; rc == 0 && i < n; i++) {
        AUTO_FREE char *name = archive_file_name(s->folder, &files[i].f);

        rc = objstore_delete(s->objstore, name, em);
    }
    if (rc == 0) {
        x->leftovers_rc =
            delete_listed(s, &expired.leftovers, x, &x->leftovers_em);
    }
    return rc < 0 ? rc : noted;
}
