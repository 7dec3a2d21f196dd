/* Goal: a process with --members does the right thing for each state of its
 * directory and of the others. Method: the tests write the others' reports. */

#include "proto/peer_hello.h"
#include "src/machine/epochs.h"
#include "src/node/members/history_admission.h"
#include "tests/unit/autopilot/waiting_rig.h"

FIXTURE(set_up, tear_down);

/* --- with data --- */

TEST(test_node_with_a_leader_asks_the_others_only_at_its_start)
{
    start_running(true);
    supervisor_tick(w);
    assert_int_equal(n_calls, 2);
    run(2 * TIMEOUT);
    for (int i = 0; i < 2 * TIMEOUT; i++) {
        supervisor_tick(w);
    }
    assert_int_equal(n_calls, 0);
    expect(SUPERVISOR_OPEN, "", "");
}

TEST(test_status_page_gets_fresh_reasons_of_other_nodes)
{
    bool is_asking = false;

    start();
    set_empty(1);
    run(1);
    assert_null(supervisor_report_of(w, URL(2), &is_asking));
    assert_null(supervisor_report_of(w, URL(3), &is_asking));
    assert_string_equal(supervisor_report_of(w, URL(1), &is_asking)->reason,
                        "");
    assert_false(is_asking);
    assert_int_equal(n_calls, 0);

    /* The regular polls are now too rare to help. */
    supervisor_free(w);
    w = NULL;
    cfg.election_ticks = 1000;
    start();
    run(10);
    others[1].reason = (char[]){"no room in /a\nb"};
    others[1].cause = (char[]){"disk"};
    assert_string_equal(supervisor_report_of(w, URL(1), &is_asking)->reason,
                        "");
    assert_true(is_asking);
    assert_int_equal(n_calls, 1);
    answer(calls[--n_calls]);
    is_asking = false;
    const struct seat_report *r = supervisor_report_of(w, URL(1), &is_asking);

    assert_string_equal(r->reason, others[1].reason);
    assert_string_equal(r->cause, "disk");
    assert_false(is_asking);

    /* A node that hangs does not keep the page incomplete. */
    (void)supervisor_report_of(w, URL(3), &is_asking);
    assert_true(is_asking);
    for (int i = 0; i < 10; i++) {
        supervisor_tick(w);
    }
    is_asking = false;
    assert_null(supervisor_report_of(w, URL(3), &is_asking));
    assert_false(is_asking);
}

static bool serves(void)
{
    const char *why;

    return raftnode_healthy(cluster->nodes[2].node, &why);
}

TEST(test_node_serves_once_all_have_answered)
{
    start_running(true);
    supervisor_tick(w);
    answer(calls[--n_calls]);
    (void)supervisor_step(w);
    assert_false(serves());
    (void)run_steps();
    assert_true(serves());
}

TEST(test_node_that_has_loaded_is_asked_back)
{
    start_running(true);
    set_running(3, 0)->is_loaded = false;
    run(1);
    (void)run_steps();
    assert_false(serves());
    others[3].is_loaded = true;
    supervisor_called(w, text_bytes(URL(3)), false);
    assert_int_equal(run_steps(), 1);
    assert_true(serves());
    supervisor_called(w, text_bytes(URL(3)), false);
    assert_int_equal(run_steps(), 0);
}

TEST(test_peer_is_admitted_by_a_report_from_after_its_hello)
{
    start_running(true);
    struct raftnode *rn = cluster->nodes[2].node;
    struct hello h = {
        .id = 3, .list = 1, .process = set_running(3, 0)->process};

    supervisor_tick(w);
    members_report_hello(rn, &h);
    while (n_calls > 0) {
        answer(calls[--n_calls]);
    }
    (void)supervisor_step(w);
    assert_false(admission_is_granted(rn, 3));
    (void)run_steps();
    assert_true(admission_is_granted(rn, 3));
}

TEST(test_node_that_is_cut_off_names_nobody)
{
    start_running(false);
    others[1].state = others[3].state = 0;
    run(10 * TIMEOUT);
    expect(SUPERVISOR_OPEN, "leader", "this node reaches no majority");
    assert_null(strstr(st->reason, "db"));
}

TEST(test_failing_disk_ends_the_process)
{
    put_data(2, URL(2));
    start();
    sim_vfs_fail_from(disk, 1, -EIO);
    supervisor_ended(w, -EIO, "read log: I/O error");
    run(1);
    expect(SUPERVISOR_EXIT, "disk", "read log: I/O error");
    assert_int_equal(dir.state, SEAT_DIR_USABLE);
}

TEST(test_volume_that_is_mounted_late_is_used)
{
    start();
    run(TIMEOUT);
    put_data(2, URL(2));
    dir.state = SEAT_DIR_EMPTY; /* the files came from outside */
    run(1);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

/* --- taking a seat --- */

TEST(test_empty_node_takes_its_seat)
{
    set_running(1, 1);
    start();
    expect_waiting("seat", "db2 has no data; asking db1");
    expect_return();
}

TEST(test_empty_node_asks_for_an_id_once_each_time_it_is_hailed)
{
    set_running(1, 1);
    start();
    run(TIMEOUT);
    (void)run_steps();
    n_posts = 0;
    supervisor_called(w, text_bytes(URL(1)), false);
    (void)run_steps();
    assert_int_equal(n_posts, 1);
    members[1].id = grant = 4;
    supervisor_called(w, text_bytes(URL(1)), false);
    (void)run_steps();
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_unlisted_leader_is_found_through_a_follower)
{
    members[0].url = urls[4];
    set_running(3, 1);
    set_running(4, 1)->id = 1;
    start();
    run(TIMEOUT);
    expect_return();
}

TEST(test_held_seat_is_reported)
{
    char text[] = "member 2 has this seat";

    set_running(1, 1)->is_held = true;
    others[1].refusal = text;
    start();
    expect_waiting("holder", text);
}

TEST(test_grant_of_another_seat_is_ignored)
{
    set_running(1, 1);
    grant = 3;
    start();
    expect_waiting("seat", "");
}

TEST(test_doubled_grant_is_used_once)
{
    set_running(1, 1);
    start();
    while (n_calls == 0 || !calls[n_calls - 1].is_post) {
        while (n_calls > 0) {
            answer(calls[--n_calls]);
        }
        supervisor_tick(w);
    }
    struct call post = calls[--n_calls];
    members[1].id = grant = 4;
    answer(post);
    supervisor_ended(w, ERR_DAMAGED, "bad");
    answer(post);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
}

TEST(test_damaged_files_stay_until_the_grant)
{
    put_data(2, URL(2));
    set_running(1, 1);
    start();
    supervisor_ended(w, ERR_DAMAGED, "crc mismatch");
    expect_waiting("seat", "crc mismatch");
    assert_int_equal(reported_state(), SEAT_UNUSABLE);
    assert_false(exists("d/aside"));
    expect_return();
    assert_true(exists("d/aside/raftexample-2"));
}

TEST(test_second_read_error_on_a_working_disk_is_damage)
{
    put_data(2, URL(2));
    set_running(1, 1);
    start();
    supervisor_ended(w, -EIO, "read log: I/O error");
    run(1);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    assert_int_equal(dir.id, 2);
    supervisor_ended(w, -EIO, "read log: I/O error");
    expect_waiting("seat", "read log: I/O error");
    expect_return();
}

TEST(test_files_are_read_again_while_nobody_can_replace_them)
{
    put_data(2, URL(2));
    start();
    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        supervisor_ended(w, -EIO, "read log: I/O error");
        run(1);
    }
    assert_int_equal(reported_state(), SEAT_UNUSABLE);
    run(100 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    assert_int_equal(dir.id, 2);
    supervisor_ended(w, ERR_DAMAGED, "crc mismatch"); /* such damage lasts */
    run(100 * TIMEOUT);
    assert_int_equal(reported_state(), SEAT_UNUSABLE);
}

TEST(test_unanswered_requests_do_not_prevent_reading_again)
{
    put_data(2, URL(2));
    set_running(1, 1);
    start();
    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        supervisor_ended(w, -EIO, "read log: I/O error");
        run(1);
    }
    run(TIMEOUT);
    for (int i = 0; i < 100 * TIMEOUT; i++) {
        supervisor_tick(w);
    }
    assert_int_equal(st->order,
                     SUPERVISOR_CLOSE); /* a grant may be on its way */
    run(2);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

static enum seat_dir_state state_after_restart(void)
{
    struct seat_dir_config same = dir.cfg;

    seat_dir_close(&dir);
    assert_int_equal(seat_dir_open(&dir, &same, &em), 0);
    return dir.state;
}

/* Somebody may have repaired the files. */
TEST(test_next_process_reads_damaged_files_again)
{
    put_data(2, URL(2));
    start();
    supervisor_ended(w, ERR_DAMAGED, "crc mismatch");
    assert_int_equal(seat_dir_inspect(&dir, &em), 0);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
    assert_int_equal(state_after_restart(), SEAT_DIR_USABLE);
}

TEST(test_lost_entries_count_as_damage)
{
    start_running(true);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_LOST,
                              "old image");
    supervisor_ended(w, 0, NULL);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
    assert_int_equal(state_after_restart(), SEAT_DIR_DAMAGED);
    set_committed(set_running(1, 1), 100);
    expect_waiting("seat", "old image");
}

TEST(test_third_damage_waits_for_a_person)
{
    for (uint64_t id = 5; id < 8; id++) {
        put_data(id, URL(2));
        assert_int_equal(seat_dir_mark_set_back(&dir, "bad", &em), 0);
    }
    members[1].id = 7;
    set_running(1, 1);
    start();
    expect_waiting("disk", "replace this disk, or delete d/aside");
    assert_int_equal(n_posts, 0);
    assert_int_equal(vfs_unlink(sim_vfs_base(disk), "d/aside/5"), 0);
    expect_waiting("seat", "bad");
}

TEST(test_replaced_member_takes_a_new_seat)
{
    start_running(false);
    members[1].id = 9;
    set_running(1, 1)->removed = (uint64_t[]){2};
    others[1].n_removed = 1;
    others[1].last_term = 100;
    set_committed(&others[1], 100);
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_CLOSE);
    assert_int_equal(n_posts, 0);
    supervisor_ended(w, 0, NULL);
    expect_waiting("seat", "out of date");
    expect_return();
}

TEST(test_copy_of_another_seat_never_runs)
{
    put_data(3, URL(3));
    set_running(1, 0);
    start();
    expect_waiting("leader", "a copy of db3");
    set_running(1, 1);
    run(TIMEOUT);
    expect_return();
}

TEST(test_data_of_the_parent_is_kept)
{
    start_running(false);
    const struct epoch *own =
        lineage_last(machine_lineage(cluster->nodes[2].node));
    struct epoch epochs[] = {*own, {.id = 99, .kind = EPOCH_RECOVERY}};
    struct mark seen = {
        .recovery = 99, .epoch = own->id, .n_writes = own->n_writes};

    set_rival(1, 1)->lineage = (struct lineage){
        .epochs = epochs, .n_epochs = 2, .marks = &seen, .n_marks = 1};
    expect_stop();
    expect_return();
    assert_true(exists("d/before-recover/raftexample-2"));
}

TEST(test_removed_node_that_is_not_listed_idles)
{
    use_list(URL(1) "," URL(3));
    start_running(true);
    raftnode_fail(cluster->nodes[2].node, RAFTNODE_REMOVED, "removed");
    supervisor_ended(w, 0, NULL);
    set_running(1, 1);
    expect_waiting("left", "can be switched off");
    assert_int_equal(n_posts, 0);
}

/* --- moves --- */

static void expect_move(const char *third)
{
    struct raftnode_config node = {0};

    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    supervisor_configure(w, &node);
    assert_true(node.is_moved);
    assert_int_equal(node.n_cluster, 3);
    assert_string_equal(node.cluster[1].url, URL(2));
    assert_string_equal(node.cluster[2].url, third);
    assert_string_equal(dir.url, URL(2));
}

TEST(test_moved_data_runs_when_all_answer_and_the_original_is_gone)
{
    put_data(2, URL(5));
    set_running(1, 0);
    start();
    expect_waiting("leader", "waiting for db3");
    set_running(3, 0);
    set_running(5, 0)->id = 2;
    expect_waiting("leader", "");
    others[5].state = 0;
    expect_move(URL(3));
}

TEST(test_move_needs_data_at_most_seats)
{
    put_data(2, URL(5));
    set_empty(1);
    set_empty(3);
    start();
    expect_waiting("leader", "is from " URL(5));
    expect_waiting("leader", "--in-place --choose");
    set_running(1, 0);
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_node_follows_a_member_that_has_moved)
{
    use_list(URL(1) "," URL(2) "," URL(4));
    start_running(false);
    set_running(1, 0);
    set_running(4, 0)->id = 3;
    run(TIMEOUT);
    expect(SUPERVISOR_CLOSE, "data", "the members have moved");
    supervisor_ended(w, 0, NULL);
    expect_move(URL(4));
}

TEST(test_node_follows_a_moved_leader_unless_its_original_runs)
{
    use_list(URL(1) "," URL(2) "," URL(4));
    start_running(false);
    members[1].url = urls[5];
    members[2].url = urls[4];
    set_running(1, 3);
    set_running(4, 3)->id = 3;
    set_running(5, 3)->id = 2;
    run(10 * TIMEOUT);
    expect(SUPERVISOR_OPEN, "leader", "does not reach this node");
    others[5].state = 0;
    run(TIMEOUT);
    expect(SUPERVISOR_CLOSE, "data", "the members have moved");
    supervisor_ended(w, 0, NULL);
    expect_move(URL(4));
}

/* --- nodes of releases before 0.8 --- */

TEST(test_old_leader_is_not_joined)
{
    set_running(1, 1)->counts_writes = false;
    set_running(3, 1)->counts_writes = false;
    start();
    expect_waiting("members", "waiting for db1, which may have data");
    expect_waiting("members", HELLO_TOO_OLD_ADVICE);
    assert_int_equal(n_posts, 0);
    set_running(1, 1);
    run(TIMEOUT);
    expect_return();
}

/* The leader's process may have been replaced since it sent its report. */
TEST(test_id_from_an_old_leader_is_not_taken)
{
    set_running(1, 1);
    start();
    run(TIMEOUT);
    while (n_calls == 0 || !calls[n_calls - 1].is_post) {
        supervisor_tick(w);
    }
    members[1].id = grant = 4;
    others[1].counts_writes = false;
    answer(calls[--n_calls]);
    supervisor_tick(w);
    expect(SUPERVISOR_CLOSE, "seat", HELLO_TOO_OLD_ADVICE);
}

TEST(test_old_node_is_refused_an_id)
{
    struct buf request = {0};
    struct buf response = {0};
    struct seat_report r;

    start_running(true);
    run(2 * TIMEOUT);
    set_empty(3)->counts_writes = false;
    seat_report_encode(&others[3], &request);
    assert_int_equal(supervisor_post(w, buf_bytes(&request), true, &response),
                     0);
    assert_int_equal(seat_report_decode(buf_bytes(&response), &r), 0);
    assert_int_equal(r.granted, 0);
    assert_contains(r.refusal, HELLO_TOO_OLD_ADVICE);
    seat_report_release(&r);
    buf_release(&request);
    buf_release(&response);
}
