/* Goal: a node with --members listens to a peer only after their histories were
 * compared, and does not campaign while it is held back. Method: whole nodes
 * run in one process, and the tests take the part of src/autopilot. */

#include "src/node/members/history_admission.h"

#include "src/node/members/state.h"
#include "src/node/machine_services.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define LIST    77
#define TIMEOUT SIM_ELECTION_TICKS

static struct sim_cluster *c;

static struct raftnode *node(uint64_t id)
{
    return c->nodes[id].node;
}

/* Start three nodes that have no --members, and let member 1 lead. */
static void start(void)
{
    c = CLUSTER(.n = 3, .level = 3);
    while (sim_elect(c) != 1) {
        assert_true(raftnode_hand_over_to(node(sim_elect(c)), 1));
        sim_run(c, 5);
    }
    sim_run(c, 3 * TIMEOUT);
}

/* Give --members to 1 and 2 only. So they compare each other, but not 3. */
static void start_seated(void)
{
    start();
    for (uint64_t id = 1; id <= 2; id++) {
        node(id)->cfg.seat.list = c->o.seats[id].list = LIST;
    }
    struct hello h = sim_node_hello(&c->nodes[2]);

    members_report_hello(node(1), &h);
    admission_decide(node(1), 2, true);
    sim_run(c, 2);
}

/* Return what member 2 thinks of member 1. */
static enum admission_state state_of_1(void)
{
    const struct admission *a = admission_at(node(2), 0);

    assert_non_null(a);
    assert_int_equal(a->id, 1);
    assert_null(admission_at(node(2), 1));
    return a->state;
}

static bool does_2_follow(void)
{
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_run(c, 3);
    return raftnode_last_index(node(2)) == raftnode_last_index(node(1));
}

static void start_admitted(void)
{
    start_seated();
    admission_decide(node(2), 1, true);
}

/* --- admission --- */

TEST(test_nodes_without_members_need_no_comparison)
{
    start();
    assert_null(admission_at(node(2), 0));
    assert_true(admission_is_granted(node(2), 1));
}

TEST(test_messages_count_only_after_the_comparison)
{
    start_seated();
    assert_int_equal(state_of_1(), ADMISSION_UNCOMPARED);
    assert_false(admission_is_granted(node(2), 1));
    assert_false(does_2_follow());
    admission_decide(node(2), 1, true);
    assert_true(admission_is_granted(node(2), 1));
    assert_true(does_2_follow());
}

TEST(test_leader_is_known_as_soon_as_it_is_admitted)
{
    start_seated();
    (void)rawnode_forget_leader(node(2)->raw);
    sim_run(c, 1);
    assert_int_equal(raftnode_leader(node(2)), RAFT_NONE);
    admission_decide(node(2), 1, true);
    sim_settle(c);
    assert_int_equal(raftnode_leader(node(2)), 1);
}

TEST(test_old_heartbeat_is_not_released)
{
    start_seated();
    sim_isolate(c, 2, true);
    (void)rawnode_forget_leader(node(2)->raw);
    sim_run(c, 3);
    admission_decide(node(2), 1, true);
    sim_settle(c);
    assert_int_equal(raftnode_leader(node(2)), RAFT_NONE);
}

TEST(test_parted_peer_stays_ignored)
{
    start_admitted();
    admission_decide(node(2), 1, false);
    assert_false(does_2_follow());
    sim_run(c, 5 * TIMEOUT);
    assert_int_equal(state_of_1(), ADMISSION_PARTED);
}

TEST(test_parted_peer_does_not_help_to_commit)
{
    start_admitted();
    admission_decide(node(1), 2, false);
    sim_isolate(c, 3, true);
    struct sim_op *op = sim_put(c, 1, "/a", "1");

    sim_run(c, 3);
    assert_int_equal(raftnode_last_index(node(2)),
                     raftnode_last_index(node(1)));
    assert_false(op->done);
}

TEST(test_requests_of_clients_pass_before_the_comparison)
{
    start_seated();
    assert_true(admission_screen(
        node(2), &(struct raft_message){.type = RAFT_MSG_PROP, .from = 1}));
    assert_true(admission_screen(
        node(2),
        &(struct raft_message){.type = RAFT_MSG_READ_INDEX, .from = 1}));
    assert_false(admission_screen(
        node(2), &(struct raft_message){.type = RAFT_MSG_VOTE, .from = 1}));
}

TEST(test_new_process_is_compared_again)
{
    start_admitted();
    struct hello h = sim_node_hello(&c->nodes[1]);

    members_report_hello(node(2), &h);
    assert_int_equal(state_of_1(), ADMISSION_ADMITTED);
    h.process++;
    members_report_hello(node(2), &h);
    assert_int_equal(state_of_1(), ADMISSION_UNCOMPARED);
    h.list = 0; /* it was restarted without --members */
    members_report_hello(node(2), &h);
    assert_true(admission_is_granted(node(2), 1));
}

TEST(test_peer_is_compared_again_after_its_absence)
{
    start_admitted();
    sim_isolate(c, 2, true);
    sim_run(c, 2 * TIMEOUT);
    assert_int_equal(state_of_1(), ADMISSION_ABSENT);
    sim_isolate(c, 2, false);
    sim_run(c, 2);
    assert_int_equal(state_of_1(), ADMISSION_UNCOMPARED);
}

TEST(test_claim_of_a_longer_log_counts_only_on_one_line)
{
    for (int is_on_one_line = 0; is_on_one_line <= 1; is_on_one_line++) {
        start_admitted();
        struct hello h = sim_node_hello(&c->nodes[1]);
        const char *why;

        h.peers.ids[0] = 2;
        h.peers.kept[0] = raftnode_last_index(node(2)) + 1;
        members_report_hello(node(2), &h);
        assert_int_equal(state_of_1(), ADMISSION_UNCOMPARED);
        assert_true(raftnode_alive(node(2), &why));
        admission_decide(node(2), 1, is_on_one_line);
        assert_int_equal(raftnode_alive(node(2), &why), !is_on_one_line);
    }
}

/* --- held campaigns --- */

TEST(test_held_nodes_do_not_campaign)
{
    start();
    uint64_t term = node(1)->term;

    raftnode_hold_campaign(node(2), true);
    raftnode_hold_campaign(node(3), true);
    sim_crash(c, 1, SIM_CRASH_DROP);
    sim_run(c, 10 * TIMEOUT);
    assert_int_equal(node(2)->term, term);
    assert_int_equal(node(3)->term, term);

    /* Member 2 is still held, but votes. */
    node(2)->cfg.seat.list = LIST;
    raftnode_hold_campaign(node(3), false);
    sim_run(c, 10 * TIMEOUT);
    assert_int_equal(sim_elect(c), 3);
}

TEST(test_held_vote_goes_only_to_a_log_that_is_long_enough)
{
    start();
    uint64_t last = raftnode_last_entry(node(3)).index;

    raftnode_hold_campaign(node(2), true);
    node(2)->cfg.seat.list = LIST;
    admission_hold_votes(node(2), last + 1);
    sim_crash(c, 1, SIM_CRASH_DROP);
    sim_run(c, 10 * TIMEOUT);
    assert_false(raftnode_is_leader(node(3)));

    admission_hold_votes(node(2), last);
    sim_run(c, 10 * TIMEOUT);
    assert_true(raftnode_is_leader(node(3)));
}

/* Return whether member 2 would pass a message of member 1 on to raft. */
static bool is_heard(enum raft_message_type type, uint64_t term)
{
    struct raft_message m = {.type = type, .from = 1, .to = 2, .term = term};

    return admission_screen(node(2), &m);
}

TEST(test_vote_of_a_doubted_peer_is_not_counted)
{
    start_admitted();
    uint64_t next = node(2)->term + 1;

    admission_doubt(node(2), 1, true);
    assert_false(is_heard(RAFT_MSG_PRE_VOTE_RESP, next));
    assert_false(is_heard(RAFT_MSG_VOTE_RESP, next));
    assert_true(does_2_follow());
    admission_doubt(node(2), 1, false);
    assert_true(is_heard(RAFT_MSG_PRE_VOTE_RESP, next));
    assert_true(is_heard(RAFT_MSG_VOTE_RESP, next));
}

TEST(test_vote_counts_only_in_a_term_after_the_admission)
{
    start_admitted();
    assert_false(is_heard(RAFT_MSG_VOTE_RESP, node(2)->term));
    assert_true(is_heard(RAFT_MSG_VOTE_RESP, node(2)->term + 1));
}

/* The peer that makes the claim may need minutes to load its data. */
TEST(test_no_vote_while_a_claim_of_a_longer_log_is_open)
{
    start_admitted();
    uint64_t next = node(2)->term + 1;
    struct hello h = sim_node_hello(&c->nodes[3]);

    h.list = LIST;
    h.peers = (struct hello_peers){.ids = {2}, .kept = {1000}};
    members_report_hello(node(2), &h);
    assert_false(is_heard(RAFT_MSG_VOTE, next));
    assert_false(is_heard(RAFT_MSG_VOTE_RESP, next));
    admission_decide(node(2), 3, false);
    assert_true(is_heard(RAFT_MSG_VOTE, next));
    assert_true(is_heard(RAFT_MSG_VOTE_RESP, next));
}

TEST(test_held_leader_keeps_leading)
{
    start();
    raftnode_hold_campaign(node(1), true);
    sim_run(c, 10 * TIMEOUT);
    assert_int_equal(sim_elect(c), 1);
}
