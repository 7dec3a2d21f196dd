/* Check that a node fits its files into its volume, and survives a volume that
 * others fill. The plan is tested alone, and then with whole nodes on disks in
 * memory, whose segments have 4 KiB. */

#include "src/node/storage/disk_budget.h"

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/state.h"
#include "tests/lib/sim_corruption.h"
#include "tests/lib/test.h"

#define SEGMENT 4096
#define VOLUME  (512 * KiB)

/* --- the plan --- */

static struct volume_plan plan_of(struct volume_use use)
{
    use.is_known = true;
    use.snapshot_free = use.is_split ? use.snapshot_free : use.log_free;
    return volume_plan(&use, WAL_SEGMENT_BYTES_DEFAULT);
}

#define PLAN(...) plan_of((struct volume_use){__VA_ARGS__})

TEST(test_plan_fits_the_room)
{
    for (uint64_t room = 8 * MiB; room < UINT64_C(1) << 50; room += room / 3) {
        for (uint64_t snapshot = 0; snapshot <= room / 3;
             snapshot += room / 48) {
            struct volume_plan p =
                PLAN(.log_free = room - snapshot, .snapshots = snapshot,
                     .newest = snapshot);

            assert_false(p.is_full);
            assert_int_equal(p.max_data, room / 3);
            assert_true(p.n_snapshots * snapshot + p.max_data + p.log_max <
                        room);
            assert_true(p.n_snapshots * p.log_between + 2 * p.segment_bytes <=
                        p.log_max);
        }
    }
}

TEST(test_plan_of_a_large_volume_is_the_usual_one)
{
    struct volume_plan p = PLAN(.log_free = UINT64_C(100) << 30);

    assert_int_equal(p.segment_bytes, WAL_SEGMENT_BYTES_DEFAULT);
    assert_int_equal(p.n_snapshots, SNAPSHOTS_KEPT);
    assert_true(p.log_between > LOG_BYTES_MAX);
}

TEST(test_small_volume_of_the_log_does_not_limit_the_data)
{
    struct volume_plan p =
        PLAN(.is_split = true, .log_free = 64 * MiB, .snapshot_free = 600 * MiB,
             .snapshots = 300 * MiB, .newest = 300 * MiB);

    assert_false(p.is_full);
    assert_int_equal(p.max_data, 300 * MiB);
    assert_int_equal(p.log_max, 16 * MiB);
}

TEST(test_plan_of_a_full_volume)
{
    static const struct volume_use full[] = {
        {.log = 50 * MiB},
        {.log_free = 3 * MiB},
        {.log_free = 40 * MiB, .snapshots = 50 * MiB, .newest = 50 * MiB},
        {.log_free = 20 * MiB, .log = 80 * MiB, .has_failed_snapshot = true},
    };

    for_each_row (i, full) {
        assert_true(plan_of(full[i]).is_full);
        assert_int_equal(plan_of(full[i]).n_snapshots, 1);
    }
}

/* --- whole nodes --- */

static struct sim_cluster *c;

static const char *value_of(size_t len)
{
    static char value[20001];

    memset(value, 'v', len);
    value[len] = '\0';
    return value;
}

static int put(uint64_t at, int number, size_t len)
{
    char key[16];

    (void)snprintf(key, sizeof(key), "/k%d", number);
    return sim_put_now(c, at, key, value_of(len));
}

static void on_deleted(struct request *req, int rc)
{
    container_of(kv_request_of(req), struct sim_op, req)->rc = rc;
}

static int delete_all(uint64_t at)
{
    struct txn_op op = {
        .kind = TXN_OP_DELETE,
        .delete = {.key = text_bytes("/k"), .range_end = text_bytes("/l")}};
    struct command all = {.kind = COMMAND_TXN, .txn.success = {&op, 1}};
    struct sim_op done = {.rc = ERR_PENDING};

    kv_request_command(c->nodes[at].node, &done.req, &all, on_deleted);
    raftnode_submit(c->nodes[at].node, &done.req.base);
    sim_run(c, 60);
    return done.rc;
}

static void set_volume(uint64_t id, uint64_t bytes)
{
    sim_vfs_set_capacity(c->nodes[id].disk, bytes);
}

/* Let another program take all free space. */
static void fill_volume(uint64_t id)
{
    set_volume(id, sim_vfs_used(c->nodes[id].disk));
}

static uint64_t begin(size_t n)
{
    c = CLUSTER(.n = n, .level = 3, .segment_bytes = SEGMENT,
                .late_writes = true);
    return sim_elect(c);
}

static struct raftnode_status status_of(uint64_t id)
{
    struct raftnode_status st;
    const char *why;

    assert_true(raftnode_alive(c->nodes[id].node, &why));
    raftnode_get_status(c->nodes[id].node, &st);
    raftnode_status_release(&st);
    return st;
}

static void overwrite(uint64_t at, int n)
{
    for (int i = 0; i < n; i++) {
        assert_int_equal(put(at, i % 10, 2000), 0);
        sim_run(c, 1);
    }
}

static void assert_explains(uint64_t id, const char *text)
{
    char why[SPACE_TEXT_MAX];

    machine_explain_space(c->nodes[id].node, why);
    assert_contains(why, text);
}

/* With a full volume, it could not store the entry that ends its alarm. */
TEST(test_corrupt_follower_keeps_room_for_its_log)
{
    uint64_t leader = begin(3);
    uint64_t small = sim_other(leader);

    set_volume(small, VOLUME);
    sim_set_corrupt(c, small, true);
    overwrite(leader, 1000);
    sim_set_corrupt(c, small, false);
    sim_run(c, 1000);
    assert_int_equal(put(small, 0, 2000), 0);
}

TEST(test_follower_with_a_small_volume_shortens_the_history)
{
    uint64_t leader = begin(3);
    uint64_t small = sim_other(leader);

    set_volume(small, VOLUME);
    overwrite(leader, 1000);
    assert_true(kvstore_history_bytes(machine_store(c->nodes[leader].node)) <
                VOLUME / 16);
    assert_int_equal(status_of(small).failed_snapshots, 0);
    assert_string_equal(c->nodes[small].last_error, "");
    sim_crash(c, small, SIM_CRASH_DROP);
    sim_start_now(c, small, false);
    sim_run(c, 20);
    sim_expect_equal_maps(c);
}

TEST(test_data_is_limited_by_the_smallest_volume)
{
    uint64_t leader = begin(3);
    uint64_t small = sim_other(leader);
    int n = 0;

    set_volume(small, VOLUME);
    for (; n < 1000 && put(leader, n, 2000) == 0; n++) {
        sim_run(c, 1);
    }
    assert_in_range(n * 2000, VOLUME / 5, VOLUME / 3);
    assert_int_equal(put(small, n, 2000), ERR_NO_SPACE);
    assert_explains(leader, "by the disk of member");
    assert_explains(leader, "enlarge the disk");
    overwrite(leader, 300);
    assert_int_equal(status_of(small).failed_snapshots, 0);
    sim_expect_equal_maps(c);
    set_volume(small, 2 * VOLUME);
    sim_run(c, 20);
    assert_int_equal(put(leader, n, 2000), 0);
}

/* The writes arrive together, so only waiting keeps the log in its share. */
TEST(test_burst_larger_than_the_volume)
{
    uint64_t leader = begin(3);
    struct sim_op *ops[300];

    for (uint64_t id = 1; id <= 3; id++) {
        set_volume(id, VOLUME);
    }
    sim_run(c, 5);
    for_each_row (i, ops) {
        ops[i] = sim_put(c, 1 + i % 3, "/k", value_of(4000));
    }
    sim_run(c, 45);
    for_each_row (i, ops) {
        assert_true(ops[i]->done);
        assert_int_equal(ops[i]->rc, 0);
    }
    sim_expect_equal_maps(c);
    assert_int_equal(status_of(leader).failed_snapshots, 0);
}

TEST(test_volume_that_another_program_fills_and_frees)
{
    (void)begin(1);
    assert_int_equal(put(1, 0, 100), 0);
    fill_volume(1);
    sim_run(c, 2);
    assert_true(status_of(1).is_disk_full);
    assert_int_equal(put(1, 0, 1), ERR_NO_SPACE);
    assert_explains(1, "the disk is full on member 1");
    sim_expect(c, 1, "/k0", value_of(100));
    assert_int_equal(delete_all(1), 0);
    set_volume(1, VOLUME);
    sim_run(c, 2);
    assert_false(status_of(1).is_disk_full);
    overwrite(1, 100);
}

/* The limit falls, and the volume counts as full, only after the backup has
 * ended. Until then, the missing space may be its own. */
TEST(test_room_while_a_backup_holds_space)
{
    (void)begin(1);
    struct raftnode *node = c->nodes[1].node;
    const struct volume_plan *plan = &node->disk.volume->plan;

    set_volume(1, VOLUME);
    sim_run(c, 2);
    uint64_t max_data = plan->max_data;

    raftnode_count_space_holders(node, 1);
    set_volume(1, VOLUME / 2);
    sim_run(c, 2);
    assert_int_equal(plan->max_data, max_data);
    assert_int_equal(raftnode_spare_disk(node, max_data), 0);
    fill_volume(1);
    sim_run(c, 2);
    assert_false(plan->is_full);
    raftnode_count_space_holders(node, -1);
    sim_run(c, 2);
    assert_true(plan->is_full);
    set_volume(1, VOLUME / 2);
    sim_run(c, 2);
    assert_false(plan->is_full);
    assert_true(plan->max_data <= VOLUME / 2 / 3);
}

TEST(test_writes_wait_for_the_space_of_a_backup)
{
    (void)begin(1);
    struct raftnode *node = c->nodes[1].node;

    set_volume(1, VOLUME);
    sim_run(c, 2);
    raftnode_count_space_holders(node, 1);
    fill_volume(1);
    struct sim_op *large = sim_put(c, 1, "/a", value_of(20000));

    sim_settle(c);
    assert_int_equal(raftnode_spare_disk(node, 0), 0);
    sim_run(c, 2);
    struct sim_op *small = sim_put(c, 1, "/b", "1");

    sim_run(c, 2);
    assert_false(large->done || small->done);
    set_volume(1, VOLUME);
    raftnode_count_space_holders(node, -1);
    sim_run(c, 3);
    assert_true(large->done && small->done);
    assert_int_equal(large->rc, 0);
    assert_int_equal(small->rc, 0);
}

/* We cannot measure while we save a snapshot, and the log grows most then. A
 * backup has to learn of that before the disk is full. */
TEST(test_spare_space_shrinks_with_the_log_between_measurements)
{
    (void)begin(1);
    struct raftnode *node = c->nodes[1].node;

    set_volume(1, VOLUME);
    sim_run(c, 2);
    uint64_t spare = raftnode_spare_disk(node, 0);
    struct sim_op *op = sim_put(c, 1, "/k", value_of(20000));

    sim_settle(c);
    assert_true(op->done);
    assert_true(raftnode_spare_disk(node, 0) + 20000 <= spare);
}

TEST(test_write_that_does_not_fit_waits)
{
    struct sim_op *op;
    const char *why;

    (void)begin(1);
    fill_volume(1);
    op = sim_put(c, 1, "/k", value_of(20000));
    sim_run(c, 10);
    assert_false(op->done);
    assert_false(raftnode_healthy(c->nodes[1].node, &why));
    assert_string_equal(why, "the disk is full");
    set_volume(1, VOLUME);
    sim_run(c, 3);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
    assert_true(raftnode_healthy(c->nodes[1].node, &why));
}

TEST(test_others_continue_beside_a_full_volume)
{
    uint64_t full = begin(3);
    uint64_t other = sim_other(full);

    fill_volume(full);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(put(other, i, 2000), 0);
        sim_run(c, 1);
    }
    assert_false(raftnode_is_leader(c->nodes[full].node));
    set_volume(full, 4 * VOLUME);
    sim_run(c, 400); /* the leader pauses after snapshots that have failed */
    sim_expect_equal_maps(c);
}

TEST(test_full_voter_does_not_count_in_a_membership_change)
{
    uint64_t leader = begin(3);
    uint64_t full = sim_other(leader);
    uint64_t third = 6 - leader - full;

    fill_volume(full);
    assert_int_equal(put(leader, 0, 20000), 0);
    sim_run(c, 4 * SIM_ELECTION_TICKS);
    assert_int_equal(sim_member_now(c, leader, REQUEST_REMOVE_MEMBER, third),
                     ERR_UNHEALTHY);
    assert_contains(members_explain_refusal(c->nodes[leader].node), "behind");
    assert_int_equal(put(leader, 1, 10), 0);
    assert_int_equal(sim_member_now(c, leader, REQUEST_REMOVE_MEMBER, full), 0);
    assert_int_equal(put(leader, 2, 10), 0);
}

/* The leader's snapshot has more history than the member has space for. */
TEST(test_member_with_a_small_volume_receives_a_snapshot)
{
    uint64_t leader = begin(3);
    uint64_t small = sim_other(leader);

    sim_stop(c, small);
    overwrite(leader, 400);
    (void)raftnode_request_snapshot(c->nodes[leader].node);
    sim_run(c, 5);
    assert_true(status_of(leader).snapshot_bytes > VOLUME);
    set_volume(small, VOLUME);
    sim_start_now(c, small, false);
    sim_run(c, 100);
    assert_true(status_of(leader).snapshot_bytes < VOLUME / 3);
    sim_expect_equal_maps(c);
}

TEST(test_start_on_a_full_volume)
{
    struct sim_vfs *disk;

    (void)begin(1);
    disk = c->nodes[1].disk;
    for (int i = 0; i < 2; i++) {
        overwrite(1, 100);
        (void)raftnode_request_snapshot(c->nodes[1].node);
    }
    overwrite(1, 100);
    sim_crash(c, 1, SIM_CRASH_DROP);
    sim_vfs_put(disk, "wal/old.wal.broken", text_bytes("x"));
    sim_vfs_put(disk, "snap/notes.broken", text_bytes("x"));
    fill_volume(1);
    sim_start_now(c, 1, false);
    assert_int_equal(sim_vfs_size(disk, "wal/old.wal.broken"), -1);
    assert_int_equal(sim_vfs_size(disk, "snap/notes.broken"), 1);
    sim_run(c, 100);
    sim_expect(c, 1, "/k9", value_of(2000));
    overwrite(1, 500);
}

TEST(test_quota_that_the_file_system_does_not_report)
{
    int n_done = 0;

    c = CLUSTER(.n = 1, .level = 3, .segment_bytes = SEGMENT,
                .history_bytes = 20000, .snapshot_count = 100);
    sim_vfs_hide_space(c->nodes[1].disk);
    set_volume(1, VOLUME);
    assert_int_equal(sim_elect(c), 1);
    for (int i = 0; i < 1000; i++) {
        n_done += put(1, i % 10, 2000) == 0;
        sim_run(c, 1);
    }
    (void)status_of(1);
    assert_true(n_done > 900);
}

TEST(test_history_by_revisions)
{
    const struct kvstore *store;

    c = CLUSTER(.n = 1, .level = 3, .history_revisions = 100);
    assert_int_equal(sim_elect(c), 1);
    overwrite(1, 300);
    store = machine_store(c->nodes[1].node);
    assert_in_range(kvstore_revision(store) - kvstore_compacted(store), 100,
                    126);
}
