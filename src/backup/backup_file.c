/* Reads backup files (see backup_file.h). The first block tells us whether a
 * file is in our format or in etcd's.
 *
 * A backup may be encrypted or compressed, so each pass over it is expensive.
 * We therefore read our own format only once, from front to back, and compute
 * the checksum on the way. Nothing that we have decoded reaches the caller
 * before the checksum is verified. The pages of a database are in no useful
 * order, so there the checksum needs a pass of its own. */

#include "src/backup/backup_file.h"

#include "proto/attributes.h"
#include "src/backup/trial_restore.h"
#include "src/backup/bolt_reader.h"
#include "src/backup/etcd_database.h"
#include "src/backup/packed_formats.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/progress_meter.h"
#include "src/kv/kvstore.h"
#include "src/kv/snapshot_read.h"
#include "src/os/vfs.h"

#define CHUNK_BYTES (256 * KiB)

/* The metadata of a snapshot is far smaller than this. */
#define METADATA_MAX (16 * MiB)

/* --- the format of a file --- */

/* Work out where the snapshot or database lies in the file. An etcd database
 * consists of whole blocks, so any bytes after the last block must be a
 * checksum. */
static int find_content(const uint8_t head[BACKUP_BLOCK], uint64_t size,
                        const char *path, struct backup_file *out,
                        struct errmsg *em)
{
    const char *packer = packer_of((struct bytes){head, BACKUP_BLOCK});
    bool is_complete;

    *out = (struct backup_file){};
    if (backup_read_head(head, &out->len)) {
        out->off = BACKUP_BLOCK;
        out->second = backup_read_time(head);
        out->has_name = backup_read_name(head, out->name);
        is_complete = out->len <= size && backup_size(out->len) == size;
    } else if (etcd_database_begins(head)) {
        out->is_database = true;
        out->is_unhashed = size % BACKUP_BLOCK == 0;
        out->len = size - (out->is_unhashed ? 0 : BACKUP_HASH);
        is_complete = out->len % BACKUP_BLOCK == 0;
    } else if (packer != nullptr) {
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

int backup_file_open(struct vfs_file *file, const char *path,
                     struct backup_file *out, struct errmsg *em)
{
    uint8_t head[BACKUP_BLOCK] = {};
    int64_t size = vfs_size(file);
    int64_t n = size < 0 ? size : vfs_pread(file, head, sizeof(head), 0);

    if (n < 0) {
        return errmsg_set(em, (int)n, "read %s", path);
    }
    int rc = find_content(head, (uint64_t)size, path, out, em);

    out->file = file;
    out->path = path;
    if (rc == 0 && out->is_database) {
        out->second = etcd_database_time(file);
    }
    return rc;
}

/* --- one pass over a file --- */

struct pass {
    struct raft_file base;
    const struct backup_file *b;
    const char *what; /* name of the activity, for b->meter */
    /* The checksum of the first `n_hashed` bytes, or NULL if this pass does not
     * compute one. */
    struct backup_hash *hash;
    uint64_t n_hashed;
    uint64_t data_at; /* the unread part of a snapshot's data */
    uint64_t data_end;
};

/* Read from the file. Bytes that continue the checksum are added to it. */
static int read_at(struct pass *p, uint8_t *out, size_t len, uint64_t off)
{
    int64_t n = vfs_pread(p->b->file, out, len, off);

    if (n != (int64_t)len) {
        return n < 0 ? (int)n : ERR_DAMAGED;
    }
    if (p->hash != nullptr && off <= p->n_hashed && p->n_hashed < off + len) {
        size_t n_known = (size_t)(p->n_hashed - off);

        backup_hash_add(p->hash, out + n_known, len - n_known);
        p->n_hashed = off + len;
    }
    meter_bytes(p->b->meter, p->what, off + len, p->b->off + p->b->len);
    return 0;
}

/* Add the bytes up to `end` that nobody has read yet to the checksum. */
static int hash_up_to(struct pass *p, uint64_t end)
{
    if (p->hash == nullptr || p->n_hashed >= end) {
        return 0;
    }
    AUTO_FREE uint8_t *chunk = xmalloc(CHUNK_BYTES);
    int rc = 0;

    while (rc == 0 && p->n_hashed < end) {
        size_t n = (size_t)min_u64(CHUNK_BYTES, end - p->n_hashed);

        rc = read_at(p, chunk, n, p->n_hashed);
    }
    return rc;
}

/* Implements raft_file_ops.read. */
static int read_in_pass(struct raft_file *f, uint8_t *out, size_t len,
                        uint64_t off, struct errmsg *em)
{
    struct pass *p = container_of(f, struct pass, base);
    int rc = hash_up_to(p, off);

    rc = rc < 0 ? rc : read_at(p, out, len, off);
    return rc < 0 ? errmsg_set(em, rc, "read the backup") : 0;
}

static struct pass begin_pass(const struct backup_file *b, const char *what)
{
    static const struct raft_file_ops ops = {.read = read_in_pass};

    return (struct pass){.base.ops = &ops, .b = b, .what = what};
}

/* Complete the checksum of the first `size` bytes, and end the pass. */
static int end_hash(struct pass *p, uint64_t size, uint8_t out[BACKUP_HASH])
{
    int rc = hash_up_to(p, size);

    backup_hash_end(p->hash, out);
    p->hash = nullptr;
    return rc;
}

/* Complete the checksum, and compare it with the one at the end of the file. */
static int verify_hash(struct pass *p, struct errmsg *em)
{
    const struct backup_file *b = p->b;
    uint64_t size = b->is_database ? b->len : backup_size(b->len) - BACKUP_HASH;
    uint8_t hash[BACKUP_HASH];
    uint8_t want[BACKUP_HASH];
    int rc = end_hash(p, size, hash);

    if (rc < 0) {
        return errmsg_set(em, rc, "read %s", b->path);
    }
    if (read_at(p, want, sizeof(want), size) < 0 ||
        memcmp(want, hash, sizeof(want)) != 0) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s is damaged: its checksum is wrong", b->path);
    }
    return 0;
}

int backup_file_append_hash(struct vfs_file *file, uint64_t size)
{
    const struct backup_file b = {.file = file, .len = size};
    struct pass p = begin_pass(&b, nullptr);
    uint8_t hash[BACKUP_HASH];

    p.hash = backup_hash_begin();
    int rc = end_hash(&p, size, hash);

    return rc < 0 ? rc : vfs_pwrite(file, hash, sizeof(hash), size);
}

/* --- the snapshot in one of our own backups --- */

/* Find the keys and values of the snapshot. They come first, unless there is a
 * preface (proto/raftpb.h), which we skip. */
static int find_data(struct pass *p, struct errmsg *em)
{
    uint64_t end = p->b->off + p->b->len;
    uint8_t front[RAFT_SNAPSHOT_FRONT_MAX + 1];
    uint64_t off;
    uint64_t len;

    p->data_end = p->b->off;
    do {
        uint64_t at = p->data_end;
        size_t n = (size_t)min_u64(sizeof(front), end - at);
        int rc = read_in_pass(&p->base, front, n, at, em);

        if (rc < 0) {
            return rc;
        }
        if (!raft_snapshot_find_data((struct bytes){front, n}, &off, &len) ||
            off >= n || len == 0 || len > end - at - off) {
            return errmsg_set(em, ERR_MALFORMED, "the data of the snapshot");
        }
        p->data_at = at + off;
        p->data_end = p->data_at + len;
    } while (front[off] == RAFT_PREFACE_MARK);
    return 0;
}

/* Implements kv_content_source, after find_data. */
static int64_t read_data(void *pass, uint8_t *out, size_t len,
                         struct errmsg *em)
{
    struct pass *p = pass;
    size_t n = (size_t)min_u64(len, p->data_end - p->data_at);
    int rc = read_in_pass(&p->base, out, n, p->data_at, em);

    p->data_at += n;
    alloc_progress(p->data_at, p->data_end);
    return rc < 0 ? rc : (int64_t)n;
}

static void list_clients(const struct raft_snapshot *snap, struct buf *out)
{
    struct bytes in = {snap->attributes, snap->attributes_len};
    struct member_attributes m;

    while (attributes_take(&in, &m)) {
        original_add_member(m.client_urls, out);
    }
}

/* Decode what follows the data. `lineage` may be NULL. */
static int read_metadata(struct pass *p, struct backup_origin *origin,
                         struct lineage *lineage, struct errmsg *em)
{
    uint64_t len = p->b->off + p->b->len - p->data_end;
    struct raft_snapshot *snap;

    if (len > METADATA_MAX) {
        return errmsg_set(em, ERR_MALFORMED, "the metadata of the snapshot");
    }
    uint8_t *bytes = xmalloc((size_t)len);
    int rc = read_in_pass(&p->base, bytes, (size_t)len, p->data_end, em);

    if (rc == 0) {
        rc = raft_snapshot_decode((struct bytes){bytes, (size_t)len}, &snap);
        rc = rc < 0 ? errmsg_set(em, rc, "the metadata of the snapshot") : 0;
    }
    xfree(bytes);
    if (rc < 0) {
        return rc;
    }
    origin->cluster = snap->identity;
    origin->index = snap->index;
    origin->term = snap->term;
    if (lineage != nullptr) {
        lineage_decode((struct bytes){snap->lineage, snap->lineage_len},
                       lineage);
    }
    if (p->b->client_urls != nullptr) {
        list_clients(snap, p->b->client_urls);
    }
    raft_snapshot_unref(snap);
    return 0;
}

int backup_file_load(const struct backup_file *b, struct kvstore *store,
                     struct backup_origin *origin, struct lineage *lineage,
                     struct errmsg *em)
{
    struct pass p = begin_pass(b, "reading the backup");
    struct kv_content *c = kv_content_new(store);

    ASSERT(!b->is_database);
    if (b->skips_history) {
        kv_content_skip_history(c);
    }
    p.hash = backup_hash_begin();
    int rc = find_data(&p, em);

    rc = rc < 0 ? rc : kv_content_read_from(c, read_data, &p, em);
    rc = rc < 0 ? rc : read_metadata(&p, origin, lineage, em);
    /* A wrong checksum explains any other error, so it replaces that. */
    int verified = verify_hash(&p, em);

    if (verified < 0 || rc < 0) {
        kv_content_free(c);
        return verified < 0 ? verified : errmsg_prefix(em, rc, "%s", b->path);
    }
    kvstore_adopt(store, c);
    origin->revision = kvstore_revision(store);
    return 0;
}

int backup_file_origin(struct vfs_file *file, const char *path,
                       struct backup_origin *out, struct errmsg *em)
{
    struct backup_file b;
    int rc = backup_file_open(file, path, &b, em);

    *out = (struct backup_origin){};
    if (rc < 0 || b.is_database) {
        return rc;
    }
    struct pass p = begin_pass(&b, nullptr);

    rc = find_data(&p, em);
    rc = rc < 0 ? rc : kv_content_revision(read_data, &p, &out->revision, em);
    rc = rc < 0 ? rc : read_metadata(&p, out, nullptr, em);
    return rc < 0 ? errmsg_prefix(em, rc, "%s", path) : 0;
}

/* --- an etcd database --- */

static int verify_database(const struct backup_file *b, struct errmsg *em)
{
    struct pass p = begin_pass(b, "checking the backup");

    if (b->is_unhashed) {
        return 0;
    }
    p.hash = backup_hash_begin();
    return verify_hash(&p, em);
}

int backup_file_load_database(const struct backup_file *b,
                              struct kvstore *store, struct etcd_database *db,
                              struct errmsg *em)
{
    struct pass p = begin_pass(b, "reading the backup");
    int rc = verify_database(b, em);

    if (rc < 0) {
        return rc;
    }
    rc = etcd_database_load(&p.base, b->len, store, db, em);
    return rc < 0 ? errmsg_prefix(em, rc, "%s", b->path) : 0;
}

/* --- checking a backup without loading it --- */

static int skip_entry(void *, struct bytes key, struct bytes value)
{
    (void)key;
    (void)value;
    return 0;
}

static int check_database(struct pass *p, struct errmsg *em)
{
    static const char *const buckets[] = {"key",  "lease",     "meta",
                                          "auth", "authRoles", "authUsers"};
    AUTO(bolt_reader_release) struct bolt_reader r = {};
    int rc = bolt_reader_open(&r, &p->base, p->b->len, em);

    for (size_t i = 0; i < ARRAY_LEN(buckets) && rc == 0; i++) {
        rc = bolt_reader_each(&r, buckets[i], skip_entry, nullptr);
        rc = rc == ERR_NOT_FOUND && i > 0 ? 0 : rc;
    }
    return rc == ERR_NOT_FOUND
               ? errmsg_text(em, ERR_DAMAGED, "the database has no keys")
               : rc;
}

static int check_snapshot(struct pass *p, struct errmsg *em)
{
    struct kvstore *store = kvstore_new(0);
    struct kv_content *c = kv_content_new(store);
    struct backup_origin origin;
    int rc = find_data(p, em);

    rc = rc < 0 ? rc : kv_content_check(c, read_data, p, em);
    kv_content_free(c);
    kvstore_free(store);
    return rc < 0 ? rc : read_metadata(p, &origin, nullptr, em);
}

int backup_file_check(const struct backup_file *b, struct errmsg *em)
{
    struct pass p = begin_pass(b, "checking the backup");
    int verified;
    int rc;

    if (b->is_database) {
        verified = verify_database(b, em);
        rc = verified < 0 ? verified : check_database(&p, em);
    } else {
        p.hash = backup_hash_begin();
        rc = check_snapshot(&p, em);
        verified = verify_hash(&p, em);
    }
    if (verified < 0) {
        return verified;
    }
    return rc < 0 ? errmsg_prefix(em, rc, "%s cannot be restored", b->path) : 0;
}
