/* Goal: a process with --members founds or restores a cluster only if no node
 * can have data. Method: the tests write the reports of the others. */

#include "proto/peer_hello.h"
#include "proto/init.h"
#include "src/autopilot/archive_search.h"
#include "tests/unit/autopilot/waiting_rig.h"

FIXTURE(set_up, tear_down);

/* Start as the first of the seats 2 to 4, beside two empty nodes. */
static void start_first(void)
{
    use_list("db2=" URL(2) ",db3=" URL(3) ",db4=" URL(4));
    set_empty(3);
    set_empty(4);
    start();
}

static void expect_founding(void)
{
    struct raftnode_config node = {0};

    run(3 * TIMEOUT);
    expect(SUPERVISOR_CLOSE, "founder", "db2 is creating");
    run(2 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    supervisor_configure(w, &node);
    assert_int_equal(node.id, 1);
    assert_false(node.join);
}

TEST(test_first_seat_founds_after_two_rounds)
{
    start_first();
    expect_founding();
}

TEST(test_list_of_one_listens_before_it_founds)
{
    use_list("db2=" URL(2));
    start();
    expect_founding();
}

TEST(test_later_seat_founds_only_after_copies)
{
    set_empty(1);
    set_empty(3);
    start();
    expect_waiting("founder", "db1 is creating");
    others[1].is_copy = true;
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_silent_seat_prevents_a_founding)
{
    start_first();
    others[4].state = 0;
    run(100 * TIMEOUT);
    expect_waiting("members",
                   "waiting for db4, which may have data: it is off");
    assert_true(st->awaits_later);
    set_empty(4);
    run(1);
    expect_founding();
}

TEST(test_new_process_begins_the_rounds_again)
{
    start_first();
    for (int i = 0; i < 5; i++) {
        run(2 * TIMEOUT);
        others[3].process++;
    }
    assert_int_equal(st->order, SUPERVISOR_CLOSE);
}

TEST(test_damaged_seat_prevents_a_founding)
{
    start_first();
    others[3].state = SEAT_UNUSABLE;
    expect_waiting("disk", "db3 has unusable files");
}

TEST(test_caller_with_data_prevents_a_founding)
{
    start_first();
    for (int i = 0; i < 5; i++) {
        supervisor_called(w, text_bytes(""), true);
        run(2 * TIMEOUT);
    }
    assert_int_equal(st->order, SUPERVISOR_CLOSE);
    supervisor_called(w, text_bytes(URL(5)), false);
    expect_waiting("members", URL(5));
    set_running(5, 0);
    expect_waiting("recover", "");
}

TEST(test_caller_with_data_is_awaited_however_long_it_reboots)
{
    start_first();
    set_running(5, 0);
    supervisor_called(w, text_bytes(URL(5)), false);
    expect_waiting("recover", "");
    others[5].state = 0;
    run(200 * TIMEOUT);
    expect_waiting("members", URL(5) ", which may have data: it is off. If it "
                                     "is gone for good, restart this node");
    start();
    run(6 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_empty_seat_of_an_old_release_prevents_a_founding)
{
    start_first();
    others[4].counts_writes = false;
    expect_waiting("members", HELLO_TOO_OLD_ADVICE);
    set_empty(4);
    run(6 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_different_lists_prevent_a_founding)
{
    start_first();
    others[3].list.n--;
    expect_waiting("lists", "db3 has another --members");
    assert_true(st->lists_differ);
    set_empty(3)->cluster_name = 1;
    expect_waiting("lists", "--cluster-name");
}

TEST(test_two_urls_of_one_process_prevent_a_founding)
{
    start_first();
    others[4] = others[3];
    expect_waiting("members", "its process runs as " URL(3));
}

TEST(test_objection_of_any_seat_prevents_a_founding)
{
    char text[] = "it objects";

    start_first();
    others[4].refusal = text;
    expect_waiting("archive", "db4: it objects");
}

/* --- raftexample init --- */

static void start_awaiting_init(void)
{
    cfg.awaits_init = true;
    start_first();
    expect_waiting("permission", INIT_ALL_EMPTY);
}

TEST(test_any_seat_can_demand_a_permission)
{
    start_first();
    others[4].awaits_init = true;
    expect_waiting("permission", INIT_ALL_EMPTY);
}

TEST(test_permission_of_any_seat_founds_without_a_pause)
{
    start_awaiting_init();
    others[4].has_permission = true;
    run(TIMEOUT / 2 + 2);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_founding_after_init_needs_no_tick)
{
    start_awaiting_init();
    supervisor_permit(w);
    assert_int_equal(run_steps(), 2);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_founder_asks_back_the_node_that_has_got_the_permission)
{
    start_awaiting_init();
    others[4].has_permission = true;
    supervisor_called(w, text_bytes(URL(4)), false);
    (void)supervisor_step(w);
    assert_int_equal(n_calls, 1);
    assert_true(calls[0].is_anonymous);
    assert_int_equal(run_steps(), 3);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_founder_listens_after_its_start_even_if_all_answer)
{
    start_first();
    for (int i = 0; i <= TIMEOUT / 2; i++) {
        run(1);
        supervisor_permit(w);
        (void)run_steps();
        assert_int_equal(st->order, SUPERVISOR_CLOSE);
    }
    run(1);
    (void)run_steps();
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_request_from_before_the_permission_confirms_nothing)
{
    start_awaiting_init();
    while (n_calls == 0) {
        supervisor_tick(w);
    }
    supervisor_permit(w);
    while (n_calls > 0) {
        answer(calls[--n_calls]);
    }
    others[3].state = SEAT_UNUSABLE;
    (void)run_steps();
    assert_int_equal(st->order, SUPERVISOR_CLOSE);
}

TEST(test_second_round_follows_the_permission)
{
    start_awaiting_init();
    others[3].state = 0;
    supervisor_permit(w);
    run(TIMEOUT);
    expect(SUPERVISOR_CLOSE, "members", "db3");
}

TEST(test_caller_with_data_outweighs_a_permission)
{
    start_awaiting_init();
    for (int i = 0; i < 2 * TIMEOUT; i++) {
        supervisor_permit(w);
        supervisor_called(w, text_bytes(""), true);
        run(1);
    }
    assert_int_equal(st->order, SUPERVISOR_CLOSE);
}

TEST(test_permission_ends_after_the_last_request)
{
    start_awaiting_init();
    others[3].state = others[4].state = 0;
    run(TIMEOUT);
    supervisor_permit(w);
    expect_waiting("members",
                   "db3, which may have data: it is off; also for db4");
    set_empty(3);
    set_empty(4);
    expect_waiting("permission", INIT_ALL_EMPTY);
}

TEST(test_permission_ends_beside_data)
{
    start_awaiting_init();
    others[4].state = 0;
    run(TIMEOUT);
    supervisor_permit(w);
    others[4].state = SEAT_UNUSABLE;
    run(TIMEOUT);
    assert_false(supervisor_may_be_new(w));
    set_empty(4);
    expect_waiting("permission", INIT_ALL_EMPTY);
}

/* --- archives --- */

TEST(test_archive_is_restored_only_on_request)
{
    struct archive_rig *rig = archive_rig_begin(1, 0);

    for (int i = 0; i < 8; i++) {
        archive_rig_second(rig, i < 3 ? 5 : 0);
    }
    dir.cfg.archive_fs = sim_vfs_base(rig->disk);
    cfg.archive = "archive";
    cfg.url = URL(1);
    use_list(URL(1));
    cfg.awaits_init = true;
    start();
    expect_waiting("archive", "--if-empty restore");
    assert_false(supervisor_may_be_new(w));

    cfg.may_restore = true;
    sim_vfs_fail_from(rig->disk, 1, -EIO);
    start();
    expect_waiting("archive", "cannot be read");
    sim_vfs_heal(rig->disk);
    run(60 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

/* The first start has the flag, too. But the path may also be wrong. */
TEST(test_founder_says_that_it_has_nothing_to_restore)
{
    cfg.archive = "typo";
    cfg.may_restore = true;
    start_first();
    run(3 * TIMEOUT);
    expect(SUPERVISOR_CLOSE, "founder",
           "no data of these peer URLs is in typo");
}

static void (*slow_work)(void *arg);
static void *slow_arg;

static void run_later(void (*work)(void *arg), void *arg)
{
    assert_null(slow_work);
    slow_work = work;
    slow_arg = arg;
}

static void finish_slow_work(void)
{
    assert_non_null(slow_work);
    slow_work(slow_arg);
    slow_work = NULL;
}

TEST(test_slow_archive_is_not_taken_for_none)
{
    struct archive_rig *rig = archive_rig_begin(1, 0);

    for (int i = 0; i < 8; i++) {
        archive_rig_second(rig, i < 3 ? 5 : 0);
    }
    dir.cfg.archive_fs = sim_vfs_base(rig->disk);
    cfg.archive = "archive";
    cfg.url = URL(1);
    cfg.may_restore = true;
    cfg.run_aside = run_later;
    use_list(URL(1));
    start();
    expect_waiting("archive", "waiting for a response");
    finish_slow_work();
    expect_waiting("founder", "is restoring");
    for (int i = 0; i < 2 && st->order != SUPERVISOR_OPEN; i++) {
        finish_slow_work();
        run(TIMEOUT);
    }
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

/* Each read of the archive fails in turn. Nobody has to choose a state then. */
TEST(test_passing_error_of_a_restore_is_named)
{
    struct archive_rig *rig = archive_rig_begin(1, 0);

    for (int i = 0; i < 8; i++) {
        archive_rig_second(rig, i < 3 ? 5 : 0);
    }
    use_list(URL(1));
    for (uint64_t k = 0; k == 0 || sim_vfs_has_failed(rig->disk); k++) {
        struct archive_search search = {.fs = sim_vfs_base(rig->disk),
                                        .archive = "archive",
                                        .list = cfg.list,
                                        .url = URL(1),
                                        .needs_state = true};

        sim_vfs_fail(rig->disk, (struct sim_fault){.ops = SIM_CALL_READ,
                                                   .after = k,
                                                   .rc = -ETIMEDOUT});
        archive_search_run(&search);
        test_row("read %d: %s", (int)k, search.why);
        assert_int_equal(search.result == ARCHIVE_SEARCH_FOUND,
                         !sim_vfs_has_failed(rig->disk));
        if (search.result != ARCHIVE_SEARCH_FOUND) {
            assert_non_null(strstr(search.why, err_str(-ETIMEDOUT)));
            assert_null(strstr(search.why, "Choose"));
        }
        archive_search_release(&search);
    }
    sim_vfs_heal(rig->disk);
}

TEST(test_failed_restore_is_shown_by_the_other_seats)
{
    char found[] = "there is an archive";
    char failed[] = "it is damaged";

    set_empty(1)->refusal = set_empty(3)->refusal = found;
    others[1].restores = others[3].restores = true;
    start();
    expect_waiting("founder", "db1 is restoring");
    set_empty(1)->refusal = failed;
    expect_waiting("archive", "db1: it is damaged");
}

/* --- an archive on each machine --- */

static char has_archive[] = "there is an archive";

static void set_archived(size_t i, uint64_t revision, int64_t until)
{
    struct seat_report *r = set_empty(i);

    r->refusal = has_archive;
    r->restores = true;
    r->archived =
        (struct archived_state){.point = {revision, 1}, .until = until};
}

/* Start as db1, with an archive that ends at about revision 16. */
static void start_with_archive(void)
{
    struct archive_rig *rig = archive_rig_begin(1, 0);

    archive_rig_pass(rig, 3, 5);
    archive_rig_pass(rig, 5, 0);
    dir.cfg.archive_fs = sim_vfs_base(rig->disk);
    cfg.archive = "archive";
    cfg.url = URL(1);
    cfg.may_restore = true;
    start();
}

TEST(test_newest_archive_is_restored)
{
    start_with_archive();
    set_archived(2, 100, RIG_BEGIN + 60);
    set_archived(3, 101, RIG_BEGIN + 60);
    expect_waiting("founder", "db3 is restoring");
    set_archived(2, 101, RIG_BEGIN + 59);
    expect_waiting("founder", "db2 is restoring");
    others[3].archived.point.sum++; /* a later change of users */
    expect_waiting("founder", "db3 is restoring");

    set_archived(2, 3, RIG_BEGIN);
    set_empty(3);
    run(3 * TIMEOUT);
    expect(SUPERVISOR_CLOSE, "founder", "db1 is restoring");
    run(3 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_first_seat_without_an_archive_leaves_the_restore_to_another)
{
    start_first();
    set_archived(4, 100, RIG_BEGIN);
    expect_waiting("founder", "db4 is restoring");
}

TEST(test_archive_that_may_be_newer_prevents_a_restore)
{
    char unread[] = "it cannot be read";

    start_with_archive();
    set_empty(2);
    set_empty(3)->refusal = unread;
    others[3].archived.is_unknown = true;
    expect_waiting("archive", "db3: it cannot be read");
    set_archived(3, 100, RIG_BEGIN + 60);
    others[3].is_copy = true;
    expect_waiting("archive", "--id 1 --cluster 1=" URL(1));
    set_archived(3, 3, RIG_BEGIN + 3600);
    expect_waiting("archive", "db1 and db3 have different timelines");
}

TEST(test_first_seat_that_reports_no_point_restores_alone)
{
    set_archived(1, 0, 0);
    set_archived(3, 100, RIG_BEGIN);
    start();
    expect_waiting("founder", "db1 is restoring");
}
