/* Check that a node names the reason for which its writes have waited. Whole
 * nodes run in one process (tests/lib/sim_cluster.h). */

#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define SECOND_MS 1000

TEST(test_ordinary_write_waits_for_nothing)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);

    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    sim_run(c, 1);
    assert_null(raftnode_explain_wait(c->nodes[leader].node, SECOND_MS));
}

TEST(test_wait_for_a_leader)
{
    struct sim_cluster *c = CLUSTER(.n = 3);

    sim_isolate(c, 1, true);
    (void)sim_put(c, 1, "/a", "1");
    sim_run(c, 2);
    assert_string_equal(raftnode_explain_wait(c->nodes[1].node, SECOND_MS),
                        "a leader");
}

TEST(test_reason_is_not_given_to_later_requests)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);
    struct raftnode *node = c->nodes[leader].node;

    c->lost = RAFT_MSG_TIMEOUT_NOW;
    assert_true(raftnode_hand_over_to(node, sim_other(leader)));
    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    assert_string_equal(raftnode_explain_wait(node, SECOND_MS),
                        "a transfer of leadership");
    sim_run(c, 2 * SIM_ELECTION_TICKS);
    assert_null(raftnode_explain_wait(node, SECOND_MS));
}
