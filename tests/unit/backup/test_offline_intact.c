/* Goal: the state that is saved from damaged files has really existed, and the
 * loss is not understated. Method: a node's log and two snapshots are on a disk
 * in memory. Entry N sets the key kN, so the keys show each hole. */

#include <inttypes.h>

#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/gob.h"
#include "src/kv/kvstore.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define LAST 40

#define OLD_SNAPSHOT "snap/0000000000000001-000000000000000f.snap"
#define NEW_SNAPSHOT "snap/0000000000000001-000000000000001e.snap"

struct key {
    char text[24];
};

static struct key key_of(uint64_t index)
{
    struct key k;

    (void)snprintf(k.text, sizeof(k.text), "k%" PRIu64, index);
    return k;
}

static void on_done(void *arg, int rc, bool fatal, const struct errmsg *em)
{
    (void)arg;
    (void)fatal;
    (void)em;
    assert_int_equal(rc, 0);
}

/* Write an entry as a leader does, with the commit index of the one before. */
static void put(struct raftnode_storage s, uint64_t index)
{
    struct key key = key_of(index);
    struct bytes text = text_bytes(key.text);
    uint8_t gob[256];
    uint8_t *end =
        gob_encode(&(struct kv_command){.key = text, .value = text}, gob);
    struct raft_entry *e = raft_entry_new(
        RAFT_ENTRY_NORMAL, (struct bytes){gob, (size_t)(end - gob)});
    struct raftnode_write w = {.hard_state = {1, 1, index - 1},
                               .entries = &e,
                               .n_entries = 1,
                               .must_sync = true};

    e->term = 1;
    e->index = index;
    s.submit(s.ctx, &w, on_done, NULL);
    raft_entry_unref(e);
}

static int write_json(void *ctx, int (*sink)(void *arg, struct bytes piece),
                      void *arg)
{
    return sink(arg, buf_bytes(ctx));
}

static void save(struct raftnode_storage s, uint64_t index, uint64_t n_voters)
{
    struct raft_snapshot *snap = raft_snapshot_new();
    struct raftnode_write marker = {.marker = snap, .must_sync = true};
    struct buf json = {0};

    for (uint64_t i = 1; i <= index; i++) {
        buf_printf(&json, "%c\"%s\":\"%s\"", i == 1 ? '{' : ',', key_of(i).text,
                   key_of(i).text);
    }
    buf_append_str(&json, "}");
    snap->index = index;
    snap->term = 1;
    for (uint64_t id = 1; id <= n_voters; id++) {
        id_list_push(&snap->conf_state.voters, id);
    }
    s.save_snapshot(s.ctx, snap, &(struct snapshot_content){&json, write_json},
                    on_done, NULL);
    s.submit(s.ctx, &marker, on_done, NULL);
    raft_snapshot_unref(snap);
    buf_release(&json);
}

/* Return the disk of member 1, with snapshots at 15 and 30. */
static struct sim_vfs *new_disk(uint64_t n_voters)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct persist_options o = {.fs = sim_vfs_base(disk),
                                .id = 1,
                                .wal_dir = "wal",
                                .snap_dir = "snap",
                                .segment_bytes = 1024};
    struct raftnode_recovered found;
    struct persist *st;

    assert_int_equal(persist_open(&o, &st, &found, NULL), 0);
    for (uint64_t i = 1; i <= LAST; i++) {
        put(persist_seam(st), i);
        if (i == 17 || i == 32) {
            save(persist_seam(st), i - 2, n_voters);
        }
    }
    raftnode_recovered_release(&found);
    assert_int_equal(persist_close(st, NULL), 0);
    return disk;
}

/* Salvage the disk and check the result. Returns the index of the state, or 0
 * if nothing can be saved. */
static uint64_t salvage(struct sim_vfs *disk)
{
    uint32_t wal = sim_vfs_hash(disk, "wal");
    uint32_t snap = sim_vfs_hash(disk, "snap");
    struct offline_state s;
    int rc = offline_read_intact(sim_vfs_base(disk), "wal", "snap", &s, NULL);
    uint64_t index = s.index;

    assert_int_equal(sim_vfs_hash(disk, "wal"), wal);
    assert_int_equal(sim_vfs_hash(disk, "snap"), snap);
    if (rc < 0) {
        assert_int_equal(rc, ERR_DAMAGED);
        return 0;
    }
    assert_int_equal(kvstore_len(s.store), index);
    for (uint64_t i = 1; i <= index; i++) {
        struct key key = key_of(i);
        struct bytes value;

        assert_true(kvstore_get(s.store, text_bytes(key.text), &value));
        assert_int_equal(value.len, strlen(key.text));
        assert_memory_equal(value.data, key.text, value.len);
    }
    assert_true(index + s.loss.n_entries <= LAST);
    assert_true(!s.loss.is_exact || index + s.loss.n_entries == LAST);
    offline_state_release(&s);
    return index;
}

/* Damage each part of each file in `dir`. The state must reach `at_least`. */
static void sweep(const struct sim_vfs *disk, const char *dir,
                  uint64_t at_least)
{
    struct vfs_names names;

    sim_vfs_names(disk, dir, &names);
    assert_true(names.n > 2);
    for (size_t i = 0; i < names.n; i++) {
        char *path = vfs_join(dir, names.names[i]);
        uint64_t size = (uint64_t)sim_vfs_size(disk, path);
        struct sim_vfs *copy;

        for (uint64_t off = 0; off < size; off += 7) {
            copy = sim_vfs_clone(disk);
            sim_vfs_flip(copy, path, off, 1);
            assert_true(salvage(copy) >= at_least);
            sim_vfs_zero(copy, path, off, min_u64(100, size - off));
            assert_true(salvage(copy) >= at_least);
            sim_vfs_free(copy);
        }
        copy = sim_vfs_clone(disk);
        sim_vfs_remove(copy, path);
        assert_true(salvage(copy) >= at_least);
        sim_vfs_free(copy);
        xfree(path);
    }
    vfs_names_release(&names);
}

TEST(test_damage_to_the_log_keeps_the_newest_snapshot)
{
    struct sim_vfs *disk = new_disk(1);

    sweep(disk, "wal", 30);
    sim_vfs_free(disk);
}

TEST(test_damage_to_a_snapshot_loses_nothing)
{
    struct sim_vfs *disk = new_disk(1);

    sweep(disk, "snap", LAST);
    sim_vfs_free(disk);
}

TEST(test_damage_to_the_log_and_to_the_newest_snapshot)
{
    struct sim_vfs *disk = new_disk(1);

    sim_vfs_flip(disk, NEW_SNAPSHOT, 40, 1);
    sweep(disk, "wal", 15);
    sim_vfs_free(disk);
}

TEST(test_last_entry_is_kept_without_a_commit_index)
{
    struct sim_vfs *alone = new_disk(1);
    struct sim_vfs *of_three = new_disk(3);

    assert_int_equal(salvage(alone), LAST);
    assert_int_equal(salvage(of_three), LAST);
    sim_vfs_free(alone);
    sim_vfs_free(of_three);
}

TEST(test_no_snapshot_and_no_beginning)
{
    struct sim_vfs *disk = new_disk(1);

    sim_vfs_cut(disk, "wal/0000000000000000-0000000000000000.wal", 0);
    sim_vfs_make_unreadable(disk, NEW_SNAPSHOT);
    assert_int_equal(salvage(disk), LAST);
    sim_vfs_remove(disk, OLD_SNAPSHOT);
    assert_int_equal(salvage(disk), 0);
    sim_vfs_free(disk);
}
