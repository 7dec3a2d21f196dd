/* Reads backup files (see backup_file.h). The first block tells us whether a
 * file is in our format or in etcd's. We then read the snapshot or database
 * directly from the file, through a struct raft_file. */

#include "src/backup/backup_file.h"

#include "src/backup/backup.h"
#include "src/backup/bolt_reader.h"
#include "src/backup/etcd_database.h"
#include "src/backup/packer.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/meter.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"

#define CHUNK_BYTES MiB

static int compute_hash(struct vfs_file *file, uint64_t size,
                        const struct meter *meter, uint8_t out[BACKUP_HASH])
{
    uint8_t *chunk = xmalloc(CHUNK_BYTES);
    struct backup_hash *hash = backup_hash_begin();
    uint64_t off = 0;
    int64_t n = 1;

    while (off < size && n > 0) {
        n = vfs_pread(file, chunk, (size_t)min_u64(CHUNK_BYTES, size - off),
                      off);
        backup_hash_add(hash, chunk, n > 0 ? (size_t)n : 0);
        off += n > 0 ? (uint64_t)n : 0;
        meter_bytes(meter, "checking the backup", off, size);
    }
    backup_hash_end(hash, out);
    xfree(chunk);
    return n < 0 ? (int)n : 0;
}

/* Work out where the snapshot or database lies in the file. An etcd database
 * consists of whole blocks, so any bytes after the last block must be a
 * checksum. */
static int find_content(const uint8_t head[BACKUP_BLOCK], uint64_t size,
                        const char *path, struct backup_file *out,
                        struct errmsg *em)
{
    const char *packer = packer_of((struct bytes){head, BACKUP_BLOCK});
    bool is_complete;

    *out = (struct backup_file){0};
    if (backup_read_head(head, &out->len)) {
        out->off = BACKUP_BLOCK;
        out->second = backup_read_time(head);
        is_complete = out->len <= size && backup_size(out->len) == size;
    } else if (etcd_database_begins(head)) {
        out->is_database = true;
        out->is_unhashed = size % BACKUP_BLOCK == 0;
        out->len = size - (out->is_unhashed ? 0 : BACKUP_HASH);
        is_complete = out->len % BACKUP_BLOCK == 0;
    } else if (packer != NULL) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s is packed with %s: unpack it first", path,
                           packer);
    } else {
        return errmsg_text(
            em, ERR_DAMAGED,
            "%s is not a backup of raftexample or etcd: create one with "
            "raftexample backup, or etcdctl snapshot save",
            path);
    }
    return is_complete
               ? 0
               : errmsg_text(
                     em, ERR_DAMAGED,
                     "%s is incomplete: copy or create the backup again", path);
}

/* Check the first block and the length of a file, but not its checksum. */
static int check_head_and_length(struct vfs_file *file, const char *path,
                                 struct backup_file *out, struct errmsg *em)
{
    uint8_t head[BACKUP_BLOCK] = {0};
    int64_t size = vfs_size(file);
    int64_t n = size < 0 ? size : vfs_pread(file, head, sizeof(head), 0);

    if (n < 0) {
        return errmsg_set(em, (int)n, "read %s", path);
    }
    int rc = find_content(head, (uint64_t)size, path, out, em);

    if (rc == 0 && out->is_database) {
        out->second = etcd_database_time(file);
    }
    return rc;
}

int backup_file_check(struct vfs_file *file, const char *path,
                      const struct meter *meter, struct backup_file *out,
                      struct errmsg *em)
{
    uint8_t hash[BACKUP_HASH];
    uint8_t want[BACKUP_HASH];
    uint64_t hashed;
    int rc = check_head_and_length(file, path, out, em);

    out->meter = meter;
    if (rc < 0 || out->is_unhashed) {
        return rc;
    }
    hashed = (uint64_t)vfs_size(file) - BACKUP_HASH;
    rc = compute_hash(file, hashed, meter, hash);
    if (rc < 0) {
        return errmsg_set(em, rc, "read %s", path);
    }
    return vfs_pread(file, want, sizeof(want), hashed) == sizeof(want) &&
                   memcmp(want, hash, sizeof(want)) == 0
               ? 0
               : errmsg_text(em, ERR_DAMAGED,
                             "%s is damaged: its checksum is wrong", path);
}

int backup_file_append_hash(struct vfs_file *file, uint64_t size)
{
    uint8_t hash[BACKUP_HASH];
    int rc = compute_hash(file, size, NULL, hash);

    return rc < 0 ? rc : vfs_pwrite(file, hash, sizeof(hash), size);
}

/* --- reading the snapshot or database in a backup file --- */

struct content_file {
    struct raft_file base;
    struct vfs_file *file; /* borrowed */
    uint64_t end;          /* end of the snapshot or database in the file */
    const struct meter *meter;
};

static int read_file(struct raft_file *f, uint8_t *p, size_t len, uint64_t off,
                     struct errmsg *em)
{
    struct content_file *s = (struct content_file *)f;
    int64_t n = vfs_pread(s->file, p, len, off);

    meter_bytes(s->meter, "reading the backup", off, s->end);
    if (n >= 0 && (size_t)n < len) {
        n = ERR_DAMAGED;
    }
    return n < 0 ? errmsg_set(em, (int)n, "read the backup") : 0;
}

static void close_file(struct raft_file *f)
{
    xfree(f);
}

struct raft_file *backup_file_content(struct vfs_file *file,
                                      const struct backup_file *b)
{
    static const struct raft_file_ops ops = {.read = read_file,
                                             .close = close_file};
    struct content_file *s = xcalloc(1, sizeof(*s));

    s->base.ops = &ops;
    s->file = file;
    s->end = b->off + b->len;
    s->meter = b->meter;
    return &s->base;
}

/* Decode the snapshot in one of our own backups. The keys and values stay in
 * `file` until the caller reads them. */
static int open_snapshot(struct vfs_file *file, const struct backup_file *b,
                         struct raft_snapshot **out, struct errmsg *em)
{
    struct raft_file *content = backup_file_content(file, b);
    int rc = raft_snapshot_decode_file(&content, b->off, b->len, out, em);

    /* If the snapshot has taken over the file, `content` is now NULL. */
    if (content != NULL) {
        close_file(content);
    }
    return rc;
}

int backup_file_load(struct vfs_file *file, const struct backup_file *b,
                     struct kvstore *store, struct backup_origin *out,
                     struct errmsg *em)
{
    struct raft_snapshot *snap = NULL;
    int rc = open_snapshot(file, b, &snap, em);

    if (rc == 0) {
        rc = kvstore_restore_from(store, raft_snapshot_read,
                                  &(struct raft_snapshot_reader){.snap = snap},
                                  em);
        *out = (struct backup_origin){snap->identity, kvstore_revision(store),
                                      snap->index, snap->term};
    }
    raft_snapshot_unref(snap);
    return rc;
}

int backup_file_lineage(struct vfs_file *file, const struct backup_file *b,
                        struct lineage *out, struct errmsg *em)
{
    struct raft_snapshot *snap = NULL;
    int rc = open_snapshot(file, b, &snap, em);

    if (rc == 0) {
        lineage_decode((struct bytes){snap->lineage, snap->lineage_len}, out);
    }
    raft_snapshot_unref(snap);
    return rc;
}

/* --- reading a backup without restoring it --- */

static int skip_entry(void *arg, struct bytes key, struct bytes value)
{
    (void)arg;
    (void)key;
    (void)value;
    return 0;
}

static int read_database(struct vfs_file *file, const struct backup_file *b,
                         struct errmsg *em)
{
    static const char *const buckets[] = {"key",  "lease",     "meta",
                                          "auth", "authRoles", "authUsers"};
    struct raft_file *content = backup_file_content(file, b);
    struct bolt_reader r;
    int rc = bolt_reader_open(&r, content, b->len, em);

    for (size_t i = 0; i < ARRAY_LEN(buckets) && rc == 0; i++) {
        rc = bolt_reader_each(&r, buckets[i], skip_entry, NULL);
        rc = rc == ERR_NOT_FOUND && i > 0 ? 0 : rc;
    }
    bolt_reader_release(&r);
    close_file(content);
    return rc == ERR_NOT_FOUND
               ? errmsg_text(em, ERR_DAMAGED, "the database has no keys")
               : rc;
}

static int read_snapshot(struct vfs_file *file, const struct backup_file *b,
                         struct errmsg *em)
{
    struct raft_snapshot *snap = NULL;
    struct kvstore *store = kvstore_new(0);
    struct kv_content *c = kv_content_new(store);
    int rc = open_snapshot(file, b, &snap, em);

    if (rc == 0) {
        rc = kv_content_check(c, raft_snapshot_read,
                              &(struct raft_snapshot_reader){.snap = snap}, em);
    }
    kv_content_free(c);
    kvstore_free(store);
    raft_snapshot_unref(snap);
    return rc;
}

int backup_file_read(struct vfs_file *file, const char *path,
                     const struct backup_file *b, struct errmsg *em)
{
    int rc = b->is_database ? read_database(file, b, em)
                            : read_snapshot(file, b, em);

    return rc < 0 ? errmsg_prefix(em, rc, "%s cannot be restored", path) : 0;
}

/* --- the origin of a backup --- */

int backup_file_origin(struct vfs_file *file, const char *path,
                       struct backup_origin *out, struct errmsg *em)
{
    struct raft_snapshot *snap = NULL;
    struct backup_file b;
    int rc = check_head_and_length(file, path, &b, em);

    *out = (struct backup_origin){0};
    if (rc < 0 || b.is_database) {
        return rc;
    }
    rc = open_snapshot(file, &b, &snap, em);
    if (rc == 0) {
        out->cluster = snap->identity;
        out->index = snap->index;
        out->term = snap->term;
        rc = kv_content_revision(raft_snapshot_read,
                                 &(struct raft_snapshot_reader){.snap = snap},
                                 &out->revision, em);
    }
    raft_snapshot_unref(snap);
    return rc < 0 ? errmsg_prefix(em, rc, "%s", path) : 0;
}
