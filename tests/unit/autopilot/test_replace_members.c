/* Check how a leader with --members forms its cluster, and when it grants a
 * seat to a node that asks for one. */

#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "tests/unit/autopilot/leader_rig.h"

FIXTURE(NULL, tear_down);

/* --- forming --- */

static void expect_no_service(uint64_t id)
{
    struct sim_op *put = sim_put(c, id, "/a", "1");
    struct sim_op *get = sim_get(c, id, "/a");
    const char *why;

    run(6 * TIMEOUT);
    assert_true(put->done && request_was_not_possible(put->rc));
    assert_true(get->done && request_was_not_possible(get->rc));
    assert_false(raftnode_healthy(node(id), &why));
    assert_non_null(strstr(why, "forming"));
}

TEST(test_cluster_serves_nobody_until_all_seats_vote)
{
    found("123");
    expect_no_service(1);
    new_asker(2, "123");
    take_seat(2, "123");
    expect_no_service(2);
    start(1, "123");
    start(2, "123");
    lead(1);
    new_asker(3, "123");
    assert_int_equal(ask(1, TIMEOUT), 3);
    expect_no_service(1);
    start(3, "123");
    assert_int_equal(kvstore_len(machine_store(node(1))), 0);
    run(4 * TIMEOUT);
    expect(3, "1v 2v 3v");
    assert_int_equal(sim_put_now(c, 3, "/a", "1"), 0);
}

TEST(test_write_before_the_first_entry_waits)
{
    struct sim_op *put;

    c = CLUSTER(.n = 1, .level = 3, .is_stopped = true);
    start(1, "12");
    put = sim_put(c, 1, "/a", "1");
    run(6 * TIMEOUT);
    assert_true(put->done && request_was_not_possible(put->rc));
}

TEST(test_list_of_one_forms_at_once)
{
    found("1");
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
}

TEST(test_formed_cluster_does_not_wait_again)
{
    begin("123");
    write_many();
    stop(3);
    start(1, "1234");
    start(2, "1234");
    lead(1);
    assert_int_equal(sim_put_now(c, 2, "/a", "2"), 0);
}

/* --- granting seats --- */

TEST(test_silent_holder_is_replaced_by_a_new_id)
{
    begin("123");
    stop(3);
    new_asker(3, "123");
    assert_int_equal(ask(1, 2 * TIMEOUT - 2), 0);
    assert_false(verdict.is_held);
    expect(1, "1v 2v 3v");
    take_seat(4, "123");
    expect(2, "1v 2v 4v");
    assert_int_equal(seat_leader_replacements(leaders[1], asker.url), 1);
    /* The highest id is only among the removed ones of a snapshot. */
    assert_int_equal(change(1, REQUEST_REMOVE_MEMBER, 4, 0, true), 0);
    stop(4);
    write_many();
    start(1, "123");
    lead(1);
    assert_int_equal(ask(1, TIMEOUT), 5);
}

/* Return whether member `at` expects the asker to arrive. */
static bool expects_asker(uint64_t at)
{
    const char *urls[MEMBERS_MAX];
    size_t n = seat_leader_arriving(leaders[at], urls);

    assert_true(n == 0 || (n == 1 && strcmp(urls[0], asker.url) == 0));
    return n == 1;
}

TEST(test_asker_is_arriving_until_it_connects)
{
    begin("123");
    stop(3);
    new_asker(3, "123");
    assert_false(expects_asker(1));
    while (ask_once(1) == 0) {
        run(1);
        assert_true(expects_asker(1));
    }
    run(10 * TIMEOUT);
    assert_true(expects_asker(1));
    sim_move(c, 4, asker.url);
    start(4, "123");
    run(2 * TIMEOUT);
    assert_false(expects_asker(1));
    stop(4);
    run(2 * TIMEOUT);
    assert_false(expects_asker(1));
}

TEST(test_silent_asker_is_not_arriving_for_ever)
{
    begin("123");
    stop(3);
    new_asker(3, "123");
    assert_int_equal(ask(1, 4 * TIMEOUT), 4);
    run(20 * TIMEOUT);
    assert_false(expects_asker(1));
}

/* Its operator has to check the network. */
TEST(test_asker_that_is_not_reached_is_not_arriving)
{
    begin("123");
    stop(3);
    new_asker(3, "123");
    seat_leader_ask(leaders[1], &asker, may_be_guest, &verdict);
    assert_false(expects_asker(1));
}

TEST(test_running_holder_keeps_its_seat)
{
    begin("123");
    new_asker(3, "123");
    expect_refusal(1, "has just responded");
    assert_true(verdict.is_held);
    new_asker(1, "123");
    expect_refusal(1, "has just responded");
    expect_refusal(2, "leader has changed");
    expect(1, "1v 2v 3v");
}

TEST(test_asker_must_answer_at_the_seat)
{
    struct seat_report other = {.state = SEAT_EMPTY, .process = 7};

    begin("123");
    stop(3);
    new_asker(3, "123");
    for (unsigned i = 0; i < 8 * TIMEOUT; i++) {
        seat_leader_ask(leaders[1], &asker, true, &verdict);
        assert_true(verdict.needs_look);
        if (i >= 4 * TIMEOUT) {
            seat_leader_saw(leaders[1], asker.url, &other);
        }
        run(1);
    }
    assert_true(verdict.is_held);
    expect(1, "1v 2v 3v");
}

/* Ask for `ticks`, while nothing answers at the URL of the seat. */
static void ask_unreachable(unsigned ticks)
{
    for (; ticks > 0; ticks--) {
        seat_leader_ask(leaders[1], &asker, true, &verdict);
        run(1);
    }
}

TEST(test_process_that_has_ended_is_no_twin)
{
    struct seat_report other = {.state = SEAT_EMPTY, .process = 7};

    begin("123");
    seat_leader_saw(leaders[1], asker.url, &asker);
    stop(3);
    new_asker(3, "123");
    for (unsigned i = 0; i < 4 * TIMEOUT; i++) {
        ask_unreachable(1);
        assert_false(verdict.is_held);
        assert_non_null(strstr(verdict.why.text, "has not reached"));
    }
    seat_leader_saw(leaders[1], asker.url, &other);
    ask_unreachable(1);
    assert_true(verdict.is_held);
    ask_unreachable(3 * TIMEOUT);
    assert_false(verdict.is_held);
}

TEST(test_no_removal_without_a_ready_majority)
{
    begin("123");
    stop(3);
    c->is_undialed[2] = true; /* it still commits entries */
    new_asker(3, "123");
    expect_refusal(1, "too few other voters");
    expect(1, "1v 2v 3v");
}

TEST(test_two_of_five_heal_together)
{
    begin("12345");
    stop(4);
    stop(5);
    new_asker(4, "12345");
    take_seat(6, "12345");
    new_asker(5, "12345");
    take_seat(7, "12345");
    expect(1, "1v 2v 3v 6v 7v");
}

/* Each holder fails before it starts, as if the response had been lost. */
TEST(test_id_is_told_once_and_the_wait_doubles)
{
    begin("123");
    stop(3);
    new_asker(3, "123");
    assert_int_equal(ask(1, 3 * TIMEOUT), 4);
    assert_int_equal(ask(1, 4 * TIMEOUT - 2), 0);
    assert_int_equal(ask(1, TIMEOUT), 5);
    assert_int_equal(ask(1, 8 * TIMEOUT - 2), 0);
    take_seat(6, "123");
    stop(6);
    assert_int_equal(ask(1, 3 * TIMEOUT), 7);
}

TEST(test_id_is_not_told_to_a_later_process)
{
    found("12");
    new_asker(2, "12");
    assert_int_equal(ask(1, 2), 0);
    expect(1, "1v 2l");
    new_asker(2, "12");
    assert_int_equal(ask(1, 4 * TIMEOUT), 3);
}

TEST(test_deposed_leader_does_not_tell_the_id_of_another)
{
    uint64_t first;

    begin("123");
    sim_isolate(c, 1, true);
    new_asker(4, "1234");
    first = asker.process;
    assert_int_equal(ask(1, 3), 0); /* has appended id 4 to its own log */
    run(4 * TIMEOUT);
    new_asker(4, "1234");
    assert_int_equal(ask(raftnode_leader(node(2)), TIMEOUT), 4);
    sim_isolate(c, 1, false);
    run(TIMEOUT);
    lead(1);
    asker.process = first;
    assert_int_equal(ask(1, 4 * TIMEOUT), 5);
}

TEST(test_copy_is_replaced_by_a_copy)
{
    begin("1234");
    assert_int_equal(change(1, REQUEST_ADD_MEMBER, 4, LEARNER_STAYS, false), 0);
    stop(4);
    new_asker(4, "1234");
    take_seat(5, "1234");
    new_asker(6, "12346");
    asker.is_copy = true;
    take_seat(6, "12346");
    stop(6);
    run(70 * TIMEOUT);
    expect(1, "1v 2v 3v 5c 6c");
}

static void add_no_peer(void *ctx, uint64_t id, const char *url)
{
}

static void send_nothing(void *ctx, const struct raft_message *m, size_t n)
{
}

static bool has_no_hello(void *ctx, uint64_t id, struct hello *out)
{
    return false;
}

TEST(test_cluster_of_other_flags_continues_at_1001)
{
    c = CLUSTER(.n = 1, .level = 3);
    sim_run(c, TIMEOUT);
    start(1, "12");
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0); /* it is not forming */
    /* No machine has such an id. */
    node(1)->peers.update = add_no_peer;
    node(1)->peers.send = send_nothing;
    node(1)->peers.hello = has_no_hello;
    new_asker(2, "12");
    assert_int_equal(ask(1, TIMEOUT), 1001);
}

/* A request arrives after its sender has taken the seat, and has stopped. */
TEST(test_late_request_does_not_remove_its_own_member)
{
    begin("123");
    stop(3);
    run(3 * TIMEOUT);
    seat_leader_ask(leaders[1], &asker, true, &verdict);
    run(TIMEOUT);
    expect(1, "1v 2v 3v");
}

TEST(test_asker_is_recalled_whenever_its_request_can_go_on)
{
    found("123");
    new_asker(2, "123");
    assert_int_equal(ask_once(1), 0);
    assert_string_equal(seat_leader_take_ready(leaders[1]), asker.url);
    assert_null(seat_leader_take_ready(leaders[1]));

    assert_int_equal(ask_once(1), 0);
    assert_null(seat_leader_take_ready(leaders[1]));
    sim_settle(c);
    assert_string_equal(seat_leader_take_ready(leaders[1]), asker.url);

    assert_int_equal(ask_once(1), 2);
    assert_null(seat_leader_take_ready(leaders[1]));
}

/* Otherwise it would ask again and again, as fast as the network allows. */
TEST(test_asker_that_waits_for_a_timeout_is_not_recalled)
{
    begin("123");
    new_asker(2, "123");
    assert_int_equal(ask_once(1), 0);
    assert_int_equal(ask_once(1), 0);
    assert_null(seat_leader_take_ready(leaders[1]));
}
