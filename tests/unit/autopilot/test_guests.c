/* Check what a leader with --members does if a node is not on its list, or if
 * the members have different lists. */

#include "src/base/bounds.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/node/propose.h"
#include "tests/lib/sim_corruption.h"
#include "tests/unit/autopilot/leader_rig.h"

FIXTURE(NULL, tear_down);

/* --- guests and lists --- */

TEST(test_who_may_ask)
{
    begin("123");
    new_asker(4, "14");
    expect_refusal(1, "lists too few voters");
    new_asker(4, "124");
    may_be_guest = false;
    expect_refusal(1, "may not add a member");
    assert_false(verdict.needs_look);
    stop(3);
    new_asker(3, "123");
    asker.cluster_name = 9;
    expect_refusal(1, "--cluster-name");
    asker.cluster_name = 0;
    assert_int_equal(ask(1, TIMEOUT), 4);
}

static void begin_epoch(enum epoch_kind kind)
{
    struct lineage *l = (struct lineage *)machine_lineage(node(1));

    lineage_begin(l, (struct epoch){.id = 1 + l->n_epochs, .kind = kind}, true);
}

TEST(test_restored_single_node_takes_only_listed_nodes)
{
    begin("1");
    begin_epoch(EPOCH_RESTORE);
    begin_epoch(EPOCH_LEADER);
    new_asker(2, "123");
    expect_refusal(1, "may be a trial");
    (void)seat_list_add(&lists[1], asker.url, "");
    assert_int_equal(ask(1, 4 * TIMEOUT), 2);
}

TEST(test_recovered_single_node_takes_guests)
{
    begin("1");
    begin_epoch(EPOCH_RESTORE);
    begin_epoch(EPOCH_RECOVERY);
    new_asker(2, "123");
    assert_int_equal(ask(1, 4 * TIMEOUT), 2);
}

TEST(test_restored_cluster_takes_guests)
{
    begin("123");
    begin_epoch(EPOCH_RESTORE);
    new_asker(4, "12345");
    assert_int_equal(ask(1, 4 * TIMEOUT), 4);
}

/* The URL of a member counts as listed, so `member add` lets a node in. */
TEST(test_unlisted_member_may_return)
{
    begin("123");
    new_asker(4, "1234");
    assert_int_equal(ask(1, 4 * TIMEOUT), 4);
    may_be_guest = false;
    new_asker(4, "1234");
    assert_int_equal(ask(1, 30 * TIMEOUT), 5);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 3v");
    new_asker(4, "1234");
    expect_refusal(1, "may not add a member");
}

TEST(test_many_past_askers_block_no_seat)
{
    begin("123");
    for (unsigned i = 0; i < MEMBERS_MAX + 5; i++) {
        new_asker(4, "123");
        xfree(asker.url);
        asker.url = xasprintf("http://pod-%u:1", i);
        assert_int_equal(ask_once(1), 0);
    }
    stop(3);
    new_asker(3, "123");
    assert_int_equal(ask(1, 3 * TIMEOUT), 4);
}

TEST(test_guest_votes_when_a_leader_lists_it)
{
    const char *why;

    begin("123");
    new_asker(4, "1234");
    take_seat(4, "1234");
    assert_true(raftnode_healthy(node(4), &why));
    assert_true(seat_leader_lists_differ(leaders[1]));
    write_many();
    start(2, "1234");
    run(70 * TIMEOUT);
    expect(2, "1v 2v 3v 4g");
    lead(2);
    run(4 * TIMEOUT);
    lead(1);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 3v 4v");
}

/* The silence of a member counts from its addition, not from the election. */
TEST(test_old_leader_waits_for_a_new_guest)
{
    begin("123");
    run(100 * TIMEOUT);
    new_asker(4, "1234");
    assert_int_equal(ask(1, 4 * TIMEOUT), 4);
    run(50 * TIMEOUT);
    expect(1, "1v 2v 3v 4g");
    run(20 * TIMEOUT);
    expect(1, "1v 2v 3v");
}

TEST(test_operator_decides_about_a_guest)
{
    begin("123");
    new_asker(4, "1234");
    take_seat(4, "1234");
    new_asker(5, "1235");
    take_seat(5, "1235");
    assert_int_equal(change(2, REQUEST_ADD_MEMBER, 4, LEARNER_ENDS, false), 0);
    assert_int_equal(change(2, REQUEST_ADD_MEMBER, 5, LEARNER_STAYS, false), 0);
    run(3 * TIMEOUT);
    expect(1, "1v 2v 3v 4v 5c");
}

TEST(test_only_all_lists_together_remove)
{
    begin("12345");
    for (uint64_t id = 1; id <= 4; id++) {
        start(id, "123");
        run(4 * TIMEOUT);
    }
    lead(1);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 3v 4v 5v");
    start(5, "123");
    run(5 * TIMEOUT);
    expect(1, "1v 2v 3v");
    assert_false(seat_leader_lists_differ(leaders[1]));
}

TEST(test_silent_member_is_removed_late_and_if_all_seats_are_ready)
{
    begin("1234");
    stop(4);
    for (uint64_t id = 1; id <= 3; id++) {
        start(id, "123");
    }
    lead(1);
    run(55 * TIMEOUT);
    expect(1, "1v 2v 3v 4v");
    run(7 * TIMEOUT);
    expect(1, "1v 2v 3v");
    stop(3);
    start(1, "125");
    start(2, "125");
    lead(1);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 3v");
}

TEST(test_unlisted_leader_hands_over_and_is_removed)
{
    begin("123");
    for (uint64_t id = 1; id <= 3; id++) {
        start(id, "3");
    }
    lead(1);
    run(8 * TIMEOUT);
    expect(3, "3v");
}

/* Only the choice of an operator turns --auto-move-leader off. */
TEST(test_successor_of_an_unlisted_leader_is_not_pinned)
{
    begin("123");
    for (uint64_t id = 1; id <= 3; id++) {
        start(id, "3");
    }
    lead(1);
    run(8 * TIMEOUT);
    assert_true(raftnode_is_leader(node(3)));
    assert_int_not_equal(node(3)->placement.chosen_term, node(3)->term);
}

TEST(test_cluster_does_not_shrink_to_a_corrupt_member)
{
    uint64_t term;

    begin("123");
    sim_set_corrupt(c, 3, true);
    for (uint64_t id = 1; id <= 3; id++) {
        start(id, "3");
    }
    lead(1);
    term = node(1)->term;
    run(20 * TIMEOUT);
    expect(3, "1v 2v 3v");
    assert_int_equal(node(3)->term, term);
    sim_set_corrupt(c, 3, false);
    run(8 * TIMEOUT);
    expect(3, "3v");
}

TEST(test_member_without_a_list_prevents_removals)
{
    begin("123");
    start(1, "12");
    start(3, "12");
    stop(2);
    c->o.seats[2] = (struct raftnode_seat){0};
    sim_start_now(c, 2, false);
    lead(1);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 3v");
}

TEST(test_removal_of_a_member_that_would_return)
{
    begin("1234");
    assert_int_equal(change(2, REQUEST_REMOVE_MEMBER, 4, 0, false),
                     ERR_UNHEALTHY);
    assert_non_null(strstr(members_explain_refusal(node(2)), "would return"));
    assert_int_equal(change(2, REQUEST_REMOVE_MEMBER, 2, 0, false),
                     ERR_UNHEALTHY);
    assert_int_equal(change(2, REQUEST_REMOVE_MEMBER, 4, 0, true), 0);
    stop(3);
    assert_int_equal(change(2, REQUEST_REMOVE_MEMBER, 3, 0, false), 0);
    expect(1, "1v 2v");
}

/* --- votes while the lists differ --- */

TEST(test_wiped_voter_that_the_leader_does_not_list_votes_again)
{
    begin("123");
    start(1, "12");
    lead(1);
    stop(3);
    new_asker(3, "123");
    take_seat(4, "123");
    expect(1, "1v 2v 4v");
}

TEST(test_wiped_guest_stays_a_guest)
{
    begin("123");
    new_asker(4, "1234");
    take_seat(4, "1234");
    stop(4);
    new_asker(4, "1234");
    take_seat(5, "1234");
    expect(1, "1v 2v 3v 5g");
}

/* Take the steps of `member replace`. Members 1 and 2 keep the old list. */
static void replace_3_by_4(void)
{
    begin("123");
    stop(3);
    new_asker(4, "124");
    take_seat(4, "124");
    assert_int_equal(change(1, REQUEST_REMOVE_MEMBER, 3, 0, false), 0);
    assert_int_equal(change(1, REQUEST_ADD_MEMBER, 4, LEARNER_ENDS, false), 0);
    run(3 * TIMEOUT);
    expect(1, "1v 2v 4v");
}

TEST(test_replaced_machine_returns_without_a_vote)
{
    replace_3_by_4();
    new_asker(3, "123");
    take_seat(5, "123");
    lead(2);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 4v 5g");
    lead(1);
    stop(2);
    new_asker(2, "123");
    take_seat(6, "123");
    expect(1, "1v 4v 5g 6v");
}

TEST(test_replaced_machine_votes_only_if_its_successor_stays_away)
{
    replace_3_by_4();
    stop(4);
    new_asker(3, "123");
    asker.id = 3;
    take_seat(5, "123");
    run(40 * TIMEOUT);
    expect(1, "1v 2v 4v 5g");
    run(30 * TIMEOUT);
    expect(1, "1v 2v 5v");
}

TEST(test_lists_alone_exchange_a_running_member)
{
    begin("123");
    new_asker(4, "124");
    take_seat(4, "124");
    for (uint64_t id = 1; id <= 3; id++) {
        start(id, "124");
    }
    run(12 * TIMEOUT);
    expect(1, "1v 2v 4v");
}

/* --- files from another URL --- */

static void ask_with_files_of_3(bool is_copy)
{
    start(1, "124");
    run(4 * TIMEOUT);
    lead(1);
    new_asker(4, "124");
    asker.id = 3;
    asker.is_copy = is_copy;
    asker.cluster = *members_identity(node(1));
    assert_int_equal(ask(1, 4 * TIMEOUT), 4);
}

TEST(test_moved_voter_is_removed_before_it_gets_a_new_id)
{
    begin("123");
    stop(3);
    ask_with_files_of_3(false);
    expect(1, "1v 2v 4l");
}

TEST(test_running_original_of_a_clone_stays)
{
    begin("123");
    ask_with_files_of_3(false);
    expect(1, "1v 2v 3v 4g");
}

static void begin_with_stopped_copy(void)
{
    begin("123");
    assert_int_equal(change(1, REQUEST_ADD_MEMBER, 3, LEARNER_STAYS, true), 0);
    stop(3);
}

TEST(test_moved_copy_leaves_no_member_behind)
{
    begin_with_stopped_copy();
    ask_with_files_of_3(true);
    expect(1, "1v 2v 4c");
}

TEST(test_files_of_a_copy_do_not_make_a_copy)
{
    begin_with_stopped_copy();
    ask_with_files_of_3(false);
    expect(1, "1v 2v 3c 4l");
}

TEST(test_lost_member_is_removed_if_another_has_moved_to_its_url)
{
    begin("1234");
    stop(3);
    propose_change(node(1), CONF_CHANGE_UPDATE_NODE, 4, c->urls[3]);
    run(TIMEOUT);
    stop(4);
    sim_move(c, 4, c->urls[3]);
    start(1, "123");
    start(2, "123");
    start(4, "123");
    lead(1);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 4v");
}
