/* Check that all members agree on the time and author of each revision, even
 * after restarts, snapshots and jumps of clocks. Clusters run in one process.
 * Each node has its own wall clock. */

#include "src/machine/revision_times.h"

#include "proto/command.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define T0 1000

static void set_clocks(struct sim_cluster *c, uint64_t second)
{
    for (uint64_t id = 1; id <= c->o.n; id++) {
        c->nodes[id].wall_s = second;
    }
}

/* Return the time of the newest revision, in seconds. All running nodes must
 * agree on this time. */
static int64_t second_of_now(struct sim_cluster *c)
{
    int64_t second = -1;

    sim_run(c, 3);
    for (uint64_t id = 1; id <= c->o.n; id++) {
        const struct raftnode *rn = c->nodes[id].node;

        if (rn != NULL) {
            struct revision_origin o =
                machine_origin_of(rn, kvstore_revision(machine_store(rn)));

            assert_true(second == -1 || second == o.second);
            second = o.second;
        }
    }
    return second;
}

static void expect_at(struct sim_cluster *c, uint64_t id, int64_t second,
                      int rc, uint64_t revision)
{
    uint64_t found = 0;

    assert_int_equal(machine_revision_at(c->nodes[id].node, second, &found),
                     rc);
    if (rc == 0) {
        assert_int_equal(found, revision);
    }
}

TEST(test_revisions_have_times)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t follower = sim_other(leader);
    uint64_t last;

    set_clocks(c, T0);
    assert_int_equal(sim_put_now(c, follower, "/a", "1"), 0); /* revision 2 */
    last = c->nodes[leader].node->applied;
    assert_int_equal(sim_put_now(c, leader, "/a", "2"), 0);
    set_clocks(c, T0 + 5);
    assert_int_equal(sim_put_now(c, follower, "/a", "3"), 0);
    assert_int_equal(sim_put_now(c, leader, "/a", "4"), 0);
    assert_int_equal(c->nodes[leader].node->applied, last + 3);
    assert_int_equal(second_of_now(c), T0 + 5);
    for (uint64_t id = 1; id <= 3; id++) {
        expect_at(c, id, T0, 0, 1); /* there was nothing before */
        expect_at(c, id, T0 + 1, 0, 3);
        expect_at(c, id, T0 + 5, 0, 3);
        assert_int_equal(machine_origin_of(c->nodes[id].node, 3).second, T0);
    }
    set_clocks(c, T0 + 6);
    expect_at(c, 1, T0 + 6, 0, 5);
    expect_at(c, 1, T0 + 7, ERR_REVISION_FUTURE, 0);
}

/* The first leader proposes a waiting write before it has applied any entry. */
TEST(test_write_before_the_first_election)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    set_clocks(c, T0);
    for (uint64_t id = 1; id <= 3; id++) {
        (void)sim_put(c, id, "/a", "1");
    }
    sim_elect(c);
    assert_int_equal(second_of_now(c), T0);
    assert_int_equal(kvstore_revision(machine_store(c->nodes[1].node)), 4);
    expect_at(c, 1, T0 - 600, 0, 1);
}

static void on_done(struct request *req, int rc)
{
    (void)req;
    assert_int_equal(rc, 0);
}

/* The entry of a new lease has no time, but that of the next write must. */
TEST(test_lease_before_a_write)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    struct command grant = {.kind = COMMAND_GRANT,
                            .grant = {.id = 7, .ttl = 100}};
    struct kv_request req = {0};

    assert_int_equal(sim_elect(c), 1);
    set_clocks(c, T0);
    kv_request_command(c->nodes[1].node, &req, &grant, on_done);
    raftnode_submit(c->nodes[1].node, &req.base);
    sim_run(c, 3);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    assert_int_equal(machine_origin_of(c->nodes[1].node, 2).second, T0);
}

TEST(test_clocks_that_jump)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);

    set_clocks(c, T0);
    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    set_clocks(c, T0 - 500);
    assert_int_equal(sim_put_now(c, leader, "/a", "2"), 0);
    assert_int_equal(second_of_now(c), T0);
    set_clocks(c, T0 + 1);
    assert_int_equal(sim_put_now(c, leader, "/a", "3"), 0);
    assert_int_equal(second_of_now(c), T0 + 1);
    /* The clock of a follower does not count. */
    c->nodes[sim_other(leader)].wall_s = T0 + 9999;
    assert_int_equal(sim_put_now(c, sim_other(leader), "/a", "4"), 0);
    assert_int_equal(second_of_now(c), T0 + 1);
}

/* A restarted node gets the times of revisions from the log or a snapshot. */
TEST(test_restarts)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .snapshot_count = 10, .catchup_entries = 1);
    uint64_t leader = sim_elect(c);
    uint64_t away = sim_other(leader);

    sim_stop(c, away);
    for (uint64_t i = 0; i < 30; i++) {
        set_clocks(c, T0 + i);
        assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    }
    sim_start_now(c, away, false);
    sim_run(c, 20);
    assert_int_equal(second_of_now(c), T0 + 29);
    expect_at(c, away, T0 + 7, 0, 8);
    for (uint64_t id = 1; id <= 3; id++) {
        sim_stop(c, id);
        sim_start_now(c, id, false);
        assert_int_not_equal(sim_elect(c), 0);
        expect_at(c, id, T0 + 7, 0, 8);
    }
}

TEST(test_authors)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    struct txn_op put = {
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes("/a"), .value = text_bytes("1")}};
    struct command by_anna = {.kind = COMMAND_TXN,
                              .txn = {.success = {&put, 1}},
                              .author = text_bytes("anna")};
    struct revision_origin o;
    struct kv_request req = {0};

    set_clocks(c, T0);
    kv_request_command(c->nodes[leader].node, &req, &by_anna, on_done);
    raftnode_submit(c->nodes[leader].node, &req.base);
    sim_run(c, 3);
    assert_int_equal(sim_put_now(c, leader, "/a", "2"), 0);
    for (uint64_t id = 1; id <= 3; id++) {
        o = machine_origin_of(c->nodes[id].node, 2);
        assert_true(text_is(o.author, "anna"));
        assert_int_equal(o.second, T0);
        assert_true(machine_next_origin(c->nodes[id].node, 2, &o));
        assert_int_equal(o.revision, 3);
        assert_int_equal(o.author.len, 0);
        assert_false(machine_next_origin(c->nodes[id].node, 3, &o));
    }
}

/* A deposed leader has given its own time to a write that it must repeat. */
TEST(test_repeated_write_has_the_new_time)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .request_timeout_ticks = 500, .level = 3);
    uint64_t old = sim_elect(c);

    set_clocks(c, T0);
    sim_isolate(c, old, true);
    struct sim_op *op = sim_put(c, old, "/a", "1");

    sim_settle(c);
    set_clocks(c, T0 + 100);
    sim_run(c, 50);
    assert_int_equal(sim_put_now(c, sim_other(old), "/b", "2"), 0);
    sim_isolate(c, old, false);
    sim_run(c, 20);
    assert_true(op->done && op->rc == 0);
    assert_int_equal(second_of_now(c), T0 + 100);
    expect_at(c, old, T0 + 50, 0, 1);
}

/* Raft refuses an entry that already has the time, for example because another
 * node is about to lead. The next entry must get this time. */
TEST(test_refused_entry)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    struct raftnode *rn = c->nodes[sim_elect(c)].node;
    const struct machine *m = &rn->machine;
    int64_t lease = 1;
    struct command command = {.kind = COMMAND_REVOKE,
                              .revoke = {.ids = &lease, .n = 1}};
    struct raft_entry *e;
    struct buf b = {0};

    set_clocks(c, T0);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    set_clocks(c, T0 + 100);
    command_encode(&command, &b);
    e = raft_entry_new(RAFT_ENTRY_NORMAL, buf_bytes(&b));
    m->stamp(m->ctx, &e, 1);
    m->stamp(m->ctx, NULL, 0);
    raft_entry_unref(e);
    buf_release(&b);
    assert_int_equal(sim_put_now(c, 1, "/a", "2"), 0);
    assert_int_equal(machine_origin_of(rn, 3).second, T0 + 100);
}

/* Revisions from before the first known time have no time. */
TEST(test_old_revisions)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);

    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    assert_int_equal(sim_put_now(c, leader, "/a", "2"), 0);
    assert_int_equal(second_of_now(c), 0);
    set_clocks(c, T0);
    expect_at(c, leader, T0 - 10, ERR_REVISION_COMPACTED, 0);
    expect_at(c, leader, T0, 0, 3);
    assert_int_equal(sim_put_now(c, leader, "/a", "3"), 0);
    expect_at(c, leader, T0, ERR_REVISION_COMPACTED, 0);
    set_clocks(c, T0 + 1);
    expect_at(c, leader, T0 + 1, 0, 4);
}

/* A leader without a clock writes the same log as one of an earlier release. */
TEST(test_leader_without_a_clock)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .snapshot_count = 10, .catchup_entries = 1);
    uint64_t first = sim_elect(c);
    uint64_t second;

    set_clocks(c, T0);
    assert_int_equal(sim_put_now(c, first, "/a", "1"), 0);
    sim_stop(c, first);
    set_clocks(c, 0);
    second = sim_elect(c);
    assert_int_equal(sim_put_now(c, second, "/a", "2"), 0);
    assert_int_equal(second_of_now(c), 0);
    set_clocks(c, T0 + 9);
    expect_at(c, second, T0 + 5, ERR_REVISION_COMPACTED, 0);
    sim_start_now(c, first, false);
    /* Each leader logs the time, even if another one has done so in the same
     * second. */
    for (int i = 0; i < 10; i++) {
        uint64_t leader = sim_elect(c);

        assert_int_equal(sim_put_now(c, leader, "/a", "3"), 0);
        assert_int_equal(second_of_now(c), T0 + 9);
        expect_at(c, leader, T0 + 5, ERR_REVISION_COMPACTED, 0);
        sim_stop(c, leader);
        assert_int_equal(sim_put_now(c, sim_elect(c), "/a", "4"), 0);
        assert_int_equal(second_of_now(c), T0 + 9);
        sim_start_now(c, leader, false);
    }
    assert_int_equal(machine_origin_of(c->nodes[second].node, 4).second,
                     T0 + 9);
}

/* Changes are kept for a day while they are few. */
TEST(test_a_day_of_history)
{
    struct sim_cluster *c =
        CLUSTER(.n = 1, .level = 3, .history_ticks = 20, .day_bytes = 4000);
    const struct kvstore *store = machine_store(c->nodes[1].node);

    assert_int_equal(sim_elect(c), 1);
    set_clocks(c, 200000);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    sim_run(c, 100);
    assert_in_range(kvstore_compacted(store), 0, 1); /* no history is lost */
    for (int i = 0; i < 100; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    sim_run(c, 100);
    assert_in_range(kvstore_history_bytes(store), 3000, 5000);
    set_clocks(c, 200000 + 86400 + 1);
    sim_run(c, 100);
    assert_int_equal(kvstore_compacted(store), kvstore_revision(store));
}

/* The snapshot has times of revisions that the store does not have. */
TEST(test_times_of_another_state)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    struct raft_snapshot *snap = raft_snapshot_new();
    struct revision_times o;
    struct buf b = {0};

    assert_int_equal(sim_elect(c), 1);
    set_clocks(c, T0);
    revision_times_init(&o);
    revision_times_set_time(&o, T0, 1, 0);
    revision_times_add(&o, 1000, text_bytes("anna"), false);
    revision_times_encode(&o, &b);
    snap->origins_len = (uint32_t)b.len;
    snap->origins = buf_detach(&b, &(size_t){0});
    times_restore(machine_of(c->nodes[1].node), snap);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    assert_int_equal(second_of_now(c), T0);
    raft_snapshot_unref(snap);
    revision_times_release(&o);
}
