/* Check that a new or restarted cluster elects a leader without an election
 * timeout, and how long a node holds requests after its start.
 *
 * Whole nodes run in one process (tests/lib/sim_cluster.h). */

#include "src/node/policy/startup.h"

#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define HELD 1 /* value of `result` until the callback */

static struct request request;
static int result;

static void on_done(struct request *req, int rc)
{
    (void)req;
    result = rc;
}

static void hold(struct sim_cluster *c, uint64_t id, unsigned needs)
{
    sim_settle(c);
    assert_true(startup_awaits(c->nodes[id].node, needs));
    result = HELD;
    startup_hold(c->nodes[id].node, &request, needs, on_done);
}

/* Return a cluster of three, in which only 2 and 3 have just started again. */
static struct sim_cluster *restart_two(void)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    sim_run(c, 10);
    for (uint64_t id = 1; id <= 3; id++) {
        sim_crash(c, id, SIM_CRASH_KEEP);
    }
    sim_start_now(c, 2, false);
    sim_start_now(c, 3, false);
    return c;
}

TEST(test_first_leader_without_a_tick)
{
    for (size_t n = 1; n <= 7; n++) {
        struct sim_cluster *c = CLUSTER(.n = n, .level = 3, .is_stopped = true);

        for (uint64_t id = n; id >= 1; id--) {
            assert_int_equal(sim_end_timer(c), 0);
            sim_start_now(c, id, false);
            sim_settle(c);
        }
        assert_int_equal(sim_end_timer(c), 1);
        assert_int_equal(raftnode_leader(c->nodes[n].node), 1);
        assert_int_equal(c->nodes[n].node->term, 2);
        assert_int_equal(startup_lacks(c->nodes[n].node), 0);
    }
}

TEST(test_restarted_majority_elects_before_the_timeout)
{
    struct sim_cluster *c = restart_two();

    sim_run(c, 5);
    assert_int_equal(raftnode_leader(c->nodes[3].node), 2);
    assert_int_equal(startup_lacks(c->nodes[3].node), STARTUP_MEMBERS);
}

TEST(test_restarted_follower_does_not_campaign)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    sim_run(c, 10);
    sim_crash(c, 2, SIM_CRASH_KEEP);
    sim_start_now(c, 2, false);
    sim_run(c, 10);
    assert_int_equal(c->nodes[2].node->failover.n_ranks, 0);
    assert_int_equal(raftnode_leader(c->nodes[2].node), 1);
}

TEST(test_held_until_the_member_connects)
{
    struct sim_cluster *c = restart_two();

    hold(c, 3, STARTUP_LEADER | STARTUP_MEMBERS);
    assert_int_equal(sim_put_now(c, 3, "/a", "1"), 0);
    assert_int_equal(result, HELD);
    sim_start_now(c, 1, false);
    sim_settle(c);
    assert_int_equal(result, 0);
}

TEST(test_member_that_is_down_is_not_awaited_for_long)
{
    struct sim_cluster *c = restart_two();

    hold(c, 3, STARTUP_LEADER | STARTUP_MEMBERS);
    sim_run(c, 30);
    assert_int_equal(result, 0);
    assert_false(startup_awaits(c->nodes[3].node, STARTUP_MEMBERS));
}

TEST(test_behind_until_it_has_caught_up)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t id = sim_other(leader);

    sim_crash(c, id, SIM_CRASH_KEEP);
    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    c->lost = RAFT_MSG_APP;
    c->lost_to = id;
    sim_start_now(c, id, false);
    struct raftnode *rn = c->nodes[id].node;

    assert_true(startup_is_behind(rn));
    sim_run(c, 100);
    assert_true(startup_is_behind(rn));
    /* A member that never catches up must be able to report why. */
    rn->cfg.tick_ms *= 30;
    assert_false(startup_is_behind(rn));
    rn->cfg.tick_ms /= 30;
    c->lost = 0;
    sim_run(c, 60);
    assert_false(startup_is_behind(rn));
}

TEST(test_not_behind_for_long_without_a_leader)
{
    struct sim_cluster *c = restart_two();

    sim_crash(c, 2, SIM_CRASH_KEEP);
    sim_run(c, 10);
    assert_true(startup_is_behind(c->nodes[3].node));
    sim_run(c, 10);
    assert_false(startup_is_behind(c->nodes[3].node));
    c->nodes[3].node->applying.recovered++;
    assert_true(startup_is_behind(c->nodes[3].node));
}

TEST(test_deadline_without_a_leader)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    sim_start_now(c, 1, false);
    unsigned ticks = (unsigned)c->nodes[1].node->cfg.request_timeout_ticks;

    hold(c, 1, STARTUP_LEVEL);
    sim_run(c, ticks);
    assert_int_equal(result, 0);
    hold(c, 1, STARTUP_LEVEL | STARTUP_LEADER);
    sim_run(c, ticks - 1);
    assert_int_equal(result, HELD);
    sim_run(c, 1);
    assert_int_equal(result, ERR_NO_LEADER);
    hold(c, 1, STARTUP_LEVEL);
    sim_stop(c, 1);
    assert_int_equal(result, ERR_STOPPED);
}
