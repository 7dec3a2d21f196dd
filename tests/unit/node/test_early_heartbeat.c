/* Goal: a member that starts need not wait for its leader's next tick. Method:
 * whole nodes run in one process, and exchange messages without any tick. */

#include "proto/peer_hello.h"
#include "src/node/members/members.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static struct sim_cluster *c;
static uint64_t leader;

static void begin(void)
{
    c = CLUSTER(.n = 3, .level = 3);
    leader = sim_elect(c);
    sim_run(c, 3 * SIM_ELECTION_TICKS);
}

/* Start the member `id`, and let the leader get the hello of its process. */
static void start(uint64_t id, bool joins)
{
    sim_start_now(c, id, joins);
    struct hello h = sim_node_hello(&c->nodes[id]);

    h.process = 77;
    members_report_hello(c->nodes[leader].node, &h);
    sim_settle(c);
}

TEST(test_restarted_member_serves_without_a_tick)
{
    const char *why;

    begin();
    uint64_t id = sim_other(leader);

    sim_stop(c, id);
    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    sim_run(c, 3);
    start(id, false);
    assert_true(raftnode_healthy(c->nodes[id].node, &why));
}

TEST(test_new_member_gets_its_vote_without_a_tick)
{
    begin();
    assert_int_equal(sim_member_now(c, leader, REQUEST_ADD_MEMBER, 4), 0);
    sim_run(c, 3);
    start(4, true);
    while (sim_end_timer(c) != 0) {
        sim_settle(c);
    }
    assert_true(id_list_contains(raftnode_voters(c->nodes[leader].node), 4));
}

static void delay_reading(void *ctx, struct sim_node *n)
{
    (void)ctx;
    (void)n;
}

TEST(test_learner_that_still_reads_its_snapshot_is_not_flooded)
{
    c = CLUSTER(.n = 3, .level = 3, .snapshot_count = 5, .catchup_entries = 1);
    leader = sim_elect(c);
    sim_run(c, 3 * SIM_ELECTION_TICKS);
    assert_int_equal(sim_member_now(c, leader, REQUEST_ADD_MEMBER, 4), 0);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    }
    sim_run(c, 3);
    uint64_t before = c->nodes[leader].node->applied;

    sim_start_now(c, 4, true);
    c->nodes[4].hooks.read = delay_reading;
    sim_run(c, 5);
    assert_in_range(c->nodes[leader].node->applied - before, 1, 10);

    c->nodes[4].hooks.read = NULL;
    assert_true(sim_node_read(&c->nodes[4]));
    sim_run(c, 3 * SIM_ELECTION_TICKS);
    assert_true(id_list_contains(raftnode_voters(c->nodes[leader].node), 4));
}
