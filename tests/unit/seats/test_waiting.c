/* Goal: a process with --members does the right thing for each state of its
 * directory and of the others. Method: the tests write the others' reports. */

#include "proto/hello.h"
#include "src/machine/epochs.h"
#include "proto/hello.h"
#include "src/node/members/admission.h"
#include "tests/unit/seats/waiting_rig.h"

FIXTURE(set_up, tear_down);

/* --- with data --- */

TEST(test_node_with_a_leader_asks_the_others_only_at_its_start)
{
    start_running(true);
    waiting_tick(w);
    assert_int_equal(n_calls, 2);
    run(2 * TIMEOUT);
    for (int i = 0; i < 2 * TIMEOUT; i++) {
        waiting_tick(w);
    }
    assert_int_equal(n_calls, 0);
    expect(WAITING_OPEN, "", "");
}

static bool serves(void)
{
    const char *why;

    return raftnode_healthy(cluster->nodes[2].node, &why);
}

TEST(test_node_serves_once_all_have_answered)
{
    start_running(true);
    waiting_tick(w);
    answer(calls[--n_calls]);
    (void)waiting_step(w);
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
    waiting_called(w, text_bytes(URL(3)), false);
    assert_int_equal(run_steps(), 1);
    assert_true(serves());
    waiting_called(w, text_bytes(URL(3)), false);
    assert_int_equal(run_steps(), 0);
}

TEST(test_peer_is_admitted_by_a_report_from_after_its_hello)
{
    start_running(true);
    struct raftnode *rn = cluster->nodes[2].node;
    struct hello h = {
        .id = 3, .list = 1, .process = set_running(3, 0)->process};

    waiting_tick(w);
    members_report_hello(rn, &h);
    while (n_calls > 0) {
        answer(calls[--n_calls]);
    }
    (void)waiting_step(w);
    assert_false(admission_is_granted(rn, 3));
    (void)run_steps();
    assert_true(admission_is_granted(rn, 3));
}

TEST(test_node_that_is_cut_off_names_nobody)
{
    start_running(false);
    others[1].state = others[3].state = 0;
    run(10 * TIMEOUT);
    expect(WAITING_OPEN, "leader", "this node reaches no majority");
    assert_null(strstr(st->reason, "db"));
}

TEST(test_failing_disk_ends_the_process)
{
    put_data(2, URL(2));
    start();
    sim_vfs_fail_from(disk, 1, -EIO);
    waiting_ended(w, -EIO, "read log: I/O error");
    run(1);
    expect(WAITING_EXIT, "disk", "read log: I/O error");
    assert_int_equal(dir.state, SEAT_DIR_USABLE);
}

TEST(test_volume_that_is_mounted_late_is_used)
{
    start();
    run(TIMEOUT);
    put_data(2, URL(2));
    dir.state = SEAT_DIR_EMPTY; /* the files came from outside */
    run(1);
    assert_int_equal(st->order, WAITING_OPEN);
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
    waiting_called(w, text_bytes(URL(1)), false);
    (void)run_steps();
    assert_int_equal(n_posts, 1);
    members[1].id = grant = 4;
    waiting_called(w, text_bytes(URL(1)), false);
    (void)run_steps();
    assert_int_equal(st->order, WAITING_OPEN);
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
        waiting_tick(w);
    }
    struct call post = calls[--n_calls];
    members[1].id = grant = 4;
    answer(post);
    waiting_ended(w, ERR_DAMAGED, "bad");
    answer(post);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
}

TEST(test_damaged_files_stay_until_the_grant)
{
    put_data(2, URL(2));
    set_running(1, 1);
    start();
    waiting_ended(w, ERR_DAMAGED, "crc mismatch");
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
    waiting_ended(w, -EIO, "read log: I/O error");
    run(1);
    assert_int_equal(st->order, WAITING_OPEN);
    assert_int_equal(dir.id, 2);
    waiting_ended(w, -EIO, "read log: I/O error");
    expect_waiting("seat", "read log: I/O error");
    expect_return();
}

TEST(test_files_are_read_again_while_nobody_can_replace_them)
{
    put_data(2, URL(2));
    start();
    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        waiting_ended(w, -EIO, "read log: I/O error");
        run(1);
    }
    assert_int_equal(reported_state(), SEAT_UNUSABLE);
    run(100 * TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    assert_int_equal(dir.id, 2);
    waiting_ended(w, ERR_DAMAGED, "crc mismatch"); /* such damage lasts */
    run(100 * TIMEOUT);
    assert_int_equal(reported_state(), SEAT_UNUSABLE);
}

TEST(test_unanswered_requests_do_not_prevent_reading_again)
{
    put_data(2, URL(2));
    set_running(1, 1);
    start();
    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        waiting_ended(w, -EIO, "read log: I/O error");
        run(1);
    }
    run(TIMEOUT);
    for (int i = 0; i < 100 * TIMEOUT; i++) {
        waiting_tick(w);
    }
    assert_int_equal(st->order, WAITING_CLOSE); /* a grant may be on its way */
    run(2);
    assert_int_equal(st->order, WAITING_OPEN);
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
    waiting_ended(w, ERR_DAMAGED, "crc mismatch");
    assert_int_equal(seat_dir_inspect(&dir, &em), 0);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
    assert_int_equal(state_after_restart(), SEAT_DIR_USABLE);
}

TEST(test_lost_entries_count_as_damage)
{
    start_running(true);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_LOST,
                              "old image");
    waiting_ended(w, 0, NULL);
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
    assert_int_equal(st->order, WAITING_CLOSE);
    assert_int_equal(n_posts, 0);
    waiting_ended(w, 0, NULL);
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
    struct mark seen = {99, own->id, own->n_writes, 0, 0};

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
    waiting_ended(w, 0, NULL);
    set_running(1, 1);
    expect_waiting("left", "can be switched off");
    assert_int_equal(n_posts, 0);
}

/* --- files that may be the only good copy --- */

TEST(test_files_of_another_cluster_stay)
{
    put_data(2, URL(2));
    assert_int_equal(seat_dir_mark_set_back(&dir, "bad", &em), 0);
    set_running(1, 1)->cluster = other;
    start();
    expect_waiting("cluster", "db1 has data of another cluster");
    assert_int_equal(n_posts, 0);
}

TEST(test_way_that_gives_up_fewer_writes_is_named_first)
{
    start_running(false);
    set_rival(1, 0);
    expect_stop();
    expect_waiting("cluster", "Keep the data of db1 up to revision 6, and give "
                              "up 1 write on db2");
    expect_waiting("cluster", "give up 5 writes on db1");
}

TEST(test_way_that_keeps_the_serving_history_is_named_first)
{
    start_running(false);
    set_rival(1, 1)->is_serving = true;
    rival_epoch.n_writes = 0;
    expect_stop();
    expect_waiting("cluster", "Keep the data of db1 up to revision 6, and give "
                              "up 1 write on db2");
    expect_waiting("cluster", "(stop db1 for a moment, as with systemctl stop");
}

TEST(test_damage_does_not_end_the_wait)
{
    start_running(false);
    set_rival(1, 1)->cluster = ours;
    expect_stop();
    run(TIMEOUT);
    start();
    waiting_ended(w, ERR_DAMAGED, "crc mismatch");
    expect_waiting("cluster", "db1 has another history");
    assert_int_equal(n_posts, 0);
}

TEST(test_long_path_does_not_cut_the_command)
{
    static char path[2000];

    memset(path, 'p', sizeof(path) - 1);
    cfg.path = path;
    start_running(false);
    set_rival(1, 0);
    expect_stop();
    expect_waiting("cluster", path);
    expect_waiting("cluster", "ppp --in-place --choose");
}

TEST(test_no_recovery_is_advised_for_a_working_cluster)
{
    start_running(false);
    set_rival(1, 1);
    expect_stop();
    expect_waiting("cluster", "restart db2 with an empty directory");
}

/* Run with a leader and three members, which are a minority of the list. */
static void start_as_minority(void)
{
    use_list(THREE "," URL(4) "," URL(5) "," URL(6));
    start_running(true);
    set_empty(5);
    set_empty(6);
    set_committed(set_running(1, 1), 100);
    set_committed(set_running(3, 1), 100);
    set_rival(4, 4);
}

TEST(test_node_stays_closed_if_the_other_cluster_fails_or_loses_its_disk)
{
    start_as_minority();
    expect_stop();
    expect_waiting("cluster", "10.0.0.4 has data of another cluster");
    others[4].state = 0;
    expect_waiting("cluster", "");
    set_empty(4);
    expect_waiting("cluster", "restore or repair its files");
    assert_int_equal(n_posts, 0);
}

/* The rival's machine has gone to another cluster, which has no writes yet. We
 * still wait for the rival, but nobody has to stop that cluster. */
TEST(test_stranger_at_the_url_of_a_rival_need_not_stop)
{
    static struct seat foreign[] = {{urls[4], "", 4, true},
                                    {"http://a:1", "", 7, true},
                                    {"http://b:1", "", 8, true}};

    start_as_minority();
    expect_stop();
    run(TIMEOUT);
    struct seat_report *r = set_running(4, 4);

    r->cluster.id[1]++;
    r->list = r->members = (struct seat_list){foreign, ARRAY_LEN(foreign)};
    r->commit = r->revision = 1;
    r->is_serving = true;
    expect_waiting("cluster", "give up 5 writes on 10.0.0.4 (run on");
}

TEST(test_report_names_the_rival_that_has_lost_its_disk)
{
    struct seat_report r;
    struct buf b = {0};

    start_as_minority();
    expect_stop();
    set_empty(4);
    run(TIMEOUT);
    waiting_get(w, &b);
    assert_int_equal(seat_report_decode(buf_bytes(&b), &r), 0);
    assert_int_equal(r.losers.n, 1);
    assert_string_equal(r.losers.items[0].url, URL(4));
    seat_report_release(&r);
    buf_release(&b);
}

TEST(test_advice_refers_to_a_node_that_knows_a_third_history)
{
    static struct seat losers[] = {{.url = urls[3], .name = "db3"},
                                   {.url = urls[4], .name = "db4"}};
    static struct epoch epoch = {7, EPOCH_LEADER, 1, 1, .n_writes = 2};

    set_rival(3, 0);
    set_rival(1, 0)->cluster = ours;
    others[1].lineage.epochs = &epoch;
    others[1].losers = (struct seat_list){losers, 1};
    start();
    expect_waiting("cluster", "give up 5 writes on db3 (run on db1");
    others[1].losers.n = 2;
    expect_waiting("cluster", "give up 5 writes on db3 (follow the advice of "
                              "db1, which knows of further writes on db4)");
    set_empty(3);
    expect_waiting("recover", "If they are lost, follow the advice of db1, "
                              "which knows of further writes on db3");
}

#define HISTORIES "d/raftexample-2-snap/histories"

/* Wait because of a rival that then goes down, so that only our file tells of
 * it. */
static void wait_for_lost_rival(void)
{
    start_as_minority();
    expect_stop();
    run(TIMEOUT);
    others[1].state = others[3].state = others[4].state = 0;
}

static void expect_closed_after_restarts(void)
{
    for (int i = 0; i < 2; i++) {
        start();
        run(TIMEOUT);
        assert_int_equal(st->order, WAITING_CLOSE);
        assert_true(dir.is_set_back);
    }
}

TEST(test_damaged_report_of_a_rival_does_not_end_the_wait)
{
    wait_for_lost_rival();
    sim_vfs_zero(disk, HISTORIES, 40, 16);
    expect_closed_after_restarts();
}

TEST(test_damage_before_the_report_of_a_rival_does_not_end_the_wait)
{
    wait_for_lost_rival();
    sim_vfs_zero(disk, HISTORIES, 4, 4);
    expect_closed_after_restarts();
}

TEST(test_unreadable_report_of_a_rival_does_not_end_the_wait)
{
    wait_for_lost_rival();
    sim_vfs_make_unreadable(disk, HISTORIES);
    expect_closed_after_restarts();
}

TEST(test_damaged_histories_without_a_rival_do_no_harm)
{
    put_data(2, URL(2));
    sim_vfs_put(disk, HISTORIES, text_bytes("13 bad bytes."));
    start();
    assert_int_equal(st->order, WAITING_OPEN);
}

TEST(test_node_opens_when_the_other_machine_has_its_history_again)
{
    start_as_minority();
    expect_stop();
    set_committed(set_running(4, 1), 100);
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
}

TEST(test_cluster_without_writes_does_not_stop_ours)
{
    start_as_minority();
    rival_epoch.n_writes = 0;
    others[4].revision = 1;
    run(20 * TIMEOUT);
    expect(WAITING_OPEN, "", "");
}

TEST(test_unlisted_caller_is_compared)
{
    struct seat seats[] = {{.url = urls[2], .name = urls[2]},
                           {.url = urls[4], .name = urls[4]}};

    use_list(URL(2));
    start_running(true);
    set_rival(4, 4)->list = (struct seat_list){seats, ARRAY_LEN(seats)};
    others[4].cluster_name = 1;
    waiting_called(w, text_bytes(urls[4]), false);
    run(5 * TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    others[4].cluster_name = 0;
    expect_stop();
}

TEST(test_stranger_does_not_stop_us)
{
    char elsewhere[] = "http://10.0.1.1:2380";
    struct seat seats[] = {{.url = urls[4]}, {.url = elsewhere}};

    start_as_minority();
    others[4].list = (struct seat_list){seats, ARRAY_LEN(seats)};
    others[4].members = others[4].list;
    run(20 * TIMEOUT);
    expect(WAITING_OPEN, "", "");
}

TEST(test_id_is_not_opened_again_after_its_files_were_deleted)
{
    start_as_minority();
    expect_stop();
    assert_int_equal(vfs_rename(sim_vfs_base(disk), "d/raftexample-2", "a"), 0);
    assert_int_equal(
        vfs_rename(sim_vfs_base(disk), "d/raftexample-2-snap", "b"), 0);
    set_committed(set_running(4, 1), 100);
    run(TIMEOUT);
    expect(WAITING_EXIT, "disk", "the data is gone");
}

TEST(test_files_of_an_unknown_member_stay)
{
    put_data(8, URL(2));
    assert_int_equal(seat_dir_mark_set_back(&dir, "bad", &em), 0);
    set_running(1, 1);
    start();
    expect_waiting("cluster", "do not know member db2");
    assert_int_equal(n_posts, 0);
}

TEST(test_files_with_entries_that_the_leader_lacks_stay)
{
    start_running(true);
    raftnode_fail(cluster->nodes[2].node, RAFTNODE_REMOVED, "removed");
    waiting_ended(w, 0, NULL);
    set_committed(set_running(1, 1), 1);
    expect_waiting("cluster", "db1 has another history");
    assert_int_equal(n_posts, 0);
}

TEST(test_log_that_contradicts_the_leader_stays)
{
    start_running(true);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_DIFFER,
                              "entries differ");
    waiting_ended(w, 0, NULL);
    expect(WAITING_CLOSE, "cluster", "entries differ");
    set_running(1, 1);
    expect_waiting("cluster", "db1 has another history");
    assert_int_equal(n_posts, 0);
}

/* --- without a leader --- */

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
    waiting_tick(w);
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
    expect(WAITING_CLOSE, "leader", "waiting for a new leader");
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
    waiting_get(w, &b);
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
        expect(WAITING_CLOSE, "data", "recovering");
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
    expect_recover(SEAT_RECOVER_FORCED, "db3 has another history");
    expect(WAITING_CLOSE, "cluster", "db3 has another history");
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
    waiting_ended(w, 0, NULL);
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

/* --- moves --- */

static void expect_move(const char *third)
{
    struct raftnode_config node = {0};

    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    waiting_configure(w, &node);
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
    assert_int_equal(st->order, WAITING_OPEN);
}

TEST(test_node_follows_a_member_that_has_moved)
{
    use_list(URL(1) "," URL(2) "," URL(4));
    start_running(false);
    set_running(1, 0);
    set_running(4, 0)->id = 3;
    run(TIMEOUT);
    expect(WAITING_CLOSE, "data", "the members have moved");
    waiting_ended(w, 0, NULL);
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
    expect(WAITING_OPEN, "leader", "does not reach this node");
    others[5].state = 0;
    run(TIMEOUT);
    expect(WAITING_CLOSE, "data", "the members have moved");
    waiting_ended(w, 0, NULL);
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
        waiting_tick(w);
    }
    members[1].id = grant = 4;
    others[1].counts_writes = false;
    answer(calls[--n_calls]);
    waiting_tick(w);
    expect(WAITING_CLOSE, "seat", HELLO_TOO_OLD_ADVICE);
}

TEST(test_old_nodes_are_no_lost_majority)
{
    start_running(false);
    set_running(1, 0)->counts_writes = false;
    set_running(3, 0)->counts_writes = false;
    run(10 * TIMEOUT);
    expect(WAITING_OPEN, "leader", HELLO_TOO_OLD_ADVICE);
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
    assert_int_equal(waiting_post(w, buf_bytes(&request), true, &response), 0);
    assert_int_equal(seat_report_decode(buf_bytes(&response), &r), 0);
    assert_int_equal(r.granted, 0);
    assert_contains(r.refusal, HELLO_TOO_OLD_ADVICE);
    seat_report_release(&r);
    buf_release(&request);
    buf_release(&response);
}

static void count_advice(void *ctx, enum log_level level, const char *line)
{
    *(size_t *)ctx +=
        level == LOG_WARN && strstr(line, HELLO_TOO_OLD_ADVICE) != NULL;
}

TEST(test_old_node_is_logged_once_although_we_wait_for_another)
{
    static size_t n_warnings;
    static const struct logger lg = {.sink = count_advice, .ctx = &n_warnings};

    cfg.lg = &lg;
    set_empty(3)->counts_writes = false;
    start();
    expect_waiting("members", "waiting for db1");
    assert_int_equal(n_warnings, 1);
}
