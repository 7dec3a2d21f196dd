/* Loads a backup (see backup_state.h) by unwrapping it layer by layer. We first
 * fetch it from the pipe or bucket, then decrypt it, and then decompress it.
 *
 * Each step must give us a file that we can read at any offset. We decrypt on
 * demand, so that this step writes no plaintext to disk. The other steps need a
 * temporary copy. */

#include "src/backup/backup_state.h"

#include <errno.h>
#include <uv.h>

#include "src/backup/backup_format.h"
#include "src/backup/etcd_database.h"
#include "src/backup/gzip.h"
#include "src/backup/packed_formats.h"
#include "src/backup/temp_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/progress_meter.h"
#include "src/objstore/age.h"
#include "src/objstore/objstore.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/os/vfs.h"

#define COPY_BYTES (64 * KiB)

/* One open file for each layer. A layer that the backup does not have is
 * NULL. */
struct layers {
    struct vfs_file *stored;
    struct vfs_file *decrypted;
    struct vfs_file *unpacked;
    struct vfs_file *top; /* the innermost layer that we have opened */
};

/* --- files, pipes and buckets --- */

/* Create an anonymous temporary file in `scratch_dir`. If that directory does
 * not exist yet, use the nearest parent that does. */
static int open_scratch(const char *scratch_dir, struct vfs_file **out,
                        struct errmsg *em)
{
    AUTO_FREE char *dir = xstrdup(scratch_dir);
    AUTO_FREE char *part = nullptr;

    while (!vfs_exists(vfs_posix(), dir)) {
        char *parent = vfs_parent(dir);

        xfree(dir);
        dir = parent;
    }
    int rc = temp_file_open(dir, &part, out, em);

    if (rc == 0) {
        (void)vfs_unlink(vfs_posix(), part);
    }
    return rc;
}

static int copy(FILE *in, struct vfs_file *file, const struct meter *meter,
                struct errmsg *em)
{
    AUTO_FREE uint8_t *bytes = xmalloc(COPY_BYTES);
    uint64_t at = 0;
    size_t n;
    int rc = 0;

    while (rc == 0 && (n = fread(bytes, 1, COPY_BYTES, in)) > 0) {
        rc = vfs_pwrite(file, bytes, n, at);
        at += n;
        meter_bytes(meter, "copying the backup", at, 0);
    }
    if (rc == 0 && ferror(in)) {
        rc = -errno;
    }
    return rc < 0 ? errmsg_set(em, rc, "copy the backup") : 0;
}

/* Copy a pipe to a temporary file, because we need its size, and seek in it. */
static int open_pipe(const struct backup_query *q, struct vfs_file **out,
                     struct errmsg *em)
{
    const char *path = q->from;
    bool is_file = strcmp(path, "-") != 0;
    FILE *in = is_file ? fopen(path, "rb") : stdin;
    int rc;

    if (in == nullptr) {
        return errmsg_set(em, -errno, "open %s", path);
    }
    rc = open_scratch(q->scratch_dir, out, em);
    if (rc == 0) {
        rc = copy(in, *out, q->meter, em);
        if (rc < 0) {
            (void)vfs_close(*out);
        }
    }
    if (is_file) {
        (void)fclose(in);
    }
    return rc;
}

/* Download an S3 object to a temporary file, so that we fetch it only once. */
static int download(const struct backup_query *q, struct vfs_file **out,
                    struct errmsg *em)
{
    struct vfs_file *object = nullptr;
    struct objstore *d = nullptr;
    const char *name;
    int rc = objstore_open_parent(q->from, &d, &name, em);

    rc = rc < 0 ? rc : objstore_read(d, name, &object, em);
    rc = rc < 0 ? rc : open_scratch(q->scratch_dir, out, em);
    if (rc == 0 && (rc = temp_file_copy(object, *out, q->meter)) < 0) {
        (void)vfs_close(*out);
        errmsg_prefix(em, objstore_read_failed(d, name, rc, em),
                      "copy the backup to %s", q->scratch_dir);
    }
    (void)vfs_close(object);
    objstore_close(d);
    return rc;
}

static int open_backup(const struct backup_query *q, struct vfs_file **out,
                       struct errmsg *em)
{
    const char *path = q->from;
    enum vfs_kind kind = VFS_FILE;
    int rc;

    if (strcmp(path, "-") == 0) {
        return uv_guess_handle(0) == UV_TTY
                   ? errmsg_text(em, ERR_INVALID,
                                 "stdin is a terminal: read the backup from a "
                                 "pipe or a file")
                   : open_pipe(q, out, em);
    }
    if (objstore_is_url(path)) {
        return download(q, out, em);
    }
    rc = vfs_stat(vfs_posix(), path, &kind);
    if (rc == 0 && kind == VFS_OTHER) {
        return open_pipe(q, out, em);
    }
    rc = vfs_open(vfs_posix(), path, VFS_READ, out);
    return rc < 0 ? errmsg_set(em, rc, "open %s", path) : 0;
}

/* --- age and gzip --- */

/* Decompress all gzip streams in `from` into `to`. Like gunzip, we ignore
 * garbage after a stream. If data is lost that way, we notice it later, when we
 * verify the backup. */
static int copy_unpacked(struct vfs_file *from, struct vfs_file *to,
                         const struct meter *meter)
{
    AUTO_FREE uint8_t *bytes = xmalloc(COPY_BYTES);
    AUTO(gzip_reader_release) struct gzip_reader gzip = {};
    int64_t n = 1;
    bool is_between = false;
    int rc = 0;

    gzip_reader_init(&gzip, from);
    for (uint64_t at = 0; rc == 0; at += n > 0 ? (uint64_t)n : 0) {
        is_between = n == 0;
        n = gzip_read(&gzip, bytes, COPY_BYTES);
        rc = n <= 0 ? (int)n : vfs_pwrite(to, bytes, (size_t)n, at);
        meter_bytes(meter, "unpacking the backup", at, 0);
    }
    return rc == ERR_EOF || (rc == ERR_DAMAGED && is_between) ? 0 : rc;
}

static int maybe_unpack(const struct backup_query *q, struct layers *l,
                        struct errmsg *em)
{
    char head[sizeof(GZIP_MAGIC)] = "";

    if (vfs_pread(l->top, head, sizeof(head) - 1, 0) < 0 ||
        strcmp(head, GZIP_MAGIC) != 0) {
        return 0;
    }
    int rc = open_scratch(q->scratch_dir, &l->unpacked, em);

    if (rc < 0) {
        return rc;
    }
    rc = copy_unpacked(l->top, l->unpacked, q->meter);
    l->top = l->unpacked;
    return rc < 0 ? errmsg_set(em, rc, "unpack %s", q->from) : 0;
}

static int maybe_decrypt(const struct backup_query *q, struct layers *l,
                         struct errmsg *em)
{
    int rc = age_probe(l->top);

    if (rc <= 0) {
        return rc < 0 ? errmsg_set(em, rc, "read %s", q->from) : 0;
    }
    rc = age_open(l->top, q->from, q->keys, &l->decrypted, em);
    if (rc < 0) {
        return rc;
    }
    l->top = l->decrypted;

    /* Decrypt the last chunk, which proves that the file was not truncated. If
     * the backup is a database without a checksum, nothing else would read that
     * far. */
    uint64_t size = (uint64_t)vfs_size(l->top);
    uint8_t last;
    int64_t n = size == 0 ? 0 : vfs_pread(l->top, &last, 1, size - 1);

    return n < 0 ? errmsg_set(em, (int)n, "decrypt %s", q->from) : 0;
}

/* --- loading --- */

static int load_database(const struct backup_query *q, struct backup_state *s,
                         struct errmsg *em)
{
    struct etcd_database db = {.skips_users = q->skips_users};
    int rc = backup_file_load_database(&s->file, s->store, &db, em);

    /* etcd 3.4 does not store the term, so it can be 0 here. */
    s->origin.index = max_u64(db.index, 1);
    s->origin.term = max_u64(db.term, 1);
    s->needs_auth = db.needs_auth && !q->skips_users;
    s->n_users = db.n_users;
    s->n_roles = db.n_roles;
    return rc;
}

static int load(struct vfs_file *file, const struct backup_query *q,
                struct backup_state *s, struct errmsg *em)
{
    int rc = backup_file_open(file, q->from, &s->file, em);

    if (rc < 0) {
        return rc;
    }
    s->file.meter = q->meter;
    s->file.skips_history = !q->needs_history;
    s->file.client_urls = &s->client_urls;
    s->store = kvstore_new(0);
    rc = s->file.is_database ? load_database(q, s, em)
                             : backup_file_load(&s->file, s->store, &s->origin,
                                                &s->lineage, em);
    s->file.file = nullptr; /* backup_state_read closes it */
    return rc;
}

int backup_state_read(const struct backup_query *q, struct backup_state *out,
                      struct errmsg *em)
{
    struct layers l = {};

    *out = (struct backup_state){};
    int rc = open_backup(q, &l.stored, em);

    if (rc < 0) {
        return rc;
    }
    ASSERT(l.stored != nullptr);
    l.top = l.stored;
    rc = maybe_decrypt(q, &l, em);
    rc = rc < 0 ? rc : maybe_unpack(q, &l, em);
    rc = rc < 0 ? rc : load(l.top, q, out, em);
    out->is_encrypted = l.decrypted != nullptr;
    (void)vfs_close(l.unpacked);
    (void)vfs_close(l.decrypted);
    (void)vfs_close(l.stored);
    return rc;
}

void backup_state_release(struct backup_state *s)
{
    lineage_release(&s->lineage);
    buf_release(&s->client_urls);
    kvstore_free(s->store);
    s->store = nullptr;
}

bool backup_state_recognizes(const char *path)
{
    uint8_t head[BACKUP_BLOCK] = {};
    struct vfs_file *file;
    enum vfs_kind kind;
    uint64_t len;

    if (vfs_stat(vfs_posix(), path, &kind) < 0 || kind != VFS_FILE ||
        vfs_open(vfs_posix(), path, VFS_READ, &file) < 0) {
        return false;
    }
    /* Skip files of size 0. They may be in /proc, where a read can block. */
    bool is_known =
        vfs_size(file) > 0 && vfs_pread(file, head, sizeof(head), 0) > 0 &&
        (backup_read_head(head, &len) || etcd_database_begins(head) ||
         packer_of((struct bytes){head, sizeof(head)}) != nullptr ||
         age_probe(file) == 1);

    (void)vfs_close(file);
    return is_known;
}
