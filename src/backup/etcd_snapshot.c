/* Writes an etcd snapshot under a temporary name, and then renames it (see
 * etcd_snapshot.h). The first pages of a database are written last, so we have
 * to read the file back to compute its checksum. */

#include "src/backup/etcd_snapshot.h"

#include <errno.h>

#include "src/backup/backup_file.h"
#include "src/backup/temp_file.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"

static int refuse_existing(const char *path, struct errmsg *em)
{
    return errmsg_text(
        em, -EEXIST,
        "%s already exists, and was not changed: choose another name", path);
}

int etcd_snapshot_check(const char *path, struct errmsg *em)
{
    char *dir = vfs_parent(path);
    enum vfs_kind kind;
    int rc = vfs_stat(vfs_posix(), dir, &kind);

    xfree(dir);
    if (rc < 0) {
        return errmsg_set(em, rc, "write %s", path);
    }
    return vfs_exists(vfs_posix(), path) ? refuse_existing(path, em) : 0;
}

static int write_content(struct kvstore *store, const struct etcd_database *db,
                         struct vfs_file *file)
{
    uint64_t size;

    /* etcd derives its current revision from the newest change or the last
     * compaction. A restored cluster skips revisions, so we may have no change
     * at our revision. Compact up to it, so that etcd still finds it. */
    kvstore_go_on_at(store, kvstore_revision(store));
    struct kv_view *view = kvstore_freeze(store);
    int rc = etcd_database_save(view, db, file, &size);

    kv_view_free(view);
    rc = rc < 0 ? rc : backup_file_append_hash(file, size);
    return rc < 0 ? rc : vfs_sync_result(vfs_datasync(file));
}

/* Rename the finished file to `path`. A plain rename would overwrite a file
 * that has appeared there in the meantime, so we first reserve the name with an
 * empty file. */
static int take_name(const char *part, const char *path, struct errmsg *em)
{
    struct vfs *fs = vfs_posix();
    struct vfs_file *place;
    int rc = vfs_open(fs, path, VFS_WRITE | VFS_CREATE | VFS_EXCL, &place);

    if (rc < 0) {
        return rc == -EEXIST ? refuse_existing(path, em)
                             : errmsg_set(em, rc, "write %s", path);
    }
    (void)vfs_close(place);
    rc = vfs_rename(fs, part, path);
    if (rc < 0) {
        (void)vfs_unlink(fs, path);
        return errmsg_set(em, rc, "rename %s to %s", part, path);
    }
    return vfs_sync_result(vfs_sync_parent(fs, path, em));
}

int etcd_snapshot_write(struct kvstore *store, const struct etcd_database *db,
                        const char *path, struct errmsg *em)
{
    char *dir = vfs_parent(path);
    struct vfs_file *file;
    char *part;
    int rc = temp_file_open(dir, &part, &file, em);

    xfree(dir);
    if (rc < 0) {
        return rc;
    }
    rc = write_content(store, db, file);
    (void)vfs_close(file);
    rc = rc < 0 ? errmsg_set(em, rc, "write %s", path)
                : take_name(part, path, em);
    if (rc < 0) {
        (void)vfs_unlink(vfs_posix(), part);
    }
    xfree(part);
    return rc;
}
