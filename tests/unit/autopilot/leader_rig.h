/* A cluster with --members for tests of its leader. Whole nodes run in one
 * process, and the test plays the nodes that ask for a seat. Each id has a
 * machine of its own, which gets the URL of its seat. */

#ifndef TESTS_UNIT_AUTOPILOT_LEADER_RIG_H
#define TESTS_UNIT_AUTOPILOT_LEADER_RIG_H

#include "src/base/alloc.h"
#include "src/node/members/state.h"
#include "src/autopilot/replace_members.h"
#include "src/autopilot/node_report.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define TIMEOUT SIM_ELECTION_TICKS

static struct sim_cluster *c;
static struct seat_list lists[SIM_NODES_MAX + 1];
static struct seat_leader *leaders[SIM_NODES_MAX + 1];
static struct seat_report asker;
static struct seat_verdict verdict;
static bool may_be_guest;

static inline void tear_down(void **state)
{
    for (size_t id = 1; id <= SIM_NODES_MAX; id++) {
        seat_leader_free(leaders[id]);
        leaders[id] = NULL;
        seat_list_release(&lists[id]);
    }
    seat_report_release(&asker);
}

static inline struct raftnode *node(uint64_t id)
{
    return c->nodes[id].node;
}

/* Make a list from digits. Seat N has the first URL of machine N. */
static inline void make_list(struct seat_list *l, const char *digits)
{
    char url[64];

    seat_list_release(l);
    *l = (struct seat_list){0};
    for (; *digits != '\0'; digits++) {
        sim_node_url((uint64_t)(*digits - '0'), url);
        (void)seat_list_add(l, url, "");
    }
}

static inline void stop(uint64_t id)
{
    seat_leader_free(leaders[id]);
    leaders[id] = NULL;
    if (node(id) != NULL) {
        sim_stop(c, id);
    }
}

/* Start or restart a member with this list. */
static inline void start(uint64_t id, const char *digits)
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

static inline void run(unsigned ticks)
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

static inline void lead(uint64_t id)
{
    while (sim_elect(c) != id) {
        assert_true(raftnode_hand_over_to(node(sim_elect(c)), id));
        sim_run(c, 5);
    }
}

/* Let a new process ask for a seat from now on. */
static inline void new_asker(uint64_t seat, const char *digits)
{
    static uint64_t process = 100;
    char url[64];

    seat_report_release(&asker);
    sim_node_url(seat, url);
    asker = (struct seat_report){
        .state = SEAT_EMPTY, .process = ++process, .url = xstrdup(url)};
    make_list(&asker.list, digits);
}

static inline uint64_t ask_once(uint64_t at)
{
    seat_leader_ask(leaders[at], &asker, may_be_guest, &verdict);
    if (verdict.needs_look) {
        seat_leader_saw(leaders[at], asker.url, &asker);
    }
    return verdict.id;
}

/* Ask in each tick, for at most `ticks`. Returns the id, or 0. */
static inline uint64_t ask(uint64_t at, unsigned ticks)
{
    for (; ticks > 0 && ask_once(at) == 0; ticks--) {
        run(1);
    }
    return verdict.id;
}

/* Let the asker get `id` from member 1, and start it. */
static inline void take_seat(uint64_t id, const char *digits)
{
    assert_int_equal(ask(1, 4 * TIMEOUT), id);
    sim_move(c, id, asker.url);
    start(id, digits);
    run(4 * TIMEOUT);
}

static inline void found(const char *digits)
{
    c = CLUSTER(.n = 1, .level = 3, .is_stopped = true, .snapshot_count = 10,
                .catchup_entries = 2);
    c->goes_by_data = true;
    c->admits_all = true;
    may_be_guest = true;
    start(1, digits);
    run(3);
}

static inline void begin(const char *digits)
{
    found(digits);
    for (uint64_t id = 2; id <= strlen(digits); id++) {
        new_asker(id, digits);
        take_seat(id, digits);
    }
}

/* Check the members that `at` has applied. Each has its id and a letter: voter,
 * learner, guest or copy. */
static inline void expect(uint64_t at, const char *want)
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

static inline void expect_refusal(uint64_t at, const char *part)
{
    assert_int_equal(ask(at, 3 * TIMEOUT), 0);
    if (strstr(verdict.why.text, part) == NULL) {
        fail_msg("the reason is: %s", verdict.why.text);
    }
}

static inline int change(uint64_t at, enum request_kind kind, uint64_t id,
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
static inline void write_many(void)
{
    for (unsigned i = 0; i < 25; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    run(3 * TIMEOUT);
}

#endif /* TESTS_UNIT_AUTOPILOT_LEADER_RIG_H */
