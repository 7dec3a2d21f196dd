/* Check in a simulated cluster that nodes without data do not found a second
 * cluster beside a member that has data, in any order of starts. */

#include "src/node/policy/founding.h"

#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* Let node 1 found a cluster of its own and write a key, and stop it. Return a
 * cluster whose later nodes list `n` members. */
static struct sim_cluster *one_with_data(uint64_t n)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .is_stopped = true);

    sim_start_all(c);
    sim_run(c, 50);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_stop(c, 1);
    c->o.n = n;
    return c;
}

static void start_with_data(struct sim_cluster *c)
{
    uint64_t n = c->o.n;

    c->o.n = 1;
    sim_start_now(c, 1, false);
    c->o.n = n;
}

/* Report to all new nodes what their transport notices when it connects to node
 * 1. */
static void report_data(struct sim_cluster *c)
{
    sim_run(c, 1);
    for (uint64_t id = 2; id <= c->o.n; id++) {
        if (c->nodes[id].node != NULL) {
            raftnode_report_older_cluster(c->nodes[id].node, 1);
        }
    }
}

static void assert_none_leads(struct sim_cluster *c, unsigned ticks)
{
    for (unsigned i = 0; i < ticks; i++) {
        sim_run(c, 1);
        for (uint64_t id = 2; id <= c->o.n; id++) {
            if (c->nodes[id].node != NULL) {
                assert_int_equal(raftnode_leader(c->nodes[id].node), 0);
            }
        }
    }
}

TEST(test_new_nodes_wait_beside_one_that_has_data)
{
    for (uint64_t n = 3; n <= 4; n++) {
        struct sim_cluster *c = one_with_data(n);

        start_with_data(c);
        for (uint64_t id = 2; id <= n; id++) {
            sim_start_now(c, id, false);
            report_data(c);
        }
        assert_none_leads(c, 500);
    }
}

TEST(test_the_node_with_data_starts_last)
{
    for (uint64_t n = 3; n <= 4; n++) {
        struct sim_cluster *c = one_with_data(n);

        for (uint64_t id = 2; id <= n; id++) {
            sim_start_now(c, id, false);
        }
        assert_none_leads(c, 100);
        start_with_data(c);
        report_data(c);
        assert_none_leads(c, 500);
    }
}

/* Node 3 cannot reach node 1, and finally campaigns, but node 2 has seen the
 * data and does not vote. */
TEST(test_one_node_that_has_seen_the_data_refuses_its_vote)
{
    struct sim_cluster *c = one_with_data(3);

    start_with_data(c);
    sim_start_now(c, 2, false);
    sim_start_now(c, 3, false);
    sim_run(c, 1);
    raftnode_report_older_cluster(c->nodes[2].node, 1);
    assert_none_leads(c, 500);
}

/* The node with the data is lost. The log repeats what the operator can do. */
TEST(test_the_node_with_data_is_lost)
{
    struct sim_cluster *c = one_with_data(3);
    struct sim_node *two = &c->nodes[2];

    start_with_data(c);
    sim_start_now(c, 2, false);
    sim_start_now(c, 3, false);
    report_data(c);
    sim_stop(c, 1);
    for (int i = 0; i < 3; i++) {
        two->last_error[0] = '\0';
        sim_run(c, 700);
        assert_contains(two->last_error, "member 1 already has a cluster");
    }
    sim_stop(c, 2);
    sim_start_now(c, 2, false);
    assert_none_leads(c, 500); /* node 3 has seen the data */
    sim_stop(c, 3);
    sim_start_now(c, 3, false);
    assert_int_not_equal(sim_elect(c), 0);
}

TEST(test_new_cluster_after_the_directory_was_corrected)
{
    struct sim_cluster *c = one_with_data(3);

    start_with_data(c);
    sim_start_now(c, 2, false);
    sim_start_now(c, 3, false);
    report_data(c);
    assert_none_leads(c, 300);
    sim_stop(c, 1);
    sim_vfs_free(c->nodes[1].disk);
    c->nodes[1].disk = sim_vfs_new();
    sim_start_now(c, 1, false);
    assert_int_not_equal(sim_elect(c), 0);
}

TEST(test_three_new_nodes_start_at_once)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    sim_start_all(c);
    sim_run(c, 40);
    assert_int_not_equal(raftnode_leader(c->nodes[1].node), 0);
}

/* A machine that has failed does not prevent a new cluster. */
TEST(test_a_majority_founds_after_a_while)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    sim_start_now(c, 1, false);
    sim_start_now(c, 2, false);
    sim_run(c, 100);
    assert_int_equal(raftnode_leader(c->nodes[1].node), 0);
    assert_int_not_equal(sim_elect(c), 0);
    sim_start_now(c, 3, false);
    assert_int_not_equal(sim_elect(c), 0);
    assert_int_equal(sim_put_now(c, 3, "/a", "1"), 0);
}
