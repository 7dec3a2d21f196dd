/* Check in a simulated cluster that nodes without data do not found a second
 * cluster beside a member that has data, in any order of starts. */

#include "src/node/policy/bootstrap.h"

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

/* Node 3 cannot reach node 1, and is forced to campaign, but node 2 has seen
 * the data and does not vote. */
TEST(test_one_node_that_has_seen_the_data_refuses_its_vote)
{
    struct sim_cluster *c = one_with_data(3);

    start_with_data(c);
    sim_start_now(c, 2, false);
    sim_start_now(c, 3, false);
    sim_run(c, 1);
    raftnode_report_older_cluster(c->nodes[2].node, 1);
    assert_false(bootstrap_may_be_new(c->nodes[2].node));
    assert_false(sim_force_founding(c, 3));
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
    assert_false(sim_force_founding(c, 2)); /* node 3 has seen the data */
    sim_stop(c, 3);
    sim_start_now(c, 3, false);
    assert_true(sim_force_founding(c, 2));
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

/* Return a new cluster of `n` members, of which 1 and further ones are down. */
static struct sim_cluster *without_first(uint64_t n, uint64_t n_missing)
{
    struct sim_cluster *c = CLUSTER(.n = n, .level = 3, .is_stopped = true);

    for (uint64_t id = n_missing + 1; id <= n; id++) {
        sim_start_now(c, id, false);
    }
    return c;
}

TEST(test_founders_wait_for_all_and_name_the_missing)
{
    struct sim_cluster *c = without_first(5, 2);
    const char *text = "waiting for member 1 and member 2, which do not";
    const char *why;

    assert_none_leads(c, 1000);
    assert_contains(c->nodes[3].last_error, text);
    assert_false(raftnode_has_cluster_state(c->nodes[3].node, &why));
    assert_contains(why, text);
    sim_start_now(c, 1, false);
    assert_none_leads(c, 100);
    sim_start_now(c, 2, false);
    assert_int_not_equal(sim_elect(c), 0);
}

TEST(test_force_lets_a_majority_found)
{
    struct sim_cluster *c = without_first(3, 1);

    assert_true(sim_force_founding(c, 2));
    sim_start_now(c, 1, false);
    assert_int_not_equal(sim_elect(c), 0);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
}

TEST(test_plain_permission_is_no_force)
{
    struct sim_cluster *c = without_first(3, 1);

    for (int i = 0; i < 50; i++) {
        bootstrap_permit(c->nodes[2].node, INIT_PLAIN);
        assert_none_leads(c, 10);
    }
}

TEST(test_force_is_not_left_behind)
{
    struct sim_cluster *c = without_first(3, 2);

    assert_false(sim_force_founding(c, 3));
    assert_contains(raftnode_explain_no_leader(c->nodes[3].node), "member 2");
    sim_run(c, (unsigned)(c->nodes[3].node->founding.permitted_until -
                          c->nodes[3].node->now));
    sim_start_now(c, 2, false);
    assert_none_leads(c, 500);
}

/* A founder that makes no checks, like one of release 0.8 after its wait, gets
 * no vote while the member with the data is down. */
TEST(test_no_vote_while_a_founder_is_missing)
{
    struct sim_cluster *c = without_first(3, 1);

    c->nodes[2].node->cfg.level = 1;
    assert_none_leads(c, 500);
    assert_int_equal(core_state(c->nodes[3].node).hard.vote, RAFT_NONE);
}

/* Nodes 2 and 3 have voted, but never got an entry from a leader. Node 1 may
 * have led, so they still wait for it. */
TEST(test_first_election_does_not_end_the_wait)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    c->lost = RAFT_MSG_VOTE_RESP;
    sim_start_all(c);
    sim_run(c, 5 * SIM_ELECTION_TICKS);
    assert_true(core_state(c->nodes[2].node).hard.term > 1);
    sim_stop(c, 1);
    c->lost = 0;
    assert_none_leads(c, 500);
}
