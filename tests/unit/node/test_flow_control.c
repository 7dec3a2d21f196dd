/* Check that a node holds no more entries than its window allows, whatever the
 * other members send, and that no write is lost or stuck for it. Whole nodes
 * run in one process, and some of their disks hang. */

#include "src/node/policy/flow_control.h"

#include "src/base/bounds.h"
#include "src/kv/kvstore.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/sim_feed.h"
#include "tests/lib/test.h"

#define WINDOW      10000
#define VALUE_BYTES 1000
#define ENTRY_BYTES (VALUE_BYTES + 200) /* upper bound for one PUT */

static struct raftnode *node_of(struct sim_cluster *c, uint64_t id)
{
    return c->nodes[id].node;
}

static struct sim_op *put(struct sim_cluster *c, uint64_t at, unsigned number)
{
    char value[VALUE_BYTES + 1];
    char key[16];

    (void)snprintf(key, sizeof(key), "/k%u", number % 5);
    (void)snprintf(value, sizeof(value), "%0*u", VALUE_BYTES, number);
    return sim_put(c, at, key, value);
}

static void put_each(struct sim_cluster *c, uint64_t at, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        struct sim_op *op = put(c, at, i);

        sim_settle(c);
        assert_true(op->done);
        assert_int_equal(op->rc, 0);
    }
}

static void expect_success(struct sim_op *const *ops, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        assert_true(ops[i]->done);
        assert_int_equal(ops[i]->rc, 0);
    }
}

/* Make member 1 the leader of three members. */
static struct sim_cluster *led_by_1(struct sim_cluster *c)
{
    uint64_t leader = sim_elect(c);

    sim_run(c, 30);
    assert_true(leader == 1 || raftnode_hand_over_to(node_of(c, leader), 1));
    sim_run(c, 30);
    assert_int_equal(sim_elect(c), 1);
    return c;
}

/* Only the follower itself has its limit, as if the leader were a Go node. */
TEST(test_follower_with_a_slow_disk_drops_appends)
{
    struct sim_cluster *c = led_by_1(
        CLUSTER(.n = 3, .late_writes = true, .window_bytes = {[3] = WINDOW}));

    c->hung[3] = true;
    put_each(c, 1, 200);
    assert_in_range(node_of(c, 3)->flow.unstored, 2 * WINDOW,
                    2 * WINDOW + ENTRY_BYTES);
    sim_run(c, 3);
    assert_int_equal(raftnode_leader(node_of(c, 3)), 1);
    c->hung[3] = false;
    sim_run(c, 30);
    sim_expect_equal_maps(c);
}

TEST(test_leader_respects_the_window_of_a_follower)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(.n = 3, .level = 3, .late_writes = true,
                         .room = {[3] = WINDOW * WINDOWS_PER_ROOM}));

    c->hung[3] = true;
    put_each(c, 1, 200);
    assert_in_range(node_of(c, 3)->flow.unstored, WINDOW,
                    WINDOW + 2 * ENTRY_BYTES);
    c->hung[3] = false;
    sim_run(c, 3);
    sim_expect_equal_maps(c);
}

static void forward_to_1(struct sim_cluster *c, struct raft_entry *e)
{
    struct raft_message m = {.type = RAFT_MSG_PROP, .from = 2, .to = 1};

    raft_entries_take(&m.entries, e);
    assert_int_equal(raftnode_step(node_of(c, 1), &m), 0);
    raft_message_release(&m);
}

/* Both messages arrive before the next Ready counts the log. */
TEST(test_forwarded_membership_change_counts_for_the_window)
{
    struct sim_cluster *c = led_by_1(CLUSTER(.n = 3, .window_bytes = {0, 1}));
    struct conf_change cc = {.type = CONF_CHANGE_UPDATE_NODE, .node_id = 2};
    uint64_t last = rawnode_last_entry_id(node_of(c, 1)->raw).index;

    forward_to_1(c, sim_change_entry(&cc));
    forward_to_1(c, sim_put_entry("/k", "value", 1));
    assert_int_equal(rawnode_last_entry_id(node_of(c, 1)->raw).index, last + 1);
    sim_settle(c);
    assert_true(sim_in_a_log(c, "value"));
}

/* Forwarded writes wait like those of the leader's own clients, and keep their
 * order. */
TEST(test_writes_wait_for_room_in_the_log)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(.n = 3, .level = 3, .late_writes = true,
                         .window_bytes = {0, WINDOW, WINDOW, WINDOW}));
    struct sim_op *ops[300];

    c->hung[1] = c->hung[2] = c->hung[3] = true;
    for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
        ops[i] = put(c, 1 + i / 100, i);
        sim_settle(c);
    }
    assert_in_range(node_of(c, 1)->flow.unstored, WINDOW, WINDOW + ENTRY_BYTES);
    assert_in_range(node_of(c, 1)->parked.write_bytes, WINDOW, 2 * WINDOW);
    assert_true(raftnode_held_bytes(node_of(c, 1)) > 100 * VALUE_BYTES);
    c->hung[1] = c->hung[2] = c->hung[3] = false;
    sim_settle(c);
    expect_success(ops, ARRAY_LEN(ops));
    for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
        assert_true(i % 100 == 0 ||
                    ops[i]->req.revision > ops[i - 1]->req.revision);
    }
    /* The leader's own writes have not kept the others waiting. */
    assert_true(ops[100]->req.revision < ops[99]->req.revision);
}

/* The followers ignore the window, as earlier releases do. */
TEST(test_forwarded_writes_are_bounded)
{
    struct sim_cluster *c = led_by_1(
        CLUSTER(.n = 3, .late_writes = true, .window_bytes = {[1] = WINDOW}));

    c->hung[1] = c->hung[2] = c->hung[3] = true;
    for (unsigned i = 0; i < 5000; i++) {
        (void)put(c, 2, i);
        if (i % 100 == 0) {
            sim_settle(c);
        }
    }
    assert_in_range(raftnode_held_bytes(node_of(c, 1)), 3 * MiB, 4 * MiB);
}

TEST(test_small_write_passes_a_full_queue)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    static char large[2 * QUEUE_SMALL_BYTES];

    memset(large, 'v', sizeof(large) - 1);
    node_of(c, 1)->proposals.bytes_max = 1;
    assert_false(sim_put(c, 1, "/first", large)->done);
    assert_int_equal(sim_put(c, 1, "/second", large)->rc, ERR_OVERLOADED);
    assert_false(sim_put(c, 1, "/small", "v")->done);
}

/* Write values of `size` bytes to node 1 until it refuses one. Returns how many
 * it has accepted. */
static size_t fill_queue(struct sim_cluster *c, size_t size)
{
    static char value[2 * QUEUE_SMALL_BYTES];
    size_t n = 0;

    memset(value, 'v', size);
    value[size] = '\0';
    while (sim_put(c, 1, "/key", value)->rc != ERR_OVERLOADED) {
        n++;
    }
    return n;
}

TEST(test_small_writes_leave_room_for_smaller_ones)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    struct proposals *p = &node_of(c, 1)->proposals;

    p->bytes_max = 1;
    assert_in_range(fill_queue(c, 3000), 50, 100);
    assert_in_range(fill_queue(c, 1000), 10, 100);
    assert_in_range(fill_queue(c, 1), 10, 1000);
    assert_in_range(p->bytes, 0, QUEUE_RESERVE_BYTES + QUEUE_SMALL_BYTES);
}

/* The limit falls when the state machine grows. */
TEST(test_small_write_passes_a_queue_whose_limit_has_fallen)
{
    struct sim_cluster *c = CLUSTER(.n = 3);

    node_of(c, 1)->proposals.bytes_max = 2 * QUEUE_RESERVE_BYTES;
    (void)fill_queue(c, QUEUE_SMALL_BYTES);
    node_of(c, 1)->proposals.bytes_max = 1;
    assert_false(sim_put(c, 1, "/small", "v")->done);
}

TEST(test_reserve_returns_when_its_writes_are_proposed_or_expire)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    struct proposals *p = &node_of(c, 1)->proposals;

    p->bytes_max = 1;
    (void)fill_queue(c, 3000);
    while (p->n > 0) {
        raftnode_finish(node_of(c, 1),
                        container_of(p->writes.next, struct request, link),
                        ERR_TIMED_OUT);
    }
    assert_in_range(fill_queue(c, 3000), 50, 100);
    (void)led_by_1(c);
    p->bytes_max = 1;
    assert_in_range(fill_queue(c, 3000), 50, 100);
}

static uint64_t last_index(struct sim_cluster *c)
{
    return rawnode_last_entry_id(node_of(c, 1)->raw).index;
}

/* The follower stores all entries at once, but nothing is committed. */
TEST(test_uncommitted_entries_do_not_block_their_commit)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .window_bytes = {[1] = WINDOW});
    const struct entry_id end = {SIM_FEED_TERM, 1003};
    struct sim_node *n = &c->nodes[1];

    sim_isolate(c, 1, true);
    sim_settle(c);
    sim_feed_append(n, end.term, (struct entry_id){1, 3}, 1000, 3);
    sim_feed_append(n, end.term, end, 1, 3);
    assert_int_equal(last_index(c), end.index);
    /* The leader may have lost the acknowledgement, so it gets another one. */
    assert_int_equal(n->node->writer.acked.to, 2);
    assert_int_equal(n->node->writer.acked.index, end.index);
    /* A later leader commits the entries only with one of its own. */
    sim_feed_append(n, end.term + 1, end, 1, 3);
    assert_int_equal(last_index(c), end.index + 1);
}

/* Messages that arrive before the first turn must find the window full. */
TEST(test_a_start_counts_the_entries_that_are_not_applied)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .window_bytes = {[1] = WINDOW});

    sim_isolate(c, 1, true);
    sim_settle(c);
    sim_feed_append(&c->nodes[1], SIM_FEED_TERM, (struct entry_id){1, 3}, 1000,
                    3);
    sim_stop(c, 1);
    sim_start_now(c, 1, false);
    assert_true(node_of(c, 1)->flow.logged > 2 * WINDOW);
}

/* A snapshot keeps old versions in memory until it is saved. */
TEST(test_entries_wait_for_a_snapshot_if_memory_is_short)
{
    for (uint64_t slow = 1; slow <= 2; slow++) {
        struct sim_cluster *c =
            led_by_1(CLUSTER(.n = 3, .level = 3, .late_writes = true));
        struct sim_node *n = &c->nodes[slow];

        put_each(c, 1, 5);
        machine_of(n->node)->store_bytes = 1;
        c->hung[slow] = true;
        n->node->take.is_lost = true;
        sim_settle(c);
        assert_int_equal(n->node->take.state, TAKE_SAVING);
        uint64_t before = rawnode_last_entry_id(n->node->raw).index;
        struct sim_op *op = put(c, 3, 0);
        sim_settle(c);
        assert_int_equal(rawnode_last_entry_id(n->node->raw).index, before);
        c->hung[slow] = false;
        sim_run(c, 5);
        expect_success(&op, 1);
        sim_expect_equal_maps(c);
    }
}

/* The limit holds between ticks, and while the small member is away. */
TEST(test_history_fits_the_smallest_member)
{
    const uint64_t room = WINDOW * WINDOWS_PER_ROOM;
    struct sim_cluster *c = led_by_1(
        CLUSTER(.n = 3, .level = 3, .history_bytes = GiB,
                .history_ticks = 100000, .max_data = {0, GiB, GiB, room},
                .room = {0, GiB, GiB, room}, .window_bytes = {[1] = WINDOW}));

    sim_stop(c, 3);
    sim_run(c, 3);
    put_each(c, 1, 1000);
    assert_in_range(kvstore_history_bytes(machine_store(node_of(c, 2))),
                    room / 3, room / 4 * 3);
}

/* The log of the leader holds only a few entries. */
TEST(test_small_leader_waits_for_a_member_but_not_for_long)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(.n = 3, .level = 3, .late_writes = true,
                         .spare_log_bytes = WINDOW, .catchup_entries = 10000,
                         .window_bytes = {0, WINDOW, WINDOW, WINDOW}));
    struct raftnode *leader = node_of(c, 1);
    struct sim_op *ops[100];

    leader->cfg.log_bytes = 4 * WINDOW;
    for (unsigned round = 0; round < 2; round++) {
        uint64_t snapshot = node_of(c, 3)->newest.index;

        c->hung[3] = true;
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
            ops[i] = put(c, 1, i);
        }
        sim_run(c, 3);
        assert_false(ops[99]->done);
        assert_in_range(leader->log.bytes, 4 * WINDOW, 6 * WINDOW);
        c->hung[3] = round == 1;
        sim_run(c, 30);
        expect_success(ops, ARRAY_LEN(ops));
        assert_int_equal(node_of(c, 3)->newest.index, snapshot);
        assert_int_equal(node_of(c, 3)->applied == leader->applied, round == 0);
    }
    /* A member that makes no progress delays the others only once. */
    leader->compaction.patient_at = 0;
    put_each(c, 1, 200);
    c->hung[3] = false;
    sim_run(c, 30);
    sim_expect_equal_maps(c);
}
