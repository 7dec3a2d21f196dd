/* See archive_base.h. */

#include "tests/lib/archive_base.h"

#include "proto/raftpb.h"
#include "src/archive/base.h"
#include "src/base/buf.h"
#include "src/kv/kvstore.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/memory_file.h"

void archive_base_write(struct vfs *fs, const char *dir,
                        const struct kvstore *s, int64_t second)
{
    struct memory_file *f = memory_file_new();
    struct raft_file *file = memory_file_raft(f);
    struct conf_state cs = {0};
    struct raft_snapshot *snap;
    struct buf content;
    uint64_t size;

    buf_init(&content, BUF_UNLIMITED);
    ASSERT(kvstore_snapshot(s, &content) == 0);
    snap = raft_snapshot_make(5, 1, &cs, buf_bytes(&content));
    buf_reset(&content);
    size = raft_snapshot_size(snap);
    (void)raft_snapshot_encode(snap, buf_reserve(&content, (size_t)size));
    buf_commit(&content, (size_t)size);
    raft_snapshot_unref(snap);
    memory_file_set(f, buf_bytes(&content));
    ASSERT(raft_snapshot_decode_file(&file, 0, size, &snap, NULL) == 0);
    ASSERT(vfs_make_dirs(fs, dir, NULL) == 0);
    ASSERT(base_write(fs, dir, 0, snap, second, &size, NULL) == 0);
    raft_snapshot_unref(snap);
    buf_release(&content);
}
