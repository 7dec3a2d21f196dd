/* Check that a node notices that its disk was set back. Whole nodes run in one
 * process, and one of them gets an earlier copy of its disk. */

#include "proto/lineage.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/node/members/hooks.h"
#include "src/node/members/disk_rollback.h"
#include "src/node/members/state.h"
#include "src/node/storage/peer_positions.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* The disk that member 3 had before restart_3 set it back. */
static struct sim_vfs *newest;

/* Let members 1 and 3 confirm a write that member 2 lacks, and stop them.
 * Member 2 has just seen member 3 commit the write. With `sets_back`, member 3
 * gets the disk that it had before. */
static struct sim_cluster *stop_1_and_3(uint64_t list, bool sets_back)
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
    sim_vfs_free(newest);
    newest = sets_back ? c->nodes[3].disk : image;
    if (sets_back) {
        c->nodes[3].disk = image;
    }
    return c;
}

static void start_3(struct sim_cluster *c)
{
    sim_start_now(c, 3, false);
    c->nodes[3].last_error[0] = '\0';
    sim_run(c, 6 * SIM_ELECTION_TICKS);
}

static struct sim_cluster *restart_3(uint64_t list, bool sets_back)
{
    struct sim_cluster *c = stop_1_and_3(list, sets_back);

    start_3(c);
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
    assert_contains(why, "rolled back");
    assert_int_equal(raftnode_leader(c->nodes[2].node), RAFT_NONE);
}

static void expect_no_start(struct sim_cluster *c)
{
    struct errmsg em;

    assert_int_equal(sim_start(c, 3, false, &em), ERR_INVALID);
    assert_contains(em.text, "rolled back");
}

TEST(test_node_with_a_fixed_id_stops_and_stays_stopped)
{
    struct sim_cluster *c = restart_3(0, true);

    assert_int_equal(raftnode_get_failure(c->nodes[3].node),
                     SITUATION_SET_BACK);
    assert_int_equal(raftnode_leader(c->nodes[2].node), RAFT_NONE);
    sim_stop(c, 2); /* the only node that knew */
    sim_crash(c, 3, SIM_CRASH_DROP);
    expect_no_start(c);
    expect_no_start(c);
}

/* Start members 2 and 3, and expect that they elect nobody. */
static void expect_2_remembers(struct sim_cluster *c)
{
    sim_start_now(c, 2, false);
    start_3(c);
    assert_int_equal(raftnode_leader(c->nodes[2].node), RAFT_NONE);
    assert_int_equal(raftnode_get_failure(c->nodes[3].node),
                     SITUATION_SET_BACK);
}

TEST(test_peer_remembers_after_a_restart)
{
    struct sim_cluster *c = stop_1_and_3(0, true);

    sim_stop(c, 2);
    expect_2_remembers(c);
}

TEST(test_peer_remembers_after_a_power_failure)
{
    struct sim_cluster *c = stop_1_and_3(0, true);

    sim_run(c, 2 * SIM_ELECTION_TICKS);
    sim_crash(c, 2, SIM_CRASH_DROP);
    expect_2_remembers(c);
}

TEST(test_damaged_positions_stop_nobody)
{
    struct sim_cluster *c = stop_1_and_3(0, false);
    struct bytes file;

    sim_stop(c, 2);
    uint8_t *data =
        sim_vfs_get(c->nodes[2].disk, "snap/" POSITIONS_NAME, &file.len);

    data[8] = data[24] = 1; /* both positions are now far too high */
    file.data = data;
    sim_vfs_put(c->nodes[2].disk, "snap/" POSITIONS_NAME, file);
    xfree(data);
    sim_start_now(c, 2, false);
    start_3(c);
    sim_expect(c, 3, "/a", "1");
}

/* With --wal-dir, the log can come back while the note stays. */
TEST(test_node_starts_when_its_log_is_back)
{
    struct sim_cluster *c = restart_3(0, true);
    struct bytes note;
    uint8_t *text =
        sim_vfs_get(c->nodes[3].disk, "snap/" NOTE_SET_BACK, &note.len);

    note.data = text;
    sim_stop(c, 3);
    sim_vfs_free(c->nodes[3].disk);
    c->nodes[3].disk = sim_vfs_clone(newest);
    sim_vfs_put(c->nodes[3].disk, "snap/" NOTE_SET_BACK, note);
    xfree(text);
    sim_start_now(c, 3, false);
    assert_false(
        vfs_exists(sim_vfs_base(c->nodes[3].disk), "snap/" NOTE_SET_BACK));
    assert_int_not_equal(sim_elect(c), 0);
    sim_expect(c, 3, "/a", "1");
}

TEST(test_switch_to_members_does_not_hide_the_loss)
{
    struct sim_cluster *c = restart_3(0, true);

    sim_stop(c, 3);
    c->o.seats[3].list = 77;
    sim_start_now(c, 3, false);
    assert_int_equal(raftnode_get_failure(c->nodes[3].node),
                     SITUATION_ENTRIES_LOST);
}

TEST(test_loss_that_a_heartbeat_shows_is_remembered)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    struct raft_message beat = {.type = RAFT_MSG_HEARTBEAT, .from = 1, .to = 3};

    assert_int_not_equal(sim_elect(c), 0);
    beat.term = core_state(c->nodes[3].node).hard.term;
    beat.commit = raftnode_last_entry(c->nodes[3].node).index + 1;
    assert_int_equal(raftnode_step(c->nodes[3].node, &beat), ERR_STOPPED);
    sim_crash(c, 3, SIM_CRASH_DROP);
    expect_no_start(c);
}

TEST(test_position_is_passed_on)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    sim_run(c, 5 * SIM_ELECTION_TICKS);
    struct hello h = sim_node_hello(&c->nodes[2]);

    h.peers = (struct hello_peers){.ids = {3}, .kept = {1000}};
    members_report_hello(c->nodes[1].node, &h);
    assert_int_equal(rollback_position_of(c->nodes[1].node, 3), 1000);
}

/* --- voting again, with --members --- */

/* Start member 3 again after it has noticed the loss, as src/autopilot does
 * once all voters have shown their logs. Member 1 is still down. */
static struct sim_cluster *resume_3(struct shown_logs *shown)
{
    struct sim_cluster *c = restart_3(77, true);
    struct raftnode *rn = c->nodes[3].node;

    shown->term = raftnode_term(c->nodes[2].node);
    shown->newest = (struct entry_id){shown->term, rollback_lost_index(rn)};
    sim_stop(c, 3);
    c->o.seats[3].shown = *shown;
    start_3(c);
    return c;
}

TEST(test_vote_goes_only_to_the_newest_log)
{
    struct shown_logs shown;
    struct sim_cluster *c = resume_3(&shown);
    const char *why;

    assert_true(raftnode_alive(c->nodes[3].node, &why));
    assert_int_equal(raftnode_leader(c->nodes[2].node), RAFT_NONE);
    sim_stop(c, 2);
    sim_start_now(c, 1, false);
    assert_int_equal(sim_elect(c), 1);
    sim_expect(c, 3, "/a", "1");
    sim_run(c, 3);
    assert_int_equal(rollback_lost_index(c->nodes[3].node), 0);
    assert_false(
        vfs_exists(sim_vfs_base(c->nodes[3].disk), "snap/" NOTE_SET_BACK));
}

TEST(test_no_vote_in_a_term_that_was_shown)
{
    struct shown_logs shown;
    struct raftnode *rn = resume_3(&shown)->nodes[3].node;
    struct raft_message m = {.type = RAFT_MSG_VOTE,
                             .term = shown.term,
                             .log_term = shown.newest.term,
                             .index = shown.newest.index};

    assert_false(rollback_screen(rn, &m));
    m.term++;
    assert_true(rollback_screen(rn, &m));
}

TEST(test_own_vote_does_not_elect_an_older_log)
{
    struct shown_logs shown;
    struct raftnode *rn = resume_3(&shown)->nodes[3].node;
    struct raft_message m = {.type = RAFT_MSG_VOTE_RESP,
                             .term = shown.term + 1};

    assert_false(rollback_screen(rn, &m));
}

TEST(test_leader_of_a_term_that_was_shown_is_not_followed)
{
    struct shown_logs shown;
    struct raftnode *rn = resume_3(&shown)->nodes[3].node;
    struct raft_message m = {.type = RAFT_MSG_HEARTBEAT, .term = shown.term};

    assert_false(rollback_screen(rn, &m));
    assert_int_equal(raftnode_get_failure(rn), SITUATION_ENTRIES_LOST);
}

TEST(test_restart_before_catching_up_needs_the_logs_again)
{
    struct shown_logs shown;
    struct sim_cluster *c = resume_3(&shown);

    sim_stop(c, 3);
    c->o.seats[3].shown = (struct shown_logs){};
    sim_start_now(c, 3, false);
    assert_int_equal(raftnode_get_failure(c->nodes[3].node),
                     SITUATION_ENTRIES_LOST);
}

/* --- two restores of one backup --- */

/* Show `rn` a snapshot whose lineage has these epochs. */
static void give_epochs(struct raftnode *rn, struct epoch *epochs, size_t n)
{
    AUTO_BUF b = {};

    lineage_encode(&(struct lineage){.epochs = epochs, .n_epochs = n}, &b);
    rollback_restore(rn,
                     &(struct raft_snapshot){.lineage = b.data,
                                             .lineage_len = (uint32_t)b.len});
}

TEST(test_hello_has_the_first_term_after_the_last_restore)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    struct raftnode *rn = c->nodes[sim_elect(c)].node;

    sim_run(c, 3 * SIM_ELECTION_TICKS);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    uint64_t last = raftnode_last_entry(rn).index;
    struct epoch epochs[] = {
        {1, EPOCH_LEADER, 2, 1, 0},      {2, EPOCH_RESTORE, 2, last - 1, 0},
        {3, EPOCH_LEADER, 500, last, 0}, {4, EPOCH_RECOVERY, 500, 1000, 0},
        {5, EPOCH_LEADER, 700, 1001, 0}, {6, EPOCH_LEADER, 701, 1002, 0},
    };
    const uint64_t expected[] = {0, raftnode_term(rn), 500, 0, 700, 700};

    for (size_t i = 0; i < ARRAY_LEN(epochs); i++) {
        give_epochs(rn, epochs, i + 1);
        sim_run(c, 1);
        assert_int_equal(sim_node_hello(&c->nodes[1]).restored, expected[i]);
    }
}

/* A term of 0 stands for a peer of release 0.9, or for a member whose disk is
 * from before the first election. */
TEST(test_only_positions_of_an_earlier_restore_are_ignored)
{
    static const struct {
        uint64_t ours;
        uint64_t theirs;
        bool counts;
    } cases[] = {
        {700, 500, false}, {700, 700, true}, {700, 900, true},
        {700, 0, true},    {0, 500, true},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
        struct raftnode *rn = c->nodes[3].node;
        const char *why;

        sim_run(c, 5 * SIM_ELECTION_TICKS);
        struct hello h = sim_node_hello(&c->nodes[2]);

        rn->members->after_restore.term = cases[i].ours;
        h.restored = cases[i].theirs;
        h.peers = (struct hello_peers){.ids = {1, 3}, .kept = {1000, 1000}};
        members_report_hello(rn, &h);
        assert_int_equal(raftnode_alive(rn, &why), !cases[i].counts);
        assert_int_equal(rollback_position_of(rn, 1) == 1000, cases[i].counts);
    }
}

/* --- false alarms, and the table of positions --- */

TEST(test_crash_is_no_rollback)
{
    sim_expect(restart_3(77, false), 3, "/a", "1");
    sim_expect(restart_3(0, false), 3, "/a", "1");
}

TEST(test_peer_without_a_cluster_id_proves_nothing)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    struct hello h = {.id = 2, .peers = {.ids = {3}, .kept = {1000}}};
    const char *why;

    members_report_hello(c->nodes[3].node, &h);
    assert_true(raftnode_alive(c->nodes[3].node, &why));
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
