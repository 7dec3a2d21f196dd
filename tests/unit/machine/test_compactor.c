/* Check when the history is compacted if that happens only at intervals, as in
 * etcd's place. Nodes run in one process, and time is counted in ticks. */

#include "src/kv/kvstore.h"
#include "proto/command.h"
#include "src/base/text.h"
#include "src/machine/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define INTERVAL 300 /* ticks */

static struct sim_cluster *c;

static void set_interval(uint64_t id)
{
    struct kv_machine *m = machine_of(c->nodes[id].node);

    m->retention.every_ms = INTERVAL * m->cfg->tick_ms;
}

static const struct kvstore *store_at(uint64_t id)
{
    return machine_store(c->nodes[id].node);
}

/* Write once in each tick. */
static void write_for(uint64_t id, unsigned ticks)
{
    for (unsigned i = 0; i < ticks; i++) {
        assert_int_equal(sim_put_now(c, id, "/key", "value"), 0);
        sim_run(c, 1);
    }
}

TEST(test_length_is_enforced_at_intervals)
{
    c = CLUSTER(.n = 1, .level = 3, .history_revisions = 10,
                .history_ticks = 100 * INTERVAL);
    assert_int_equal(sim_elect(c), 1);
    set_interval(1);
    for (int round = 0; round < 3; round++) {
        uint64_t before = kvstore_compacted(store_at(1));

        write_for(1, INTERVAL / 2);
        assert_int_equal(kvstore_compacted(store_at(1)), before);
        sim_run(c, INTERVAL / 2 + 5);
        assert_int_equal(kvstore_compacted(store_at(1)),
                         kvstore_revision(store_at(1)) - 10);
    }
}

TEST(test_age_is_enforced_at_intervals)
{
    unsigned n_compactions = 0;

    c = CLUSTER(.n = 1, .level = 3, .history_ticks = INTERVAL);
    assert_int_equal(sim_elect(c), 1);
    set_interval(1);
    for (unsigned i = 0; i < 4 * INTERVAL + 10; i++) {
        uint64_t before = kvstore_compacted(store_at(1));

        write_for(1, 1);
        uint64_t after = kvstore_compacted(store_at(1));

        if (after != before) {
            n_compactions++;
            assert_in_range(kvstore_revision(store_at(1)) - after, INTERVAL,
                            INTERVAL + INTERVAL / 4);
        }
    }
    /* When the first interval ends, no revision is old enough. */
    assert_int_equal(n_compactions, 3);
}

TEST(test_size_does_not_wait_for_the_interval)
{
    c = CLUSTER(.n = 1, .level = 3, .history_bytes = 2000);
    assert_int_equal(sim_elect(c), 1);
    set_interval(1);
    write_for(1, INTERVAL / 2);
    assert_true(kvstore_compacted(store_at(1)) > INTERVAL / 4);
}

TEST(test_new_leader_continues_the_interval)
{
    c = CLUSTER(.n = 3, .level = 3, .history_revisions = 10,
                .history_ticks = 100 * INTERVAL);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);

    for (uint64_t id = 1; id <= 3; id++) {
        set_interval(id);
    }
    write_for(leader, INTERVAL / 2);
    sim_stop(c, leader);
    sim_run(c, INTERVAL / 2 + 5);
    assert_int_equal(kvstore_compacted(store_at(other)),
                     kvstore_revision(store_at(other)) - 10);
}

/* --- the history that an undo needs --- */

static void on_part_written(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
}

/* Let node `id` write a part of an undo that is not the last one. Returns the
 * revision that the undo needs. */
static uint64_t begin_undo(uint64_t id)
{
    struct txn_op op = {.kind = TXN_OP_PUT, .put = {.key = text_bytes("/u")}};
    struct command part = {.kind = COMMAND_TXN, .txn = {.success = {&op, 1}}};
    struct kv_request req = {0};

    write_for(id, 1);
    part.txn.undo_to = kvstore_revision(store_at(id));
    kv_request_command(c->nodes[id].node, &req, &part, on_part_written);
    raftnode_submit(c->nodes[id].node, &req.base);
    sim_settle(c);
    return part.txn.undo_to;
}

TEST(test_next_leader_keeps_the_history_of_an_undo_for_ten_minutes)
{
    c = CLUSTER(.n = 3, .level = 3, .history_bytes = 2000);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);
    unsigned minute =
        (unsigned)(60000 / machine_of(c->nodes[other].node)->cfg->tick_ms);
    uint64_t to = begin_undo(leader);

    sim_stop(c, leader);
    sim_run(c, minute);
    write_for(other, 100);
    sim_run(c, 8 * minute - 100);
    assert_int_equal(kvstore_compacted(store_at(other)), to);
    sim_run(c, minute + 10);
    assert_true(kvstore_compacted(store_at(other)) > to);
}

TEST(test_data_limit_overrules_an_undo)
{
    c = CLUSTER(.n = 1, .level = 3, .history_bytes = 2000,
                .max_data = {[1] = 6000});
    assert_int_equal(sim_elect(c), 1);
    uint64_t to = begin_undo(1);

    write_for(1, 200);
    assert_true(kvstore_compacted(store_at(1)) > to);
}
