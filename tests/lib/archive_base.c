/* Writes archive files without a node (see archive_base.h). */

#include "tests/lib/archive_base.h"

#include <inttypes.h>

#include "proto/raftpb.h"
#include "src/backup/backup_format.h"
#include "src/backup/backup_file.h"
#include "src/backup/gzip.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"
#include "tests/lib/kv_whole.h"

void archive_stream_append(struct vfs *fs, const char *path, struct bytes text)
{
    char *dir = vfs_parent(path);
    struct vfs_file *file;
    struct gzip_writer w;

    ASSERT(vfs_make_dirs(fs, dir, NULL) == 0);
    ASSERT(vfs_open(fs, path, VFS_WRITE | VFS_CREATE, &file) == 0);
    gzip_begin(&w, file, (uint64_t)vfs_size(file), GZIP_SMALL);
    (void)gzip_put(&w, text);
    ASSERT(gzip_end(&w) == 0);
    (void)vfs_close(file);
    xfree(dir);
}

void archive_base_put(struct vfs *fs, const char *path, const struct kvstore *s)
{
    struct backup_hash *hash = backup_hash_begin();
    struct conf_state cs = {0};
    struct buf content = {0};

    ASSERT(kvstore_snapshot(s, &content) == 0);
    struct raft_snapshot *snap =
        raft_snapshot_make(5, 1, &cs, buf_bytes(&content));
    size_t len = (size_t)raft_snapshot_size(snap);
    size_t size = (size_t)backup_size(len);
    uint8_t *file = xcalloc(size, 1);

    backup_put_head(len, file);
    (void)raft_snapshot_encode(snap, file + BACKUP_BLOCK);
    backup_hash_add(hash, file, size - BACKUP_HASH);
    backup_hash_end(hash, file + size - BACKUP_HASH);
    archive_stream_append(fs, path, (struct bytes){file, size});
    xfree(file);
    raft_snapshot_unref(snap);
    buf_release(&content);
}

void archive_base_write(struct vfs *fs, const char *dir,
                        const struct kvstore *s, int64_t second)
{
    char time[TIME_TEXT_SIZE];

    time_text_print(second, time);
    for (char *colon; (colon = strchr(time, ':')) != NULL;) {
        *colon = '-';
    }
    char *path = xasprintf("%s/base-%020" PRIu64 "-%s.gz", dir,
                           kvstore_revision(s), time);

    archive_base_put(fs, path, s);
    xfree(path);
}

char *archive_old_path(const char *dir, uint64_t revision)
{
    return xasprintf("%s/changes-%020" PRIu64 ".gz", dir, revision);
}
