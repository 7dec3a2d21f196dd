/* Check that a cluster gets out of links that lose only large messages, and
 * that slow links and disks depose no leader. Whole nodes run in one
 * process. */

#include "src/node/policy/stalled_leader.h"

#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define TIMEOUT SIM_ELECTION_TICKS
#define MTU     1400

static struct sim_cluster *c;
static uint64_t old;  /* the first leader */
static uint64_t term; /* its term */

static void begin(size_t n, uint64_t level)
{
    c = CLUSTER(.n = n, .level = level, .late_writes = true);
    old = sim_elect(c);
    assert_int_equal(sim_put_now(c, old, "/k", "old"), 0);
    sim_run(c, 10 * TIMEOUT);
    term = raftnode_term(c->nodes[old].node);
}

/* Return the id that is `i` places after that of the first leader. */
static uint64_t follower(uint64_t i)
{
    return (old - 1 + i) % c->o.n + 1;
}

static struct sim_op *put_large(uint64_t id)
{
    char value[2 * MTU] = {0};

    memset(value, 'v', sizeof(value) - 1);
    return sim_put(c, id, "/large", value);
}

static void lose_large_from(uint64_t id)
{
    for (uint64_t to = 1; to <= c->o.n; to++) {
        c->mtu[id][to] = MTU;
    }
}

static const char *reason(uint64_t id)
{
    const char *why = "";

    return raftnode_healthy(c->nodes[id].node, &why) ? "" : why;
}

static bool still_leads(void)
{
    return raftnode_is_leader(c->nodes[old].node) &&
           raftnode_term(c->nodes[old].node) == term;
}

/* Run the ticks, and the timers of the elections. */
static void run(unsigned ticks)
{
    for (unsigned i = 0; i < ticks; i++) {
        sim_run(c, 1);
        if (sim_end_timer(c) != 0) {
            sim_settle(c);
        }
    }
}

TEST(test_leader_that_cannot_commit_steps_down)
{
    for (size_t i = 0; i < 6; i++) {
        begin(3 + i / 2, i % 2 * 3);
        lose_large_from(old);
        (void)put_large(old);
        run(2 * TIMEOUT);
        assert_true(still_leads());
        run(3);
        assert_false(still_leads());
        run(2 * TIMEOUT);
        assert_int_equal(sim_put_now(c, follower(1), "/k", "new"), 0);
        run(100 * TIMEOUT);
        assert_int_equal(raftnode_term(c->nodes[old].node), term + 1);
        sim_expect(c, old, "/k", "new");
    }
}

/* The old leader has the longest log, so it would win every election. */
TEST(test_failed_leader_does_not_campaign)
{
    begin(3, 3);
    lose_large_from(old);
    (void)put_large(old);
    run(2 * TIMEOUT + 3);
    for (int i = 0; i < 5 * TIMEOUT; i++) {
        assert_int_equal(c->nodes[old].node->soft.role, RAFT_FOLLOWER);
        run(1);
    }
    assert_int_equal(sim_put_now(c, follower(1), "/k", "new"), 0);
}

TEST(test_two_of_five_behind_the_fault)
{
    begin(5, 3);
    for (uint64_t i = 2; i < 5; i++) {
        c->mtu[old][follower(i)] = c->mtu[follower(1)][follower(i)] = MTU;
    }
    (void)put_large(old);
    run(9 * TIMEOUT);
    uint64_t leader = raftnode_leader(c->nodes[old].node);
    assert_true(leader != old && leader != follower(1));
    assert_int_equal(sim_put_now(c, leader, "/k", "new"), 0);
}

/* The followers cannot reach each other, so the old leader must return. It
 * then waits longer before it steps down again. */
TEST(test_elections_become_rare_if_they_do_not_help)
{
    begin(3, 3);
    c->cut[follower(1)][follower(2)] = c->cut[follower(2)][follower(1)] = true;
    lose_large_from(old);
    (void)put_large(old);
    run(200 * TIMEOUT);
    assert_in_range(raftnode_term(c->nodes[old].node), term + 2, term + 20);
    memset(c->mtu, 0, sizeof(c->mtu));
    run(6 * TIMEOUT);
    assert_int_equal(sim_put_now(c, old, "/k", "new"), 0);
}

TEST(test_leader_without_successor_serves_reads)
{
    begin(3, 3);
    sim_stop(c, follower(2));
    lose_large_from(old);
    (void)put_large(old);
    run(20 * TIMEOUT);
    assert_true(still_leads());
    assert_non_null(strstr(reason(old), "cannot commit"));
    assert_non_null(strstr(c->nodes[old].last_error, "MTU"));
    sim_expect(c, old, "/k", "old");
    memset(c->mtu, 0, sizeof(c->mtu));
    run(3);
    assert_string_equal(reason(old), "");
    assert_string_equal(reason(follower(1)), "");
}

/* The responses of one follower are stuck behind a large proposal. Those of the
 * other one satisfy the core's check of the quorum. */
TEST(test_one_follower_is_stuck_in_both_directions)
{
    begin(3, 3);
    lose_large_from(old);
    c->mtu[follower(1)][old] = 1;
    (void)put_large(old);
    run(2 * TIMEOUT + 3);
    assert_false(still_leads());
}

TEST(test_follower_without_entries_is_not_healthy)
{
    begin(3, 3);
    uint64_t f = follower(1);

    c->mtu[old][f] = MTU;
    (void)put_large(old);
    run(3 * TIMEOUT + 3);
    for (int i = 0; i < 10 * TIMEOUT; i++) {
        assert_non_null(strstr(reason(f), "MTU"));
        assert_string_equal(reason(old), "");
        assert_string_equal(reason(follower(2)), "");
        run(1);
    }
    assert_non_null(strstr(c->nodes[f].last_error, "MTU"));
    /* Without a connection, we must not blame the MTU. */
    c->is_undialed[old] = true;
    assert_non_null(strstr(reason(f), "has not yet connected"));
    c->is_undialed[old] = false;
    assert_true(still_leads());
    c->mtu[old][f] = 0;
    run(4);
    assert_string_equal(reason(f), "");
}

TEST(test_returning_follower_blames_no_network)
{
    begin(3, 3);
    sim_isolate(c, follower(1), true);
    (void)put_large(old);
    run(10 * TIMEOUT);
    sim_isolate(c, follower(1), false);
    run(5 * TIMEOUT);
    assert_string_equal(reason(follower(1)), "");
    assert_null(strstr(c->nodes[old].last_error, "MTU"));
    assert_null(strstr(c->nodes[follower(1)].last_error, "MTU"));
}

TEST(test_followers_without_reports_get_more_time)
{
    begin(3, 3);
    c->lacks_reports[follower(1)] = c->lacks_reports[follower(2)] = true;
    lose_large_from(old);
    (void)put_large(old);
    run(8 * TIMEOUT);
    assert_true(still_leads());
    run(3);
    assert_false(still_leads());
}

/* Nothing complete reaches the followers, not even heartbeats. */
TEST(test_thin_link_from_the_leader)
{
    begin(3, 3);
    c->cut[old][follower(1)] = c->cut[old][follower(2)] = true;
    (void)put_large(old);
    for (int i = 0; i < 10 * TIMEOUT; i++) {
        raftnode_report_receiving(c->nodes[follower(1)].node, old);
        raftnode_report_receiving(c->nodes[follower(2)].node, old);
        run(1);
        assert_true(still_leads());
        assert_string_equal(reason(old), "");
        assert_string_equal(reason(follower(1)), "");
    }
}

/* The responses of the only follower wait behind its proposal. */
TEST(test_thin_link_to_the_leader)
{
    begin(3, 3);
    sim_stop(c, follower(2));
    c->cut[follower(1)][old] = true;
    (void)put_large(old);
    for (int i = 0; i < 10 * TIMEOUT; i++) {
        raftnode_report_receiving(c->nodes[old].node, follower(1));
        run(1);
        assert_true(still_leads());
        assert_string_equal(reason(old), "");
        assert_string_equal(reason(follower(1)), "");
    }
}

TEST(test_proposals_do_not_hide_lost_entries)
{
    begin(3, 3);
    lose_large_from(old);
    (void)put_large(old);
    for (int i = 0; i < 2 * TIMEOUT + 3; i++) {
        raftnode_report_receiving(c->nodes[old].node, follower(1));
        run(1);
    }
    assert_false(still_leads());
}

TEST(test_hung_disks_of_followers_depose_no_leader)
{
    begin(3, 3);
    c->hung[follower(1)] = c->hung[follower(2)] = true;
    (void)put_large(old);
    run(20 * TIMEOUT);
    assert_non_null(strstr(reason(old), "cannot commit"));
    assert_null(strstr(c->nodes[old].last_error, "MTU"));
    c->hung[follower(1)] = c->hung[follower(2)] = false;
    run(5 * TIMEOUT);
    assert_true(still_leads());
    assert_string_equal(reason(old), "");
}
