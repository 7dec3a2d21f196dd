/* Goal: a member that lacks data of its leader does not report that it is
 * healthy. Method: whole nodes in one process. The network loses the snapshots
 * or entries that a member needs after it was away. */

#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static const char *why_unhealthy(const struct sim_cluster *c, uint64_t id)
{
    const char *why;

    return raftnode_healthy(c->nodes[id].node, &why) ? "" : why;
}

TEST(test_member_that_lacks_data)
{
    static const struct {
        unsigned n_writes;
        enum raft_message_type lost;
        bool stays; /* the process runs on, but without a connection */
    } cases[] = {
        {40, RAFT_MSG_SNAP, false},
        {3, RAFT_MSG_APP, false},
        {40, RAFT_MSG_SNAP, true},
    };

    for_each_row (i, cases) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .snapshot_count = 10,
                    .catchup_entries = 5);
        uint64_t leader = sim_elect(c);
        uint64_t away = sim_other(leader);

        sim_run(c, 3 * SIM_ELECTION_TICKS);
        assert_string_equal(why_unhealthy(c, away), "");
        if (cases[i].stays) {
            sim_isolate(c, away, true);
        } else {
            sim_stop(c, away);
        }
        for (unsigned n = 0; n < cases[i].n_writes; n++) {
            assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
        }
        sim_run(c, 3 * SIM_ELECTION_TICKS);
        c->lost = cases[i].lost;
        c->lost_to = away;
        if (cases[i].stays) {
            sim_isolate(c, away, false);
        } else {
            sim_start_now(c, away, false);
        }
        for (unsigned n = 0; n < 100; n++) {
            sim_run(c, 1);
            assert_string_not_equal(why_unhealthy(c, away), "");
        }
        assert_contains(why_unhealthy(c, away), "data that its leader has");
        assert_string_equal(why_unhealthy(c, leader), "");
        c->lost = 0;
        for (unsigned n = 0; n < 1000 && *why_unhealthy(c, away) != '\0'; n++) {
            sim_run(c, 1);
        }
        assert_string_equal(why_unhealthy(c, away), "");
    }
}

/* The comparison is no request of a client, so a stopping node does not wait
 * for it. */
TEST(test_end_does_not_wait)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);

    sim_stop(c, other);
    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    c->lost = RAFT_MSG_APP;
    sim_start_now(c, other, false);
    sim_run(c, 5);
    assert_int_equal(raftnode_pending(c->nodes[other].node), 1);
    raftnode_drain(c->nodes[other].node);
    sim_run(c, 5);
    assert_int_equal(raftnode_pending(c->nodes[other].node), 0);
}
