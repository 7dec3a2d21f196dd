/* Check that a process with --members keeps its files if they may be the only
 * good copy, for example because other nodes have a different history. The
 * tests write the reports of those nodes. */

#include "src/machine/epochs.h"
#include "tests/unit/autopilot/waiting_rig.h"

FIXTURE(set_up, tear_down);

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

/* The server ends our pending requests when it closes the node. That says
 * nothing about the nodes that we have asked. */
TEST(test_advice_stays_when_closing_the_node_ends_our_requests)
{
    start_running(false);
    set_rival(1, 1)->is_serving = true;
    for (int i = 0; i < 2 * TIMEOUT && st->order == SUPERVISOR_OPEN; i++) {
        while (n_calls > 0) {
            answer(calls[--n_calls]);
        }
        supervisor_tick(w);
    }
    expect(SUPERVISOR_CLOSE, "cluster",
           "(restart db2 with an empty directory)");
    assert_true(n_calls > 0);
    supervisor_ended(w, 0, NULL);
    while (n_calls > 0) {
        supervisor_answer(w, calls[--n_calls].number, text_bytes(""),
                          "too late");
    }
    supervisor_tick(w);
    expect(SUPERVISOR_CLOSE, "cluster",
           "(restart db2 with an empty directory)");
}

TEST(test_damage_does_not_end_the_wait)
{
    start_running(false);
    set_rival(1, 1)->cluster = ours;
    expect_stop();
    run(TIMEOUT);
    start();
    supervisor_ended(w, ERR_DAMAGED, "crc mismatch");
    expect_waiting("cluster", "db1 has diverged from this node");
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
    supervisor_get(w, &b);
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
        assert_int_equal(st->order, SUPERVISOR_CLOSE);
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
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_node_opens_when_the_other_machine_has_its_history_again)
{
    start_as_minority();
    expect_stop();
    set_committed(set_running(4, 1), 100);
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_cluster_without_writes_does_not_stop_ours)
{
    start_as_minority();
    rival_epoch.n_writes = 0;
    others[4].revision = 1;
    run(20 * TIMEOUT);
    expect(SUPERVISOR_OPEN, "", "");
}

TEST(test_unlisted_caller_is_compared)
{
    struct seat seats[] = {{.url = urls[2], .name = urls[2]},
                           {.url = urls[4], .name = urls[4]}};

    use_list(URL(2));
    start_running(true);
    set_rival(4, 4)->list = (struct seat_list){seats, ARRAY_LEN(seats)};
    others[4].cluster_name = 1;
    supervisor_called(w, text_bytes(urls[4]), false);
    run(5 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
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
    expect(SUPERVISOR_OPEN, "", "");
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
    expect(SUPERVISOR_EXIT, "disk", "the data is gone");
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
    supervisor_ended(w, 0, NULL);
    set_committed(set_running(1, 1), 1);
    expect_waiting("cluster", "db1 has diverged from this node");
    assert_int_equal(n_posts, 0);
}

TEST(test_log_that_contradicts_the_leader_stays)
{
    start_running(true);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_DIFFER,
                              "entries differ");
    supervisor_ended(w, 0, NULL);
    expect(SUPERVISOR_CLOSE, "cluster", "entries differ");
    set_running(1, 1);
    expect_waiting("cluster", "db1 has diverged from this node");
    assert_int_equal(n_posts, 0);
}
