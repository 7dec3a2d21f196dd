/* Check to whom a leader hands over, and when a transfer ends. Whole nodes run
 * in one process (tests/lib/sim_cluster.h). A transfer fails if its
 * MsgTimeoutNow is lost. */

#include "src/kv/kvstore.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define ELECTION_TICKS 10 /* as in tests/lib/sim_cluster.c */

static const struct raftnode *node_of(const struct sim_cluster *c, uint64_t id)
{
    return c->nodes[id].node;
}

/* The removal is requested at the leader or at a follower. It completes without
 * a tick, and by then another member leads. Concurrent writes succeed. */
TEST(test_another_member_leads_before_the_removal)
{
    for (unsigned n = 2; n <= 5; n++) {
        for (int by_leader = 0; by_leader < 2; by_leader++) {
            struct sim_cluster *c = CLUSTER(.n = n);
            uint64_t leader = sim_elect(c);
            uint64_t other = sim_other(leader);
            uint64_t at = by_leader ? leader : other;
            const char *why;

            struct sim_op *op =
                sim_member(c, at, REQUEST_REMOVE_MEMBER, leader, NULL);
            (void)sim_round(c);
            struct sim_op *put = sim_put(c, at, "/a", "1");
            sim_settle(c);
            assert_true(op->done);
            assert_int_equal(op->rc, 0);
            assert_true(put->done);
            assert_int_equal(put->rc, 0);
            assert_int_not_equal(raftnode_leader(node_of(c, other)), RAFT_NONE);
            assert_int_not_equal(raftnode_leader(node_of(c, other)), leader);
            assert_true(raftnode_was_removed(node_of(c, other), leader));
            sim_run(c, 5);
            assert_int_equal(raftnode_get_condition(node_of(c, leader), &why),
                             RAFTNODE_REMOVED);
        }
    }
}

/* A former leader has requested its own removal, but does not receive that
 * entry. Its request completes when the other members report the removal. */
TEST(test_answer_of_a_member_that_is_told)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);
    const char *why;

    struct sim_op *op =
        sim_member(c, leader, REQUEST_REMOVE_MEMBER, leader, NULL);
    while (op->req.base.stage != REQUEST_PROPOSED) {
        assert_true(sim_round(c));
    }
    assert_int_not_equal(raftnode_leader(node_of(c, leader)), leader);
    for (uint64_t id = 1; id <= 3; id++) {
        c->cut[id][leader] = true;
    }
    sim_run(c, 2);
    assert_true(raftnode_was_removed(node_of(c, other), leader));
    assert_false(op->done);
    sim_isolate(c, leader, false);
    sim_run(c, 2 * ELECTION_TICKS);
    assert_int_equal(raftnode_get_condition(node_of(c, leader), &why),
                     RAFTNODE_REMOVED);
    sim_stop(c, leader);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
}

/* --- failed transfers of leadership --- */

/* send_no_timeout_now sends all messages but MsgTimeoutNow to this network. */
static struct raftnode_peers network;

static void send_no_timeout_now(void *ctx, const struct raft_message *messages,
                                size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (messages[i].type != RAFT_MSG_TIMEOUT_NOW) {
            network.send(ctx, &messages[i], 1);
        }
    }
}

/* A leader that cannot transfer its leadership is removed nevertheless. */
TEST(test_removed_all_the_same)
{
    for (int by_leader = 0; by_leader < 2; by_leader++) {
        struct sim_cluster *c = CLUSTER(.n = 3);
        uint64_t leader = sim_elect(c);
        uint64_t at = by_leader ? leader : sim_other(leader);
        unsigned wait = by_leader ? ELECTION_TICKS : 2 * ELECTION_TICKS;

        network = c->nodes[leader].node->peers;
        c->nodes[leader].node->peers.send = send_no_timeout_now;
        struct sim_op *op =
            sim_member(c, at, REQUEST_REMOVE_MEMBER, leader, NULL);
        sim_settle(c);
        sim_run(c, wait - 1);
        assert_false(op->done);
        assert_int_equal(raftnode_leader(node_of(c, at)), leader);
        sim_run(c, 1);
        assert_true(op->done);
        assert_int_equal(op->rc, 0);
        assert_true(raftnode_was_removed(node_of(c, at), leader));
    }
}

/* A removal that is repeated soon after a failed transfer does not wait. */
TEST(test_second_request_does_not_wait)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);

    network = c->nodes[leader].node->peers;
    c->nodes[leader].node->peers.send = send_no_timeout_now;
    c->nodes[leader].node->cfg.request_timeout_ticks = ELECTION_TICKS / 2;
    struct sim_op *op =
        sim_member(c, leader, REQUEST_REMOVE_MEMBER, leader, NULL);
    sim_settle(c);
    sim_run(c, ELECTION_TICKS);
    assert_true(op->done);
    assert_int_equal(op->rc, ERR_PROPOSAL_DROPPED);
    op = sim_member(c, leader, REQUEST_REMOVE_MEMBER, leader, NULL);
    sim_settle(c);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
}

/* A removal that is repeated much later waits for a transfer again. */
TEST(test_later_request_waits_again)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);
    struct raftnode *node = c->nodes[leader].node;

    network = node->peers;
    node->peers.send = send_no_timeout_now;
    node->cfg.request_timeout_ticks = ELECTION_TICKS / 2;
    struct sim_op *op =
        sim_member(c, leader, REQUEST_REMOVE_MEMBER, leader, NULL);
    sim_settle(c);
    sim_run(c, 2 * ELECTION_TICKS);
    assert_int_equal(op->rc, ERR_PROPOSAL_DROPPED);
    assert_true(raftnode_is_leader(node));
    node->peers = network;
    op = sim_member(c, leader, REQUEST_REMOVE_MEMBER, leader, NULL);
    sim_settle(c);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
    assert_false(raftnode_is_leader(node)); /* another member took over */
}

/* The first MsgTimeoutNow is lost, so the node offers its leadership again. */
TEST(test_leadership_is_offered_again)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);
    struct raftnode *node = c->nodes[leader].node;

    network = node->peers;
    node->peers.send = send_no_timeout_now;
    assert_true(raftnode_hand_over(node, HANDOVER_SHUTDOWN));
    sim_settle(c);
    assert_true(raftnode_is_leader(node));
    node->peers = network;
    assert_true(raftnode_hand_over(node, HANDOVER_SHUTDOWN));
    sim_settle(c);
    assert_false(raftnode_is_leader(node));
}

/* A member ignores MsgTimeoutNow while it applies a membership change. To the
 * leader this is like a loss, and must cost a tick, not the whole transfer. */
TEST(test_successor_is_told_again)
{
    for (int by_leader = 0; by_leader < 2; by_leader++) {
        struct sim_cluster *c = CLUSTER(.n = 3);
        uint64_t leader = sim_elect(c);
        uint64_t at = by_leader ? leader : sim_other(leader);

        network = c->nodes[leader].node->peers;
        c->nodes[leader].node->peers.send = send_no_timeout_now;
        struct sim_op *op =
            sim_member(c, at, REQUEST_REMOVE_MEMBER, leader, NULL);
        sim_run(c, 2);
        assert_false(op->done);
        c->nodes[leader].node->peers = network;
        sim_run(c, 1);
        assert_false(raftnode_is_leader(node_of(c, leader)));
        assert_true(op->done);
        assert_int_equal(op->rc, 0);
    }
}

/* The successor is not connected yet to voters that have just started. The old
 * leader has stepped down, so nobody may wait for an election timeout. */
TEST(test_successor_asks_for_votes_again)
{
    struct sim_cluster *c = CLUSTER(.n = 5);
    uint64_t leader = sim_elect(c);
    uint64_t next = sim_other(leader);

    for (uint64_t id = 1; id <= 5; id++) {
        c->cut[next][id] = id != leader;
    }
    assert_true(raftnode_hand_over_to(c->nodes[leader].node, next));
    sim_run(c, 2);
    assert_int_equal(raftnode_leader(node_of(c, leader)), RAFT_NONE);
    sim_isolate(c, next, false);
    sim_run(c, 1);
    assert_int_equal(raftnode_leader(node_of(c, leader)), next);
}

/* Requests that a follower forwards during a transfer wait at the leader, and
 * are carried out when the transfer has failed. */
TEST(test_forwarded_requests_outlast_a_failed_transfer)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);
    uint64_t third = 1 + 2 + 3 - leader - other;
    struct raftnode *node = c->nodes[leader].node;

    network = node->peers;
    node->peers.send = send_no_timeout_now;
    assert_true(raftnode_hand_over(node, HANDOVER_SHUTDOWN));
    struct sim_op *put = sim_put(c, other, "/a", "1");
    struct sim_op *removal =
        sim_member(c, other, REQUEST_REMOVE_MEMBER, third, NULL);
    sim_settle(c);
    assert_false(put->done);
    sim_run(c, ELECTION_TICKS + 2);
    assert_true(raftnode_is_leader(node));
    assert_true(put->done && removal->done);
    assert_int_equal(put->rc, 0);
    assert_int_equal(removal->rc, 0);
}

/* --- the end of a transfer, and the choice of the successor --- */

/* Start members 1 to 3, and let member 1 lead for a minute and `ticks`. */
static struct sim_cluster *led_by_first(unsigned ticks)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    sim_run(c, 5 * ELECTION_TICKS);
    rawnode_transfer_leader(c->nodes[sim_elect(c)].node->raw, 1);
    sim_run(c, 60 * ELECTION_TICKS + ticks);
    assert_int_equal(sim_elect(c), 1);
    return c;
}

TEST(test_transfer_ends_with_its_term)
{
    for (unsigned phase = 0; phase < ELECTION_TICKS; phase++) {
        struct sim_cluster *c = led_by_first(phase);
        uint64_t term = node_of(c, 1)->term;

        assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
        sim_settle(c);
        assert_true(raftnode_hand_over_to(c->nodes[2].node, 1));
        sim_settle(c);
        sim_run(c, 4 * ELECTION_TICKS);
        assert_int_equal(sim_elect(c), 1);
        assert_int_equal(node_of(c, 1)->term, term + 2);
    }
}

TEST(test_operator_takes_a_transfer_back)
{
    struct sim_cluster *c = led_by_first(0);

    c->lost = RAFT_MSG_TIMEOUT_NOW;
    assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
    sim_run(c, 2);
    assert_true(raftnode_hand_over_to(c->nodes[1].node, 1));
    c->lost = 0;
    sim_run(c, 4 * ELECTION_TICKS);
    assert_int_equal(sim_elect(c), 1);
}

TEST(test_dead_member_is_not_chosen)
{
    for (unsigned phase = 0; phase < ELECTION_TICKS; phase++) {
        struct sim_cluster *c = led_by_first(phase);

        sim_crash(c, 2, SIM_CRASH_DROP);
        assert_true(raftnode_hand_over(c->nodes[1].node, HANDOVER_SHUTDOWN));
        sim_settle(c);
        assert_int_equal(raftnode_leader(node_of(c, 1)), 3);
    }
}

TEST(test_successor_that_falls_silent_is_replaced)
{
    struct sim_cluster *c = led_by_first(0);

    c->mtu[1][2] = 1; /* it stays connected, like a process that hangs */
    assert_true(raftnode_hand_over(c->nodes[1].node, HANDOVER_SHUTDOWN));
    sim_run(c, ELECTION_TICKS / 2); /* it may be syncing its vote */
    assert_int_equal(raftnode_leader(node_of(c, 1)), 1);
    sim_run(c, 1);
    assert_int_equal(raftnode_leader(node_of(c, 1)), 3);
}

/* The member still becomes the leader if it is back before the deadline. */
TEST(test_absent_successor_delays_no_write)
{
    for (int is_late = 0; is_late < 2; is_late++) {
        struct sim_cluster *c = led_by_first(0);

        sim_stop(c, 2);
        assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
        struct sim_op *put = sim_put(c, 1, "/a", "1");
        sim_settle(c);
        assert_true(put->done);
        assert_int_equal(put->rc, 0);
        sim_run(c, is_late ? 2 * ELECTION_TICKS : ELECTION_TICKS);
        sim_start_now(c, 2, false);
        sim_run(c, ELECTION_TICKS);
        assert_int_equal(sim_elect(c), is_late ? 1 : 2);
    }
}

/* Writes pass between the attempts. */
TEST(test_stopping_leader_tries_until_it_succeeds)
{
    struct sim_cluster *c = led_by_first(0);

    c->lost = RAFT_MSG_TIMEOUT_NOW;
    raftnode_drain(c->nodes[1].node);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_run(c, 3 * ELECTION_TICKS);
    c->lost = 0;
    sim_run(c, 2);
    assert_int_equal(raftnode_leader(node_of(c, 1)), 2);
}

/* The successor may need our vote, which leaves only once it is on our disk. */
TEST(test_stopping_leader_stays_for_the_election)
{
    struct sim_cluster *c = led_by_first(0);

    c->lost = RAFT_MSG_VOTE_RESP;
    raftnode_drain(c->nodes[1].node);
    sim_run(c, 2);
    assert_false(raftnode_is_leader(node_of(c, 1)));
    assert_false(raftnode_is_drained(node_of(c, 1)));
    c->lost = 0;
    sim_run(c, 2);
    assert_int_equal(raftnode_leader(node_of(c, 1)), 2);
    assert_true(raftnode_is_drained(node_of(c, 1)));
}

TEST(test_stopping_leader_does_not_wait_for_a_failed_election)
{
    struct sim_cluster *c = led_by_first(0);

    c->lost = RAFT_MSG_VOTE_RESP;
    raftnode_drain(c->nodes[1].node);
    sim_run(c, ELECTION_TICKS);
    assert_int_equal(raftnode_leader(node_of(c, 1)), RAFT_NONE);
    assert_true(raftnode_is_drained(node_of(c, 1)));
}

TEST(test_stopping_members_do_not_take_turns)
{
    struct sim_cluster *c = led_by_first(0);
    uint64_t term = node_of(c, 1)->term;

    raftnode_drain(c->nodes[2].node);
    raftnode_drain(c->nodes[1].node);
    sim_run(c, 2 * ELECTION_TICKS);
    assert_int_equal(node_of(c, 3)->term, term + 1);
    assert_true(raftnode_is_drained(node_of(c, 1)));
    assert_true(raftnode_is_drained(node_of(c, 2)));
}

TEST(test_removal_replaces_a_transfer_that_hangs)
{
    struct sim_cluster *c = led_by_first(0);

    c->lost = RAFT_MSG_TIMEOUT_NOW;
    c->lost_to = 2;
    assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
    struct sim_op *op = sim_member(c, 3, REQUEST_REMOVE_MEMBER, 1, NULL);
    sim_settle(c);
    assert_true(op->done);
    assert_int_equal(raftnode_leader(node_of(c, 2)), 3);
}
