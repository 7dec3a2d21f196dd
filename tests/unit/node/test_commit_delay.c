/* Check that a commit index usually reaches the followers with the next
 * entries, at once if clients wait for it, and that a distant follower commits
 * before its leader. Time passes only in sim_run, so sim_settle does not end
 * the delay. */

#include "src/node/loop/send.h"
#include "src/node/policy/commit_delay.h"

#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "src/node/state.h"
#include "src/raft/raft_internal.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static struct sim_cluster *cluster;
static struct raftnode *leader;
static struct raftnode *follower;

static void begin(void **state)
{
    cluster = CLUSTER(.n = 3, .level = 3, .delays_messages = true);
    leader = cluster->nodes[sim_elect(cluster)].node;
    follower = cluster->nodes[sim_other(leader->id)].node;
    sim_run(cluster, 20); /* until the first entries are applied */
}

FIXTURE(begin, NULL);

/* Write a key at the leader, and wait for the response, but not for time. */
static void put(void)
{
    struct sim_op *op = sim_put(cluster, leader->id, "/a", "1");

    sim_settle(cluster);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
    sim_op_free(cluster, op);
}

/* Check how many entries the follower does not know to be committed. */
static void expect_behind(uint64_t n)
{
    assert_int_equal(follower->applied + n, leader->applied);
}

TEST(test_next_entries_have_the_commit_index)
{
    put();
    expect_behind(1);
    put();
    expect_behind(1);
    assert_int_equal(leader->commit_delay.n, 2); /* one for each follower */
}

TEST(test_delay_ends_without_another_write)
{
    put();
    raftnode_on_commit_timer(leader);
    sim_settle(cluster);
    expect_behind(0);
    assert_int_equal(leader->commit_delay.n, 0);
}

/* If the leader syncs on its event loop, the timer of replaced messages can
 * expire in the same turn as the next entry is committed. */
TEST(test_timer_of_replaced_messages_ends_no_later_delay)
{
    struct raft_message m = {.type = RAFT_MSG_APP,
                             .from = leader->id,
                             .to = follower->id,
                             .term = leader->term};

    assert_int_equal(leader->commit_delay.n, 0);
    raftnode_on_commit_timer(leader);
    assert_true(commit_delay_hold(leader, &m));
    send_delayed(leader);
    assert_int_equal(leader->commit_delay.n, 1);
}

/* A linearizable read at the leader sends heartbeats, which have the commit
 * index. */
TEST(test_heartbeat_replaces_the_message)
{
    put();
    sim_expect(cluster, leader->id, "/a", "1");
    expect_behind(0);
    assert_int_equal(leader->commit_delay.n, 0);
}

TEST(test_clients_of_a_follower_do_not_wait)
{
    struct sim_op *op;

    put();
    op = sim_get(cluster, follower->id, "/a");
    sim_settle(cluster);
    assert_true(op->done);
    expect_behind(0);
    put();
    expect_behind(0);
    sim_run(cluster, 3);
    put();
    expect_behind(1);
    op = sim_put(cluster, follower->id, "/a", "2");
    sim_settle(cluster);
    assert_true(op->done);
}

static void take_events(struct watcher *w)
{
    watcher_take_all(w);
}

TEST(test_watchers_of_a_follower_do_not_wait)
{
    static const struct watch_owner owner = {.go_on = take_events};
    struct watcher w = {0};

    watcher_start_prefix(&w, machine_watches(follower), &owner,
                         (struct bytes){0}, 1);
    sim_run(cluster, 2); /* the leader learns of it by a heartbeat */
    put();
    expect_behind(0);
    watcher_stop(&w);
    sim_run(cluster, 4);
    put();
    expect_behind(1);
}

/* A removed member gets the commit index of its removal, although the leader
 * disconnects from it. */
TEST(test_removal_does_not_wait)
{
    struct sim_op *op = sim_member(cluster, leader->id, REQUEST_REMOVE_MEMBER,
                                   follower->id, NULL);

    sim_settle(cluster);
    assert_true(op->done);
    assert_false(roster_has(&follower->roster, follower->id));
}

/* Clients of any member may wait for the first commit of a new leader. */
TEST(test_first_commits_of_a_leader_do_not_wait)
{
    assert_true(raftnode_hand_over_to(leader, follower->id));
    sim_settle(cluster);
    assert_true(raftnode_is_leader(follower));
    assert_int_equal(follower->commit_delay.n, 0);
    expect_behind(0);
}

TEST(test_draining_leader_keeps_no_message)
{
    raftnode_drain(leader);
    put();
    expect_behind(0);
}

/* --- announcements --- */

static void make_distant(void)
{
    for (uint64_t id = 1; id <= 3; id++) {
        cluster->nodes[id].is_distant = true;
    }
}

static uint64_t announced(const struct raftnode *rn)
{
    return rn->raw->raft.announced;
}

/* Return the number of rounds until `op` succeeds. Each message takes one. */
static int rounds_for(struct sim_op *op)
{
    int n = 0;

    for (; !op->done; n++) {
        assert_true(n < 10);
        (void)sim_round(cluster);
    }
    assert_int_equal(op->rc, 0);
    sim_settle(cluster);
    return n;
}

TEST(test_write_at_a_distant_follower_is_as_fast_as_at_the_leader)
{
    int at_leader = rounds_for(sim_put(cluster, leader->id, "/a", "1"));

    assert_int_equal(rounds_for(sim_put(cluster, follower->id, "/a", "2")),
                     at_leader + 2);
    assert_int_equal(announced(leader), 0);
    make_distant();
    assert_int_equal(rounds_for(sim_put(cluster, follower->id, "/a", "3")),
                     at_leader);
}

TEST(test_only_writers_and_watchers_get_announcements)
{
    static const struct watch_owner owner = {.go_on = take_events};
    struct watcher w = {0};

    make_distant();
    put();
    sim_expect(cluster, follower->id, "/a", "1");
    put();
    assert_int_equal(announced(leader), 0);

    watcher_start_prefix(&w, machine_watches(follower), &owner,
                         (struct bytes){0}, 1);
    sim_run(cluster, 2);
    put();
    assert_int_equal(announced(follower), leader->applied);
    assert_int_equal(
        announced(cluster->nodes[6 - leader->id - follower->id].node), 0);
    watcher_stop(&w);
    sim_run(cluster, 4);
    put();
    assert_int_equal(announced(leader), leader->applied - 1);
}

/* Confirm a write at the follower while the leader gets no acknowledgements. */
static void write_unknown_to_the_leader(void)
{
    make_distant();
    put();
    cluster->lost = RAFT_MSG_APP_RESP;
    (void)rounds_for(sim_put(cluster, follower->id, "/a", "2"));
    assert_int_equal(follower->applied, core_state(leader).hard.commit + 1);
}

/* [raft-rules FC-3] */
TEST(test_reads_at_all_members_see_a_write_that_a_follower_has_confirmed)
{
    struct sim_op *op;

    write_unknown_to_the_leader();
    sim_expect(cluster, follower->id, "/a", "2");
    sim_expect(cluster, 6 - leader->id - follower->id, "/a", "2");
    op = sim_get(cluster, leader->id, "/a");
    sim_settle(cluster);
    assert_false(op->done);
    cluster->lost = 0;
    sim_run(cluster, 2);
    assert_true(op->done);
    assert_memory_equal(op->value, "2", 1);
}

/* The leader announces three entries that reach no follower. The next leader
 * has only one entry in their place. [raft-rules FC-5] */
TEST(test_read_is_repeated_if_its_entry_is_lost_with_the_leader)
{
    struct sim_op *op;

    make_distant();
    (void)rounds_for(sim_put(cluster, follower->id, "/a", "1"));
    for (int i = 0; i < 3; i++) {
        (void)sim_put(cluster, leader->id, "/b", "lost");
    }
    cluster->lost = RAFT_MSG_APP;
    op = sim_get(cluster, follower->id, "/a");
    sim_settle(cluster);
    assert_int_equal(announced(leader), leader->applied + 3);
    assert_int_equal(op->req.base.stage, REQUEST_READ_CONFIRMED);
    sim_crash(cluster, leader->id, SIM_CRASH_DROP);
    cluster->lost = 0;
    (void)sim_elect(cluster);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
}

/* An announcement may commit the first entry of an append that is in flight. */
TEST(test_append_that_begins_before_the_commit_is_taken)
{
    struct raft_log *log = &leader->raw->raft.log;
    struct raft_message m = {.type = RAFT_MSG_APP,
                             .from = leader->id,
                             .to = follower->id,
                             .term = leader->term,
                             .log_term = leader->term,
                             .index = leader->applied};

    put();
    sim_run(cluster, 2);
    expect_behind(0);
    cluster->lost = RAFT_MSG_APP;
    (void)sim_put(cluster, leader->id, "/a", "2");
    sim_settle(cluster);
    assert_int_equal(raft_log_entries(log, m.index + 1, UINT64_MAX, &m.entries),
                     0);
    assert_int_equal(m.entries.len, 2);
    assert_int_equal(raftnode_step(follower, &m), 0);
    assert_int_equal(rawnode_last_entry_id(follower->raw).index, m.index + 2);
    raft_message_release(&m);
}
