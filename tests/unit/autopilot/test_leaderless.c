/* Check what a process with --members advises while its cluster has no leader,
 * and when it agrees to a recovery. The tests write the reports of the other
 * nodes. */

#include "tests/unit/autopilot/waiting_rig.h"

FIXTURE(set_up, tear_down);

TEST(test_empty_node_waits_for_a_leader)
{
    set_running(1, 0);
    start();
    expect_waiting("leader", "waiting for db3");
    assert_true(st->awaits_later);
    set_running(3, 0);
    expect_waiting("leader", "waiting for a leader: db1 has data");
    assert_false(st->awaits_later);
}

TEST(test_ordered_start_needs_responses_without_a_leader)
{
    set_running(1, 3);
    start();
    supervisor_tick(w);
    assert_false(st->awaits_later);
    run(2 * TIMEOUT);
    assert_false(st->awaits_later);
}

TEST(test_leader_at_our_own_url_is_reported)
{
    set_running(1, 2);
    set_running(3, 2);
    start();
    run(2 * TIMEOUT);
    expect(SUPERVISOR_CLOSE, "leader", "waiting for a new leader");
    expect_waiting("holder", "another process runs as db2");
}

TEST(test_lost_majority_prints_the_command)
{
    static char path[] = "/disk 1";

    cfg.path = "/disk 2";
    set_running(1, 0);
    set_empty(3);
    start();
    expect_waiting("recover",
                   "2 of 3 voters have no data. Check their volumes. "
                   "If they are lost, run on db1: raftexample "
                   "recover DIR --in-place");
    others[1].path = path;
    expect_waiting("recover", "run on db1: raftexample recover '/disk 1' --in");
}

/* Otherwise, the others would reject all reports of this node. */
TEST(test_path_with_a_line_break_is_not_reported)
{
    struct seat_report r;
    struct buf b = {0};

    cfg.path = "/two\nlines";
    start();
    supervisor_get(w, &b);
    assert_int_equal(seat_report_decode(buf_bytes(&b), &r), 0);
    assert_string_equal(r.path, "");
    seat_report_release(&r);
    buf_release(&b);
}

/* Act as `recover --in-place`. Expect a refusal with `text`, or with NULL that
 * the node is closed for the recovery. */
static void expect_recover(enum seat_recover request, const char *text)
{
    struct vfs *fs = sim_vfs_base(disk);
    struct vfs_file *lock;
    char line[512] = {(char)request};

    assert_int_equal(vfs_open(fs, "d/seat.command", VFS_WRITE, &lock), 0);
    assert_int_equal(vfs_lock(lock), 0);
    assert_true(vfs_pwrite(dir.files[SEAT_REQUEST], line, sizeof(line), 0) >=
                0);
    run(TIMEOUT);
    assert_true(vfs_pread(dir.files[SEAT_REQUEST], line, sizeof(line), 0) > 0);
    assert_int_equal(vfs_close(lock), 0);
    if (text == NULL) {
        expect(SUPERVISOR_CLOSE, "data", "recovering");
    } else if (line[0] != SEAT_RECOVER_REFUSED || strstr(line, text) == NULL) {
        fail_msg("the answer is %s", line);
    }
}

TEST(test_recover_needs_data_and_no_leader)
{
    start();
    expect_recover(SEAT_RECOVER_FORCED, "no usable data");
    start_running(true);
    expect_recover(SEAT_RECOVER_FORCED, "has a leader");
}

TEST(test_recover_needs_a_lost_majority)
{
    start_running(false);
    set_empty(1);
    set_empty(3);
    run(1); /* these responses are too old to count */
    set_committed(set_running(3, 0), 1);
    expect_recover(SEAT_RECOVER_FORCED, "enough voters");
    set_empty(3);
    expect_recover(SEAT_RECOVER_ASKED, NULL);
}

TEST(test_recover_needs_force_beside_a_silent_member)
{
    start_running(false);
    set_empty(1);
    expect_recover(SEAT_RECOVER_ASKED, "db3 does not run");
    expect_recover(SEAT_RECOVER_FORCED, NULL);
}

TEST(test_recover_does_not_choose_between_histories)
{
    start_running(false);
    set_empty(1);
    set_running(3, 0)->state = SEAT_UNUSABLE;
    others[3].is_disputed = true;
    expect_stop();
    expect_recover(SEAT_RECOVER_FORCED, "db3 has diverged from this node");
    expect(SUPERVISOR_CLOSE, "cluster", "db3 has diverged from this node");
    set_rival(3, 3)->is_serving = true;
    expect_recover(SEAT_RECOVER_CHOSEN_FORCED, "stop db3 for a moment");
    set_rival(3, 0);
    expect_recover(SEAT_RECOVER_FORCED, "db3 has data of another cluster");
    /* The recovery begins, and finds that the rig's directory has no log. */
    expect_recover(SEAT_RECOVER_CHOSEN, "has received no data yet");
}

TEST(test_only_one_survivor_agrees_to_recover)
{
    start_running(false);
    struct entry_id end = rawnode_last_entry_id(cluster->nodes[2].node->raw);
    struct seat_report *learner = set_running(1, 0);

    set_empty(3);
    learner->id = 9;
    learner->last_term = end.term;
    learner->last_index = end.index;
    expect_recover(SEAT_RECOVER_FORCED, "db1");
    learner->last_term++;
    learner->last_index--;
    expect_recover(SEAT_RECOVER_FORCED, "db1");
    learner->last_term--;
    expect_recover(SEAT_RECOVER_ASKED, NULL);
}

TEST(test_cluster_is_not_recovered_twice)
{
    start_running(false);
    set_empty(3);
    memcpy(set_running(1, 0)->cluster.id + 8, ours.id, 8);
    set_committed(&others[1], 100);
    run(TIMEOUT);
    supervisor_ended(w, 0, NULL);
    expect_recover(SEAT_RECOVER_FORCED, "db1");
}

TEST(test_copy_recovers_only_with_a_newer_log)
{
    start_running(false);
    struct entry_id end = rawnode_last_entry_id(cluster->nodes[2].node->raw);
    struct seat_report *copy = set_running(1, 0);

    set_empty(3);
    copy->id = 9;
    copy->is_copy = true;
    copy->last_term = end.term;
    copy->last_index = end.index + 1;
    expect_recover(SEAT_RECOVER_ASKED, "db1");
    copy->last_index--;
    expect_recover(SEAT_RECOVER_ASKED, NULL);
}
