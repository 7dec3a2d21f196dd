/* Check that a node notices that its disk was set back. Whole nodes run in one
 * process, and one of them gets an earlier copy of its disk. */

#include "src/node/members/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* Let members 1 and 3 confirm a write that member 2 lacks. Then stop member 1,
 * and start member 3, with the disk that it had before if `sets_back` is set.
 * Member 2 has seen member 3 commit the write. */
static struct sim_cluster *restart_3(uint64_t list, bool sets_back)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .seats[3].list = list);
    struct sim_vfs *image;
    struct hello seen;

    while (sim_elect(c) != 1) {
        assert_true(raftnode_hand_over_to(c->nodes[sim_elect(c)].node, 1));
        sim_run(c, 5);
    }
    sim_run(c, 3 * SIM_ELECTION_TICKS);
    image = sim_vfs_clone(c->nodes[3].disk);
    c->cut[1][2] = true;
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_run(c, 2);
    seen = sim_node_hello(&c->nodes[3]);
    members_report_hello(c->nodes[2].node, &seen);
    sim_stop(c, 1);
    sim_crash(c, 3, SIM_CRASH_DROP);
    sim_vfs_free(sets_back ? c->nodes[3].disk : image);
    if (sets_back) {
        c->nodes[3].disk = image;
    }
    sim_start_now(c, 3, false);
    c->nodes[3].last_error[0] = '\0';
    sim_run(c, 6 * SIM_ELECTION_TICKS);
    return c;
}

TEST(test_node_with_a_seat_stops_before_it_votes)
{
    struct sim_cluster *c = restart_3(77, true);
    const char *why;

    assert_int_equal(raftnode_get_condition(c->nodes[3].node, &why),
                     RAFTNODE_FAILED);
    assert_int_equal(raftnode_get_failure(c->nodes[3].node),
                     SITUATION_ENTRIES_LOST);
    assert_contains(why, "set back");
    assert_int_equal(raftnode_leader(c->nodes[2].node), RAFT_NONE);
}

TEST(test_other_node_only_warns)
{
    struct sim_cluster *c = restart_3(0, true);
    const char *why;

    assert_true(raftnode_alive(c->nodes[3].node, &why));
    assert_contains(c->nodes[3].last_error, "set back");
}

TEST(test_crash_is_no_rollback)
{
    sim_expect(restart_3(77, false), 3, "/a", "1");
}

TEST(test_voters_displace_others_from_a_full_list)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    struct raftnode *rn = c->nodes[1].node;
    struct hello_peers *peers = &rn->members->peers;
    struct hello h;

    sim_run(c, 5 * SIM_ELECTION_TICKS);
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        peers->ids[i] = i == 0 ? 2 : 100 + i;
        peers->kept[i] = 1000;
    }
    h = sim_node_hello(&c->nodes[3]);
    members_report_hello(rn, &h);
    assert_int_equal(peers->ids[1], 3);
    assert_int_equal(peers->kept[1], h.kept);
    h = sim_node_hello(&c->nodes[2]);
    members_report_hello(rn, &h);
    assert_int_equal(peers->kept[0], 1000); /* a lower number is ignored */
}
