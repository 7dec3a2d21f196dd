/* Reads a full backup from an archive (see base_backup.h). We decompress it on
 * the fly through gzip_view, so we never need room for an uncompressed copy. */

#include "src/archive/base_backup.h"

#include "proto/raftpb.h"
#include "src/backup/backup_format.h"
#include "src/backup/backup_file.h"
#include "src/backup/gzip.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"

/* Read the uncompressed size of the base from its header. */
static int find_size(struct vfs_file *file, uint64_t *size)
{
    uint8_t block[BACKUP_BLOCK] = {};
    struct gzip_reader r;
    uint64_t len;
    int64_t n;

    gzip_reader_init(&r, file);
    n = gzip_read(&r, block, sizeof(block));
    gzip_reader_release(&r);
    if (n != (int64_t)sizeof(block) || !backup_read_head(block, &len)) {
        return err_is_of_system((int)n) ? (int)n : ERR_DAMAGED;
    }
    *size = backup_size(len);
    return 0;
}

bool base_has_header(struct vfs_file *file)
{
    uint64_t size;

    return find_size(file, &size) == 0;
}

int base_load(struct vfs_file *file, const char *path,
              const struct meter *meter, struct kvstore *store,
              struct errmsg *em)
{
    struct backup_file b;
    struct backup_origin at;
    uint64_t size = 0;
    int rc = find_size(file, &size);

    if (rc < 0) {
        return errmsg_set(em, rc, "%s", path);
    }
    struct vfs_file *view = gzip_view(file, size);

    rc = backup_file_open(view, path, &b, em);
    if (rc == 0) {
        b.meter = meter;
        rc = backup_file_load(&b, store, &at, nullptr, em);
    }
    (void)vfs_close(view);
    return rc;
}
