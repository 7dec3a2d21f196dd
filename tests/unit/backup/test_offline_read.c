/* Goal: the state of a stopped node is read as the node would recover it, and
 * its directories stay unchanged. Method: a disk in memory, written through
 * persist.h. */

#include "src/backup/offline_read.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/gob.h"
#include "src/kv/kvstore.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "src/node/storage/persist.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"
#include "wal/sync_mark.h"

static void on_done(void *arg, int rc, bool fatal, const struct errmsg *em)
{
    (void)fatal;
    if (rc < 0) {
        fail_msg("%s", em->text);
    }
    *(bool *)arg = true;
}

/* Open the storage on `disk`, call `write` with it, and close it. */
static void use(struct sim_vfs *disk, void (*write)(struct raftnode_storage s))
{
    struct persist_options o = {
        .fs = sim_vfs_base(disk), .wal_dir = "wal", .snap_dir = "snap"};
    struct raftnode_recovered found;
    struct persist *st;
    struct errmsg em;

    if (persist_open(&o, &st, &found, &em) < 0) {
        fail_msg("%s", em.text);
    }
    write(persist_seam(st));
    raftnode_recovered_release(&found);
    assert_int_equal(persist_close(st, NULL), 0);
}

/* Write an entry for each index N from `lo` to `hi`, which sets the key kN to
 * kN. */
static void put(struct raftnode_storage s, uint64_t lo, uint64_t hi,
                uint64_t commit)
{
    struct raft_entries entries = {0};
    struct raftnode_write w = {.hard_state = {1, 1, commit}, .must_sync = true};
    bool called = false;

    for (uint64_t i = lo; i <= hi; i++) {
        char key[24];
        int n = snprintf(key, sizeof(key), "k%" PRIu64, i);
        struct bytes text = {(const uint8_t *)key, (size_t)n};
        uint8_t gob[256];
        uint8_t *end =
            gob_encode(&(struct kv_command){.key = text, .value = text}, gob);

        raft_entries_take(
            &entries, raft_entry_new(RAFT_ENTRY_NORMAL,
                                     (struct bytes){gob, (size_t)(end - gob)}));
        entries.items[entries.len - 1]->term = 1;
        entries.items[entries.len - 1]->index = i;
    }
    w.entries = entries.items;
    w.n_entries = entries.len;
    s.submit(s.ctx, &w, on_done, &called);
    raft_entries_release(&entries);
    assert_true(called);
}

static void write_log(struct raftnode_storage s)
{
    put(s, 1, 10, 7);
}

static void write_more(struct raftnode_storage s)
{
    put(s, 11, 12, 12);
}

static int write_content(void *ctx, int (*sink)(void *arg, struct bytes piece),
                         void *arg)
{
    (void)ctx;
    return sink(arg, (struct bytes){(const uint8_t *)"{\"old\":\"x\"}", 11});
}

static void save(struct raftnode_storage s, bool has_marker)
{
    struct snapshot_content content = {NULL, write_content};
    struct raft_snapshot *snap = raft_snapshot_new();
    bool called = false;

    snap->index = 5;
    snap->term = 1;
    id_list_push(&snap->conf_state.voters, 1);
    s.save_snapshot(s.ctx, snap, &content, on_done, &called);
    if (has_marker) {
        s.submit(s.ctx,
                 &(struct raftnode_write){.marker = snap, .must_sync = true},
                 on_done, &called);
    }
    raft_snapshot_unref(snap);
    assert_true(called);
}

static void write_snapshot(struct raftnode_storage s)
{
    save(s, true);
}

static void write_beginning(struct raftnode_storage s)
{
    put(s, 1, 3, 3);
    save(s, false);
}

static int read(struct sim_vfs *disk, bool is_whole, struct offline_state *out,
                struct errmsg *em)
{
    return offline_read(sim_vfs_base(disk), NULL, "wal", "snap", is_whole, out,
                        em);
}

static uint32_t hash_of(const struct sim_vfs *disk)
{
    return 31 * sim_vfs_hash(disk, "wal") + sim_vfs_hash(disk, "snap");
}

static bool has(const struct offline_state *s, const char *key)
{
    struct bytes value;

    return kvstore_get(
        s->store, (struct bytes){(const uint8_t *)key, strlen(key)}, &value);
}

TEST(test_committed_entries_or_all)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;

    use(disk, write_log);
    uint32_t before = hash_of(disk);
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(s.index, 7);
    assert_int_equal(s.term, 1);
    assert_int_equal(s.n_uncommitted, 3);
    assert_int_equal(kvstore_len(s.store), 7);
    assert_false(has(&s, "k8"));
    offline_state_release(&s);
    assert_int_equal(read(disk, true, &s, &em), 0);
    assert_int_equal(s.index, 10);
    assert_int_equal(s.n_uncommitted, 3);
    assert_true(has(&s, "k10"));
    offline_state_release(&s);
    assert_int_equal(hash_of(disk), before);
    sim_vfs_free(disk);
}

/* The newest snapshot counts. If it is damaged it is ignored, but not renamed
 * as a start would do. */
TEST(test_snapshots)
{
    static const char path[] = "snap/0000000000000001-0000000000000005.snap";
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;

    use(disk, write_log);
    use(disk, write_snapshot);
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(kvstore_len(s.store), 3); /* old, k6, k7 */
    assert_true(has(&s, "old"));
    offline_state_release(&s);
    sim_vfs_flip(disk, path, 12, 0xff);
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(kvstore_len(s.store), 7);
    assert_true(sim_vfs_size(disk, path) > 0);
    offline_state_release(&s);
    sim_vfs_free(disk);
}

TEST(test_end_of_the_log_is_lost)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;

    use(disk, write_beginning);
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(s.index, 5);
    assert_int_equal(s.n_uncommitted, 0);
    assert_true(has(&s, "old"));
    offline_state_release(&s);
    /* The whole log is lost. */
    sim_vfs_remove(disk, "wal/0000000000000000-0000000000000000.wal");
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(s.index, 5);
    assert_true(has(&s, "old"));
    offline_state_release(&s);
    sim_vfs_free(disk);
}

/* A recovery needs the whole log. A comparison with other nodes uses the part
 * that is left. */
TEST(test_log_that_ends_before_its_witness)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;
    struct sync_mark w;

    use(disk, write_log);
    assert_int_equal(sync_mark_peek(sim_vfs_base(disk), "wal", &w, NULL), 0);
    use(disk, write_more);
    sim_vfs_cut(disk, "wal/0000000000000000-0000000000000000.wal", w.offset);
    assert_int_equal(read(disk, true, &s, &em), ERR_DAMAGED);
    assert_contains(em.text, "and index 12");
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(s.index, 7);
    offline_state_release(&s);
    sim_vfs_free(disk);
}

TEST(test_read_error_never_yields_an_older_state)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct offline_state s;
    struct errmsg em;
    uint64_t k = 0;

    use(disk, write_beginning);
    do {
        sim_vfs_fail_once(disk, ++k, -EIO);
        if (read(disk, false, &s, &em) == 0) {
            assert_int_equal(s.index, 5);
            offline_state_release(&s);
        } else {
            assert_true(sim_vfs_has_failed(disk));
        }
    } while (sim_vfs_has_failed(disk));
    sim_vfs_free(disk);
}

/* Write the commands as committed entries from index 1 on. */
static void write_commands(struct raftnode_storage s, const struct command *c,
                           size_t n)
{
    struct raft_entries entries = {0};
    struct raftnode_write w = {.hard_state = {2, 1, n}, .must_sync = true};
    bool called = false;

    for (size_t i = 0; i < n; i++) {
        raft_entries_take(&entries, command_entry(&c[i]));
        entries.items[i]->term = 2;
        entries.items[i]->index = i + 1;
    }
    w.entries = entries.items;
    w.n_entries = n;
    s.submit(s.ctx, &w, on_done, &called);
    raft_entries_release(&entries);
    assert_true(called);
}

/* Write an entry that raises the version of the data format to 3. */
static void write_level(struct raftnode_storage s)
{
    write_commands(s, &(struct command){.kind = COMMAND_LEVEL, .level = 3}, 1);
}

TEST(test_entry_after_which_a_node_takes_a_snapshot)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;

    use(disk, write_level);
    uint32_t before = hash_of(disk);
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(s.index, 1);
    assert_true(kvstore_has_revisions(s.store));
    offline_state_release(&s);
    assert_int_equal(hash_of(disk), before);
    sim_vfs_free(disk);
}

static void write_users(struct raftnode_storage s)
{
    struct txn_op put = {.kind = TXN_OP_PUT, .put.key = text_bytes("/a")};
    struct command c[] = {
        {.kind = COMMAND_LEVEL, .level = 3},
        {.kind = COMMAND_AUTH,
         .auth = {.kind = AUTH_USER_ADD,
                  .name = text_bytes("anna"),
                  .no_password = true}},
        {.kind = COMMAND_AUTH,
         .auth = {.kind = AUTH_USER_DELETE, .name = text_bytes("anna")}},
        {.kind = COMMAND_TXN, .txn.success = {&put, 1}},
    };

    write_commands(s, c, ARRAY_LEN(c));
}

/* A node applies no further entry in the same iteration of its event loop after
 * users have changed. */
TEST(test_entries_after_changes_of_users)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;

    use(disk, write_users);
    assert_int_equal(read(disk, false, &s, &em), 0);
    assert_int_equal(s.index, 4);
    assert_true(has(&s, "/a"));
    offline_state_release(&s);
    sim_vfs_free(disk);
}

static void write_nothing(struct raftnode_storage seam)
{
    (void)seam;
}

TEST(test_errors)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct offline_state s;

    assert_true(read(disk, false, &s, &em) < 0);
    assert_null(s.store);
    use(disk, write_nothing);
    assert_int_equal(read(disk, false, &s, &em), ERR_INVALID);
    assert_contains(em.text, "no committed entries");
    sim_vfs_free(disk);
}
