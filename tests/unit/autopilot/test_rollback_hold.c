/* Check when a process whose disk was rolled back starts its node again, and
 * what it says until then. The tests write the reports of the other nodes. */

#include "src/node/storage/note_files.h"
#include "tests/unit/autopilot/waiting_rig.h"

FIXTURE(set_up, tear_down);

constexpr uint64_t LOST_INDEX = 50;

/* Let db`i` run without a leader, with a log that ends at `last`. */
static struct seat_report *set_log(size_t i, struct entry_id last)
{
    struct seat_report *r = set_running(i, 0);

    r->term = r->last_term = last.term;
    r->last_index = last.index;
    return r;
}

/* Let our node run, and then learn that its log had reached LOST_INDEX. */
static void start_rolled_back(void)
{
    start_running(false);
    run(2 * TIMEOUT);
    assert_int_equal(
        note_write(dir.cfg.fs, dir.snap_dir, NOTE_SET_BACK, LOST_INDEX, &em),
        0);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_LOST,
                              "set back");
    supervisor_ended(w, 0, nullptr);
}

TEST(test_node_starts_once_all_logs_are_shown)
{
    struct raftnode_config node = {};

    start_rolled_back();
    set_log(1, (struct entry_id){5, 70})->term = 9;
    run(200 * TIMEOUT);
    expect_waiting("absent", "db2 was rolled back, so it votes only once all "
                             "members have shown their logs. Waiting for db3: "
                             "it is off");
    set_running(3, 0)->is_loaded = false;
    expect_waiting("absent", "Waiting for db3: it is loading");
    set_log(3, (struct entry_id){6, 60});
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    supervisor_configure(w, &node);
    assert_int_equal(node.id, 2);
    assert_int_equal(node.seat.shown.newest.term, 6);
    assert_int_equal(node.seat.shown.newest.index, 60);
    assert_int_equal(node.seat.shown.term, 9);
}

TEST(test_voter_without_its_log_needs_a_person)
{
    start_rolled_back();
    set_log(1, (struct entry_id){5, 70});
    set_empty(3);
    expect_waiting("recover",
                   "2 of 3 voters have no data, or were rolled back");
}

TEST(test_entries_that_no_log_has_need_a_person)
{
    start_rolled_back();
    set_log(1, (struct entry_id){5, LOST_INDEX - 1});
    struct seat_report *r = set_log(3, (struct entry_id){5, 20});

    r->state = SEAT_UNUSABLE;
    r->commit = 20;
    r->lost_index = 30;
    expect_waiting("recover", "2 of 3 voters were rolled back, and no voter "
                              "has all that they had. Check their volumes.");
}

TEST(test_non_voter_is_awaited_too)
{
    start_rolled_back();
    struct seat with_learner[] = {
        members[0], members[1], members[2], {urls[4], nullptr, 4, false}};

    set_log(1, (struct entry_id){5, 70})->members =
        (struct seat_list){with_learner, ARRAY_LEN(with_learner)};
    set_log(3, (struct entry_id){5, 60});
    expect_waiting("absent", "Waiting for " URL(4));
    set_empty(4);
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
}

TEST(test_leader_gives_a_new_id_instead)
{
    start_rolled_back();
    set_log(1, (struct entry_id){5, 70})->leader = 1;
    set_log(3, (struct entry_id){5, 70})->leader = 1;
    expect_waiting("seat", "asking db1 for a member id");
}
