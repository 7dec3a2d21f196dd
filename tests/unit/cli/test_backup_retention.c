/* Goal: only old backups of the same cluster are deleted from a directory.
 * Method: files without a valid checksum, because backup_keep_last does not
 * check it. */

#include "src/cli/transfer/backup_retention.h"

#include <inttypes.h>

#include "src/backup/backup_format.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"

FIXTURE(vfs_dir_set_up, vfs_dir_tear_down);

static void write_file(const char *path, struct bytes content)
{
    struct vfs_file *f = vfs_dir_create(path, 0);

    assert_int_equal(vfs_pwrite(f, content.data, content.len, 0), 0);
    assert_int_equal(vfs_close(f), 0);
}

static struct backup_origin origin(uint8_t cluster, uint64_t revision)
{
    return (struct backup_origin){
        .cluster = {.level = 3, .id = {cluster}, .origin = 3},
        .revision = revision,
        .index = 5,
    };
}

/* Save a backup with the origin `o`, without its last `cut` bytes. */
static void save(const char *path, const struct backup_origin *o, size_t cut)
{
    struct kvstore *store = kvstore_new(0);
    struct buf content = {0};
    struct buf file = {0};
    size_t len;

    kvstore_begin_revisions(store);
    kvstore_go_on_at(store, o->revision);
    assert_int_equal(kvstore_snapshot(store, &content), 0);
    struct raft_snapshot *snap = raft_snapshot_make(
        o->index, 2, &(struct conf_state){0}, buf_bytes(&content));
    snap->identity = o->cluster;
    uint8_t *encoded = raft_snapshot_marshal(snap, &len);
    backup_put_head(len, buf_reserve(&file, BACKUP_BLOCK));
    buf_commit(&file, BACKUP_BLOCK);
    buf_append(&file, encoded, len);
    while (file.len < backup_size(len)) {
        buf_append_byte(&file, 0);
    }
    write_file(path, (struct bytes){file.data, file.len - cut});
    raft_memory_free(encoded);
    raft_snapshot_unref(snap);
    buf_release(&file);
    buf_release(&content);
    kvstore_free(store);
}

TEST(test_what_is_kept)
{
    /* The time in the name does not matter. */
    static const struct {
        const char *name;
        uint8_t cluster;
        uint64_t revision;
        size_t cut;
        uint64_t least; /* lowest --keep with which it stays */
    } files[] = {
        {"raftexample-20991231T000000Z.backup", 1, 20, 0, 3},
        {"raftexample-01000000-19700101T000040Z-40.backup", 1, 40, 0, 2},
        {"raftexample-01000000-20300101T000000Z-10.backup", 1, 10, 0, 4},
        {"raftexample-01000000-20200101T000000Z-9.backup", 1, 9, 1, 0},
        {"raftexample-02000000-20200101T000000Z-1.backup", 2, 1, 0, 0},
        {"raftexample-00000000-20200101T000000Z-1.backup", 0, 1, 0, 0},
        {"raftexample-20200101T000000Z-mine.backup", 1, 1, 0, 0},
        {"raftexample-01000000-20200101T000000Z-1.backup.gz", 1, 1, 0, 0},
        {"other.backup", 1, 1, 0, 0},
    };
    struct backup_origin now = origin(1, 50);
    char *first = vfs_dir_path("x");
    char *dir = vfs_parent(first);
    char *path = backup_keep_name(dir, &now);

    assert_contains(path, "/raftexample-01000000-2");
    assert_contains(path, "Z-50.backup");
    save(path, &now, 0);
    for_each_row (i, files) {
        struct backup_origin o = origin(files[i].cluster, files[i].revision);
        char *other = vfs_dir_path(files[i].name);

        save(other, &o, files[i].cut);
        xfree(other);
    }
    for (uint64_t keep = 4; keep > 0; keep--) {
        assert_int_equal(backup_keep_last(dir, path, &now, keep, NULL, NULL),
                         0);
        assert_true(vfs_exists(vfs_posix(), path));
        for_each_row (i, files) {
            char *other = vfs_dir_path(files[i].name);

            assert_int_equal(vfs_exists(vfs_posix(), other),
                             keep >= files[i].least);
            xfree(other);
        }
    }
    xfree(path);
    xfree(dir);
    xfree(first);
}

/* The new backup is kept although an older one has a higher revision. */
TEST(test_new_one_has_less)
{
    struct backup_origin now = origin(1, 50);
    struct backup_origin later = origin(1, 51);
    char *path = vfs_dir_path("raftexample-20200101T000000Z.backup");
    char *other = vfs_dir_path("raftexample-20200102T000000Z.backup");
    char *dir = vfs_parent(path);

    save(path, &now, 0);
    save(other, &later, 0);
    assert_int_equal(backup_keep_last(dir, path, &now, 1, NULL, NULL), 0);
    assert_true(vfs_exists(vfs_posix(), path));
    assert_true(vfs_exists(vfs_posix(), other));
    assert_int_equal(backup_keep_last(dir, other, &later, 1, NULL, NULL), 0);
    assert_false(vfs_exists(vfs_posix(), path));
    assert_true(vfs_exists(vfs_posix(), other));
    xfree(dir);
    xfree(other);
    xfree(path);
}
