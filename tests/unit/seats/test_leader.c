/* Check what a leader with --members does with requests for seats, and with its
 * list. Whole nodes run in one process, and the test plays the nodes that ask.
 * Each id has a machine of its own, which gets the URL of its seat. */

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/kv/kvstore.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/seats/leader.h"
#include "src/seats/report.h"
#include "tests/lib/sim_corruption.h"
#include "tests/lib/test.h"

#define TIMEOUT SIM_ELECTION_TICKS

static struct sim_cluster *c;
static struct seat_list lists[SIM_NODES_MAX + 1];
static struct seat_leader *leaders[SIM_NODES_MAX + 1];
static struct seat_report asker;
static struct seat_verdict verdict;
static bool may_be_guest;

static void teardown(void **state)
{
    for (size_t id = 1; id <= SIM_NODES_MAX; id++) {
        seat_leader_free(leaders[id]);
        leaders[id] = NULL;
        seat_list_release(&lists[id]);
    }
    seat_report_release(&asker);
}

FIXTURE(NULL, teardown);

static struct raftnode *node(uint64_t id)
{
    return c->nodes[id].node;
}

/* Make a list from digits. Seat N has the first URL of machine N. */
static void make_list(struct seat_list *l, const char *digits)
{
    char url[64];

    seat_list_release(l);
    *l = (struct seat_list){0};
    for (; *digits != '\0'; digits++) {
        sim_node_url((uint64_t)(*digits - '0'), url);
        (void)seat_list_add(l, url, "");
    }
}

static void stop(uint64_t id)
{
    seat_leader_free(leaders[id]);
    leaders[id] = NULL;
    if (node(id) != NULL) {
        sim_stop(c, id);
    }
}

/* Start or restart a member with this list. */
static void start(uint64_t id, const char *digits)
{
    stop(id);
    make_list(&lists[id], digits);
    c->o.seats[id] = (struct raftnode_seat){
        .list = seat_list_hash(&lists[id]),
        .is_listed = seat_list_find(&lists[id], c->urls[id]) != NULL,
    };
    sim_start_now(c, id, id != 1);
    leaders[id] = seat_leader_new(node(id), &lists[id], 0);
}

static void run(unsigned ticks)
{
    for (; ticks > 0; ticks--) {
        for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
            if (leaders[id] != NULL) {
                seat_leader_tick(leaders[id]);
            }
        }
        sim_run(c, 1);
    }
}

static void lead(uint64_t id)
{
    while (sim_elect(c) != id) {
        assert_true(raftnode_hand_over_to(node(sim_elect(c)), id));
        sim_run(c, 5);
    }
}

/* Let a new process ask for a seat from now on. */
static void new_asker(uint64_t seat, const char *digits)
{
    static uint64_t process = 100;
    char url[64];

    seat_report_release(&asker);
    sim_node_url(seat, url);
    asker = (struct seat_report){
        .state = SEAT_EMPTY, .process = ++process, .url = xstrdup(url)};
    make_list(&asker.list, digits);
}

static uint64_t ask_once(uint64_t at)
{
    seat_leader_ask(leaders[at], &asker, may_be_guest, &verdict);
    if (verdict.needs_look) {
        seat_leader_saw(leaders[at], asker.url, &asker);
    }
    return verdict.id;
}

/* Ask in each tick, for at most `ticks`. Returns the id, or 0. */
static uint64_t ask(uint64_t at, unsigned ticks)
{
    for (; ticks > 0 && ask_once(at) == 0; ticks--) {
        run(1);
    }
    return verdict.id;
}

/* Let the asker get `id` from member 1, and start it. */
static void take_seat(uint64_t id, const char *digits)
{
    assert_int_equal(ask(1, 4 * TIMEOUT), id);
    sim_move(c, id, asker.url);
    start(id, digits);
    run(4 * TIMEOUT);
}

static void found(const char *digits)
{
    c = CLUSTER(.n = 1, .level = 3, .is_stopped = true, .snapshot_count = 10,
                .catchup_entries = 2);
    c->goes_by_data = true;
    c->admits_all = true;
    may_be_guest = true;
    start(1, digits);
    run(3);
}

static void begin(const char *digits)
{
    found(digits);
    for (uint64_t id = 2; id <= strlen(digits); id++) {
        new_asker(id, digits);
        take_seat(id, digits);
    }
}

/* Check the members that `at` has applied. Each has its id and a letter: voter,
 * learner, guest or copy. */
static void expect(uint64_t at, const char *want)
{
    const struct raftnode *rn = node(at);
    char got[64] = "";

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;

        (void)snprintf(got + strlen(got), 8, "%s%d%c", i == 0 ? "" : " ",
                       (int)id,
                       raftnode_is_guest(rn, id)     ? 'g'
                       : raftnode_is_copy(rn, id)    ? 'c'
                       : raftnode_is_learner(rn, id) ? 'l'
                                                     : 'v');
    }
    assert_string_equal(got, want);
}

static void expect_refusal(uint64_t at, const char *part)
{
    assert_int_equal(ask(at, 3 * TIMEOUT), 0);
    if (strstr(verdict.why.text, part) == NULL) {
        fail_msg("the reason is: %s", verdict.why.text);
    }
}

static int change(uint64_t at, enum request_kind kind, uint64_t id,
                  enum learner_wish wish, bool is_forced)
{
    struct sim_op *op = sim_member(c, at, kind, id, NULL);

    op->req.base.learner = wish;
    op->req.base.is_forced = is_forced;
    run(TIMEOUT);
    assert_true(op->done);
    return op->rc;
}

/* Write until all members have taken a snapshot. */
static void write_many(void)
{
    for (unsigned i = 0; i < 25; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    run(3 * TIMEOUT);
}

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
