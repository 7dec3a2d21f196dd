/* Bases in an archive. See base.h. */

#include "src/archive/base.h"

#include "proto/raftpb.h"
#include "src/archive/folder.h"
#include "src/archive/folder_info.h"
#include "src/backup/backup.h"
#include "src/backup/backup_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"

#define CHUNK_BYTES (256 * KiB)

/* Name of a base until it is complete. Only one is written at a time. */
#define PART_NAME "base.part"

/* --- writing a base to an archive --- */

struct writing {
    const char *part;
    struct gzip_writer gzip;
    struct backup_hash *hash;
    struct errmsg *em;
};

static int write_result(const struct writing *w, int rc)
{
    return rc < 0 ? errmsg_set(w->em, rc, "write %s", w->part) : 0;
}

static int put_piece(struct writing *w, const void *p, size_t len)
{
    backup_hash_add(w->hash, p, len);
    return write_result(w, gzip_put(&w->gzip, (struct bytes){p, len}));
}

static int put_snapshot(struct writing *w, const struct raft_snapshot *snap)
{
    uint8_t *chunk = xmalloc(CHUNK_BYTES);
    int rc = 0;

    for (uint64_t at = 0; rc == 0 && at < snap->whole_len;) {
        size_t n = (size_t)min_u64(snap->whole_len - at, CHUNK_BYTES);

        rc = snap->file->ops->read(snap->file, chunk, n, at, w->em);
        rc = rc < 0 ? rc : put_piece(w, chunk, n);
        at += n;
    }
    xfree(chunk);
    return rc;
}

/* Write the parts of a backup file, in their order. */
static int put_all(struct writing *w, const struct raft_snapshot *snap)
{
    static const uint8_t zeros[BACKUP_BLOCK];
    size_t rest = (size_t)(snap->whole_len % BACKUP_BLOCK);
    uint8_t block[BACKUP_BLOCK];
    uint8_t sum[BACKUP_HASH];
    int rc;

    w->hash = backup_hash_begin();
    backup_put_head(snap->whole_len, block);
    rc = put_piece(w, block, sizeof(block));
    rc = rc < 0 ? rc : put_snapshot(w, snap);
    if (rc == 0 && rest > 0) {
        rc = put_piece(w, zeros, BACKUP_BLOCK - rest);
    }
    backup_hash_end(w->hash, sum);
    return rc < 0 ? rc
                  : write_result(w, gzip_put(&w->gzip,
                                             (struct bytes){sum, sizeof(sum)}));
}

static int write_part(struct vfs *fs, const char *part,
                      const struct raft_snapshot *snap, uint64_t *size,
                      struct errmsg *em)
{
    struct writing w = {.part = part, .em = em};
    struct vfs_file *file;
    int rc = vfs_open(fs, part, VFS_WRITE | VFS_CREATE | VFS_TRUNC | VFS_BULK,
                      &file);

    if (rc < 0) {
        return errmsg_set(em, rc, "create %s", part);
    }
    vfs_share(fs, part, false);
    gzip_begin(&w.gzip, file, 0, GZIP_SMALL);
    rc = put_all(&w, snap);
    if (gzip_end(&w.gzip) < 0 && rc == 0) {
        rc = write_result(&w, w.gzip.rc);
    }
    *size = w.gzip.at;
    rc = rc < 0 ? rc : write_result(&w, folder_sync_error(vfs_datasync(file)));
    (void)vfs_close(file);
    return rc;
}

int base_write(struct vfs *fs, const char *dir, uint64_t owner,
               const struct raft_snapshot *snap, int64_t second, uint64_t *size,
               struct errmsg *em)
{
    struct raft_snapshot_reader reader = {.snap = snap};
    char *part = vfs_join(dir, PART_NAME);
    char *path = NULL;
    uint64_t revision;
    int rc = kv_content_revision(raft_snapshot_read, &reader, &revision, em);

    if (rc == 0) {
        path = folder_base_path(dir, revision, second);
        rc = write_part(fs, part, snap, size, em);
        rc = rc < 0 ? rc : folder_info_check_owner(fs, dir, owner, em);
    }
    if (rc == 0) {
        rc = vfs_rename(fs, part, path);
        rc = rc < 0 ? errmsg_set(em, rc, "rename %s", part)
                    : folder_sync_error(vfs_sync_names(fs, dir, em));
    }
    if (rc < 0) {
        (void)vfs_unlink(fs, part);
    }
    xfree(part);
    xfree(path);
    return rc;
}

/* --- reading a base from an archive --- */

/* Read the uncompressed size of the base from its header. */
static int find_size(struct vfs_file *file, uint64_t *size)
{
    uint8_t block[BACKUP_BLOCK] = {0};
    struct gzip_reader r;
    uint64_t len;
    int64_t n;

    gzip_reader_init(&r, file);
    n = gzip_read(&r, block, sizeof(block));
    gzip_reader_release(&r);
    if (n != (int64_t)sizeof(block) || !backup_read_head(block, &len)) {
        return n < 0 && n > -4096 ? (int)n : ERR_DAMAGED;
    }
    *size = backup_size(len);
    return 0;
}

static int load_backup(struct vfs_file *file, const char *path,
                       struct kvstore *store, struct errmsg *em)
{
    struct backup_file b;
    struct entry_id at;
    int rc = backup_file_check(file, path, &b, em);

    if (rc < 0) {
        return rc;
    }
    rc = backup_file_load(file, &b, store, &at, em);
    return rc < 0 ? errmsg_prefix(em, rc, "%s", path) : 0;
}

int base_load(struct vfs_file *file, const char *path, struct kvstore *store,
              struct errmsg *em)
{
    uint64_t size;
    int rc = find_size(file, &size);

    if (rc < 0) {
        return errmsg_set(em, rc, "%s", path);
    }
    struct vfs_file *view = gzip_view(file, size);

    rc = load_backup(view, path, store, em);
    (void)vfs_close(view);
    return rc;
}

int base_read(struct vfs *fs, const char *path, struct kvstore *store,
              struct errmsg *em)
{
    struct vfs_file *file;
    int rc = vfs_open(fs, path, VFS_READ, &file);

    if (rc < 0) {
        return errmsg_set(em, rc, "open %s", path);
    }
    rc = base_load(file, path, store, em);
    (void)vfs_close(file);
    return rc;
}
