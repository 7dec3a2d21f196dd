/* Check that a member that has lost its disk, and restarts with --join, does no
 * harm. It must not elect a leader that lacks acknowledged entries, or help a
 * replaced leader to commit. Whole clusters run in memory. */

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "src/raft/raft_internal.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* Size of a value, which is large enough that the log is sent in several
 * messages. */
#define LONG 600000

static struct raftnode *node(struct sim_cluster *c, uint64_t id)
{
    return c->nodes[id].node;
}

static uint64_t last(struct sim_cluster *c, uint64_t id)
{
    return memory_storage_last_index(&node(c, id)->log);
}

static void lose_disk(struct sim_cluster *c, uint64_t id)
{
    sim_vfs_free(c->nodes[id].disk);
    c->nodes[id].disk = sim_vfs_new();
}

static struct sim_cluster *three(uint64_t snapshot_count)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 2, .segment_bytes = 1 << 22,
                .snapshot_count = snapshot_count);

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 10);
    assert_int_equal(node(c, 1)->membership.identity.level, 2);
    return c;
}

static void put_long(struct sim_cluster *c, int n)
{
    char *value = xcalloc(1, LONG + 1);

    memset(value, 'x', LONG);
    for (int i = 0; i < n; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "/%d", i);
        assert_int_equal(sim_put_now(c, 1, key, value), 0);
    }
    sim_run(c, 10);
    xfree(value);
}

/* Let node `id` become leader. Only this node and `voter` get ticks, and only
 * the timer of node `id` expires. */
static void have_lead(struct sim_cluster *c, uint64_t id, uint64_t voter)
{
    for (int i = 0; i < 1000 && !raftnode_is_leader(node(c, id)); i++) {
        raftnode_tick(node(c, id));
        raftnode_on_timer(node(c, id));
        if (i % 4 == 0) {
            raftnode_tick(node(c, voter));
        }
        for (int j = 0; j < 20 && !raftnode_is_leader(node(c, id)); j++) {
            (void)sim_round(c);
        }
    }
    assert_true(raftnode_is_leader(node(c, id)));
}

/* Leave only nodes 2 and 3, which lack the committed write of /a. Node 3 has
 * lost its disk, and has received only the beginning of the log again. */
static struct sim_cluster *lose_all_but_a_part(uint64_t snapshot_count)
{
    struct sim_cluster *c = three(snapshot_count);

    put_long(c, 4);
    sim_stop(c, 2);
    assert_int_not_equal(sim_elect(c), 0);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_stop(c, 1);
    sim_stop(c, 3);
    lose_disk(c, 3);
    sim_start_now(c, 1, false);
    sim_start_now(c, 2, false);
    have_lead(c, 1, 2);
    c->cut[1][2] = c->cut[2][1] = true;
    sim_start_now(c, 3, true);
    for (int i = 0; i < 1000 && last(c, 3) == 0; i++) {
        if (i % 20 == 0) {
            raftnode_tick(node(c, 1));
        }
        (void)sim_round(c);
    }
    assert_true(last(c, 3) > 0);
    assert_true(last(c, 3) < last(c, 1));
    sim_crash(c, 1, SIM_CRASH_KEEP);
    c->cut[1][2] = c->cut[2][1] = false;
    return c;
}

static void expect_all_well(struct sim_cluster *c)
{
    sim_start_now(c, 1, false);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    sim_expect(c, 2, "/a", "1");
    assert_false(node(c, 3)->membership.is_joining);
    sim_expect_equal_maps(c);
}

TEST(test_a_part_of_the_log_is_not_enough)
{
    struct sim_cluster *c = lose_all_but_a_part(0);

    sim_run(c, 200);
    assert_int_equal(raftnode_leader(node(c, 2)), 0);
    expect_all_well(c);
}

/* A joining node drops entries that follow an uncommitted one. If it rejected
 * them, the leader would send more. */
TEST(test_uncommitted_entries_get_no_answer)
{
    struct sim_cluster *c = three(0);
    uint64_t leader = sim_elect(c);
    uint64_t lost = leader % 3 + 1;
    struct raft_message m = {
        .type = RAFT_MSG_APP, .from = leader, .to = lost, .commit = 3};

    sim_run(c, 5);
    sim_stop(c, lost);
    lose_disk(c, lost);
    sim_stop(c, lost % 3 + 1);
    sim_start_now(c, lost, true);
    assert_true(node(c, lost)->membership.is_joining);
    m.index = 3;
    assert_true(join_guard_screen(node(c, lost), &m));
    m.index = 4;
    assert_false(join_guard_screen(node(c, lost), &m));
}

TEST(test_a_restart_does_not_forget_it)
{
    struct sim_cluster *c = lose_all_but_a_part(0);

    sim_crash(c, 3, SIM_CRASH_DROP);
    sim_start_now(c, 3, false);
    sim_run(c, 200);
    assert_int_equal(raftnode_leader(node(c, 2)), 0);
    sim_stop(c, 3);
    sim_start_now(c, 3, true);
    sim_run(c, 200);
    assert_int_equal(raftnode_leader(node(c, 2)), 0);
    expect_all_well(c);
}

/* A snapshot has everything that was committed when it was taken, but not what
 * was acknowledged later. */
TEST(test_a_snapshot_is_not_enough)
{
    struct sim_cluster *c = lose_all_but_a_part(3);

    assert_true(node(c, 3)->newest.index > 0);
    sim_run(c, 200);
    assert_int_equal(raftnode_leader(node(c, 2)), 0);
    expect_all_well(c);
}

/* Connect node 3, which has lost its disk, only to node 1. Node 1 still acts as
 * leader, although node 2 has replaced it. */
static struct sim_cluster *wake_a_replaced_leader(void)
{
    struct sim_cluster *c = three(0);

    for (uint64_t id = 1; id <= 3; id++) {
        sim_stop(c, id);
    }
    sim_start_now(c, 1, false);
    sim_start_now(c, 2, false);
    have_lead(c, 1, 2);
    sim_settle(c);
    sim_isolate(c, 1, true);
    sim_start_now(c, 3, false); /* it acknowledges nothing to node 1 */
    have_lead(c, 2, 3);
    assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
    sim_stop(c, 3);
    lose_disk(c, 3);
    sim_isolate(c, 1, false);
    sim_isolate(c, 2, true);
    sim_start_now(c, 3, true);
    return c;
}

/* Run for longer than an election timeout. Node 1 continues to lead, because
 * node 3 responds. */
static void hear_the_replaced_leader(struct sim_cluster *c)
{
    for (int i = 0; i < 30; i++) {
        raftnode_tick(node(c, 1));
        raftnode_tick(node(c, 3));
        sim_settle(c);
    }
    assert_int_equal(raftnode_leader(node(c, 3)), 1);
    assert_true(node(c, 3)->membership.is_joining);
}

TEST(test_does_not_commit_for_a_replaced_leader)
{
    struct sim_cluster *c = wake_a_replaced_leader();
    struct sim_op *put = sim_put(c, 1, "/b", "2");

    hear_the_replaced_leader(c);
    assert_false(put->done);
}

/* A voter that has lost data must not request reads, because its request would
 * confirm a replaced leader (rawnode_confirm_by_read). */
TEST(test_does_not_read_from_a_replaced_leader)
{
    struct sim_cluster *c = wake_a_replaced_leader();
    struct sim_op *get = sim_get(c, 3, "/a");

    hear_the_replaced_leader(c);
    assert_false(get->done);
}

TEST(test_votes_again)
{
    struct sim_cluster *c = three(0);
    uint64_t leader = sim_elect(c);
    uint64_t victim = sim_other(leader);

    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    sim_stop(c, victim);
    lose_disk(c, victim);
    sim_stop(c, leader); /* it assumes that the victim has its entries */
    sim_start_now(c, leader, false);
    assert_int_not_equal(sim_elect(c), 0);
    sim_start_now(c, victim, true);
    sim_run(c, 30);
    assert_false(node(c, victim)->membership.is_joining);
    assert_false(
        vfs_exists(sim_vfs_base(c->nodes[victim].disk), "snap/joining"));
    sim_stop(c, 3);
    assert_int_not_equal(sim_elect(c), 0);
    assert_int_equal(sim_put_now(c, victim, "/b", "2"), 0);
    sim_expect(c, victim, "/a", "1");
}

static void (*real_send)(void *ctx, const struct raft_message *m, size_t n);

static void lose_proposals(void *ctx, const struct raft_message *m, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (m[i].type != RAFT_MSG_PROP) {
            real_send(ctx, &m[i], 1);
        }
    }
}

/* The delay between the proposals of its entry does not grow without limit. */
TEST(test_joining_ends_soon_after_a_long_fault)
{
    struct sim_cluster *c = three(0);
    uint64_t leader = sim_elect(c);
    uint64_t victim = sim_other(leader);

    sim_stop(c, victim);
    lose_disk(c, victim);
    sim_stop(c, leader); /* it assumes that the victim has its entries */
    sim_start_now(c, leader, false);
    assert_int_not_equal(sim_elect(c), 0);
    sim_start_now(c, victim, true);
    real_send = node(c, victim)->peers.send;
    node(c, victim)->peers.send = lose_proposals;
    sim_run(c, 700);
    assert_true(node(c, victim)->membership.is_joining);
    node(c, victim)->peers.send = real_send;
    sim_run(c, 170);
    assert_false(node(c, victim)->membership.is_joining);
}

/* Clients get no data from a node that is joining, because it has nothing at
 * first, and then an old state. */
TEST(test_knows_its_cluster_when_it_has_caught_up)
{
    struct sim_cluster *c = lose_all_but_a_part(0);
    const char *why = "";

    assert_int_equal(roster_size(&node(c, 3)->roster), 3);
    assert_false(raftnode_has_cluster_state(node(c, 3), &why));
    assert_contains(why, "caught up");
    assert_false(raftnode_healthy(node(c, 3), &why));
    assert_true(raftnode_alive(node(c, 3), &why));
    expect_all_well(c);
    assert_true(raftnode_has_cluster_state(node(c, 3), &why));
    assert_true(raftnode_healthy(node(c, 3), &why));
}

/* After a restart, entries that had already been applied are applied again. */
TEST(test_is_up_to_date_when_it_has_read_its_log)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    const char *why = "";

    assert_int_equal(sim_elect(c), 1);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    assert_true(raftnode_is_up_to_date(node(c, 1), &why));
    sim_stop(c, 1);
    sim_start_now(c, 1, false);
    assert_true(raftnode_has_cluster_state(node(c, 1), &why));
    assert_false(raftnode_is_up_to_date(node(c, 1), &why));
    assert_contains(why, "reads its log");
    sim_settle(c);
    assert_true(raftnode_is_up_to_date(node(c, 1), &why));
}

/* The node starts before it is added to the cluster. */
TEST(test_knows_its_cluster_when_it_is_a_member)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 1);
    const char *why = "";

    assert_int_equal(sim_elect(c), 1);
    sim_start_now(c, 2, true);
    sim_run(c, 10);
    assert_false(raftnode_has_cluster_state(node(c, 2), &why));
    assert_contains(why, "is it a member there?");
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_run(c, 30);
    assert_true(raftnode_has_cluster_state(node(c, 2), &why));
}

/* A joining node that becomes a voter votes at once, because a cluster of two
 * needs both votes. */
TEST(test_new_member_is_not_held_up)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 2);

    assert_int_equal(sim_elect(c), 1);
    sim_run(c, 10);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_start_now(c, 2, true);
    assert_true(node(c, 2)->membership.is_joining);
    node(c, 2)->members->joining.proposed_in = node(c, 1)->term;
    node(c, 2)->members->joining.retry_at = UINT64_MAX;
    sim_run(c, 40);
    assert_int_equal(node(c, 1)->conf_state.voters.n, 1);
    assert_true(node(c, 2)->membership.is_joining);
    propose_change(node(c, 1), CONF_CHANGE_ADD_NODE, 2, NULL);
    sim_run(c, 10);
    assert_int_equal(node(c, 1)->conf_state.voters.n, 2);
    assert_false(node(c, 2)->membership.is_joining);
    assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
}

/* A lost proposal is repeated soon, even if the member has waited for a leader
 * for a day. */
TEST(test_repeats_its_proposal_soon)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 2);

    assert_int_equal(sim_elect(c), 1);
    sim_run(c, 10);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_start_now(c, 2, true);
    real_send = node(c, 2)->peers.send;
    node(c, 2)->peers.send = lose_proposals;
    node(c, 2)->now = 24 * 60 * 60 * 10; /* ticks of 100 ms */
    sim_run(c, 10);
    assert_int_equal(raftnode_leader(node(c, 2)), 1);
    assert_true(node(c, 2)->membership.is_joining);
    node(c, 2)->peers.send = real_send;
    sim_run(c, 2 * SIM_ELECTION_TICKS);
    assert_false(node(c, 2)->membership.is_joining);
}

/* Let node 2 join while the transport reports its proposals as lost, as it does
 * if the first heartbeat arrives before the connection back to the leader. */
static struct sim_cluster *join_with_reported_losses(void)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 2);

    assert_int_equal(sim_elect(c), 1);
    sim_run(c, 10);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    c->lost = RAFT_MSG_PROP;
    sim_start_now(c, 2, true);
    sim_run(c, 10);
    assert_true(node(c, 2)->membership.is_joining);
    c->lost = 0;
    return c;
}

TEST(test_repeats_its_proposal_at_once_after_a_reported_loss)
{
    struct sim_cluster *c = join_with_reported_losses();

    sim_run(c, 3);
    assert_false(node(c, 2)->membership.is_joining);
}

/* The leader can neither commit nor compact, and the link loses other messages
 * than the proposals. */
TEST(test_reported_losses_do_not_fill_the_log)
{
    struct sim_cluster *c = wake_a_replaced_leader();
    uint64_t before = last(c, 1);

    for (int i = 0; i < 1000; i++) {
        raftnode_report_unreachable(node(c, 3), 1);
        raftnode_tick(node(c, 1));
        raftnode_tick(node(c, 3));
        sim_settle(c);
    }
    assert_int_equal(raftnode_leader(node(c, 3)), 1);
    assert_int_equal(last(c, 1), before + 1);
}

TEST(test_reported_losses_do_not_lengthen_the_delay)
{
    struct sim_cluster *c = join_with_reported_losses();

    real_send = node(c, 2)->peers.send;
    node(c, 2)->peers.send = lose_proposals;
    sim_run(c, 5);
    node(c, 2)->peers.send = real_send;
    raftnode_report_unreachable(node(c, 2), 3); /* not the leader */
    sim_run(c, 3);
    assert_true(node(c, 2)->membership.is_joining);
    sim_run(c, 2 * SIM_ELECTION_TICKS);
    assert_false(node(c, 2)->membership.is_joining);
}

/* At level 1, a new member is a voter at once. It receives messages from its
 * leader, but its responses are lost. The leader steps down, and needs this
 * vote to lead again. */
TEST(test_the_time_of_its_leader_runs_out)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 1);

    assert_int_equal(sim_elect(c), 1);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    c->o.level = 2;
    c->cut[2][1] = true;
    sim_start_now(c, 2, true);
    sim_run(c, 30);
    assert_true(node(c, 2)->membership.is_joining);
    assert_int_equal(raftnode_leader(node(c, 2)), 1);
    assert_int_equal(raftnode_leader(node(c, 1)), RAFT_NONE);
    c->cut[2][1] = false;
    assert_int_equal(sim_elect(c), 1);
    assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
}

/* A node that has received only the beginning of the log may lack the cluster
 * id. The others must still accept it as a member. */
TEST(test_a_part_of_the_log_is_no_other_cluster)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .catchup_entries = 100);
    uint64_t victim = 1; /* the first entry adds it */
    struct hello others;
    struct hello own;

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 50); /* all have the identity */
    sim_stop(c, victim);
    lose_disk(c, victim);
    uint64_t leader = sim_elect(c);
    /* A new leader does not assume that the victim still has its entries. */
    raftnode_hand_over(node(c, leader), HANDOVER_SHUTDOWN);
    sim_run(c, 5);
    leader = sim_elect(c);
    assert_int_not_equal(leader, 0);
    struct raft *r = &node(c, leader)->raw->raft;
    r->max_msg_size = 1; /* one entry at a time */
    struct progress *pr = tracker_progress(&r->trk, victim);
    progress_become_probe(pr);
    pr->next = 1;
    c->cut[victim][leader] = true; /* so that it gets only one entry */
    sim_start_now(c, victim, true);
    raft_bcast_append(r);
    sim_settle(c);
    assert_int_equal(last(c, victim), 1);
    for (int i = 0; i < 2; i++) {
        others = sim_node_hello(&c->nodes[leader]);
        own = sim_node_hello(&c->nodes[victim]);
        assert_int_equal(hello_check(&others, &own), HELLO_WELCOME);
        sim_crash(c, victim, SIM_CRASH_KEEP);
        sim_start_now(c, victim, true);
    }
    c->cut[victim][leader] = false;
    r->max_msg_size = 1 << 20;
    sim_run(c, 100);
    sim_expect_equal_maps(c);
}

TEST(test_does_not_take_the_lead)
{
    struct sim_cluster *c = lose_all_but_a_part(0);
    struct raft_message m = {
        .type = RAFT_MSG_TIMEOUT_NOW, .to = 3, .from = 1, .term = 0};

    m.term = node(c, 3)->term;
    assert_int_equal(raftnode_step(node(c, 3), &m), ERR_REFUSED);
    sim_run(c, 50);
    assert_int_equal(raftnode_leader(node(c, 2)), 0);
    assert_contains(c->nodes[3].last_error, "first started without data");
}

/* A joining node does not campaign, even when it notices that the process of
 * its leader has ended. */
TEST(test_does_not_stand_for_election)
{
    struct sim_cluster *c = lose_all_but_a_part(0);

    assert_int_equal(raftnode_leader(node(c, 3)), 1);
    assert_true(id_list_contains(&node(c, 3)->conf_state.voters, 3));
    raftnode_report_gone(node(c, 3), 1);
    assert_int_equal(sim_end_timer(c), 0);
    expect_all_well(c);
}
