/* Check which time a node uses if the clocks of the members differ or jump, and
 * that it warns once. Nodes run in one process; the tests set their clocks, and
 * report those of the other members. */

#include "src/machine/clock_skew.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/time_to_revision.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define T0 1700000000
#define MS UINT64_C(1000)

/* The clocks of the node that is tested. */
static uint64_t wall_ms;
static uint64_t steady_ms;

static uint64_t read_wall(void *ctx)
{
    (void)ctx;
    return wall_ms;
}

static uint64_t read_steady(void *ctx)
{
    (void)ctx;
    return steady_ms;
}

/* Start a cluster of `n` members, and return the leader. */
static struct sim_node *start(size_t n)
{
    struct sim_cluster *c = CLUSTER(.n = n, .level = 3);
    uint64_t leader = sim_elect(c);
    struct time_keeper *t = &machine_of(c->nodes[leader].node)->times;

    wall_ms = T0 * MS;
    steady_ms = 5000;
    t->clock_ms = read_wall;
    t->steady_ms = read_steady;
    return &c->nodes[leader];
}

static void pass(uint64_t seconds)
{
    wall_ms += seconds * MS;
    steady_ms += seconds * MS;
}

/* Report the clocks of the other members, which are `ahead` seconds ahead of
 * that of this node. */
static void report(struct sim_node *n, const int64_t *ahead)
{
    for (uint64_t id = 1; id <= 5; id++) {
        if (id != n->id && roster_has(raftnode_roster(n->node), id)) {
            machine_report_clock(
                n->node, id,
                (uint64_t)((int64_t)wall_ms + *ahead++ * (int64_t)MS) - 100,
                100);
        }
    }
}

static void expect_now(struct sim_node *n, uint64_t earliest, uint64_t latest)
{
    struct clock_time now = clocks_read(machine_of(n->node));

    assert_int_equal(now.earliest, earliest);
    assert_int_equal(now.latest, latest);
}

TEST(test_majority)
{
    static const struct {
        const char *name;
        size_t n;
        int64_t ahead[4];
        int64_t earliest; /* relative to the clock of this node */
        int64_t latest;
    } cases[] = {
        {"all agree", 3, {0, 1}, 0, 0},
        {"this clock is ahead", 3, {-3600, -3600}, -3600, -3600},
        {"another one is ahead", 3, {3600, 0}, 0, 0},
        {"all three differ", 3, {3600, -20}, -20, 3600},
        {"all three differ a little", 3, {2, 4}, 2, 2},
        {"two members differ a little", 2, {2}, 1, 1},
        {"two members differ", 2, {5}, 0, 5},
        {"two of five are wrong", 5, {70, -100, 0, 1}, 0, 0},
        {"this one and another are wrong", 5, {70, 50, 50, 50}, 50, 50},
    };

    for_each_row (i, cases) {
        struct sim_node *n = start(cases[i].n);

        test_row("%s", cases[i].name);
        report(n, cases[i].ahead);
        expect_now(n, (uint64_t)(T0 + cases[i].earliest),
                   (uint64_t)(T0 + cases[i].latest));
    }
}

TEST(test_start)
{
    struct sim_node *n = start(3);

    /* Nothing is known until the first probe has its response. */
    expect_now(n, 0, UINT32_MAX);
    report(n, (const int64_t[]){-50, -50});
    expect_now(n, T0 - 50, T0 - 50);
    /* Without responses, this node uses its own clock. */
    n = start(3);
    expect_now(n, 0, UINT32_MAX);
    pass(30);
    expect_now(n, T0 + 30, T0 + 30);
}

/* The probes are slow, but a stream has shown that another clock agrees. */
TEST(test_confirmed_clock_counts_until_it_is_measured)
{
    struct sim_node *n = start(3);

    machine_confirm_clock(n->node, sim_other(n->id));
    expect_now(n, T0, T0);
    assert_true(clocks_are_lacking(machine_of(n->node)));
    report(n, (const int64_t[]){2, 2});
    machine_confirm_clock(n->node, sim_other(n->id));
    expect_now(n, T0 + 2, T0 + 2);
}

/* The leader ignores a jump of its clock, as the other two clocks agree. */
TEST(test_jump_between_probes)
{
    struct sim_node *n = start(3);

    report(n, (const int64_t[]){0, 0});
    wall_ms += 7200 * MS;
    pass(1);
    expect_now(n, T0 + 1, T0 + 1);
}

TEST(test_only_clock)
{
    struct sim_node *n = start(1);

    expect_now(n, T0, T0);
    wall_ms += 7200 * MS;
    pass(1);
    expect_now(n, T0 + 1, T0 + 7201);
    wall_ms -= 7200 * MS;
    pass(1);
    expect_now(n, T0 + 2, T0 + 2);
    wall_ms -= 100 * MS;
    expect_now(n, T0 - 98, T0 + 2);
    pass(600); /* the new time stays */
    expect_now(n, T0 + 502, T0 + 502);
}

/* The clock is set back between the start of the node and its first write. */
TEST(test_jump_before_the_first_write)
{
    struct sim_node *n = start(1);

    expect_now(n, T0, T0);
    pass(1);
    wall_ms -= 6 * MS;
    expect_now(n, T0 - 5, T0 + 1);
}

/* A clock that jumps forward must not delete old history. */
TEST(test_retention)
{
    struct sim_node *n = start(1);

    assert_int_equal(clocks_slowest(machine_of(n->node)), T0);
    wall_ms += 100000 * MS;
    expect_now(n, T0, T0 + 100000);
    pass(600);
    expect_now(n, T0 + 100600, T0 + 100600);
    assert_int_equal(clocks_slowest(machine_of(n->node)), T0 + 600);
}

TEST(test_difference_to_another_member)
{
    struct sim_node *n = start(2);
    uint64_t other = sim_other(n->id);
    int64_t ahead;

    assert_false(machine_clock_ahead(n->node, other, &ahead));
    report(n, (const int64_t[]){0});
    report(n, (const int64_t[]){-3});
    assert_true(machine_clock_ahead(n->node, other, &ahead));
    assert_int_equal(ahead, -3000);
    report(n, (const int64_t[]){4});
    assert_true(machine_clock_ahead(n->node, other, &ahead));
    assert_int_equal(ahead, 4000);
    pass(61); /* no probe was answered for a minute */
    assert_false(machine_clock_ahead(n->node, other, &ahead));
}

/* --- the history --- */

static void put(struct sim_node *n, const char *value)
{
    struct sim_cluster *c = container_of(n - n->id, struct sim_cluster, nodes);

    assert_int_equal(sim_put_now(c, n->id, "/a", value), 0);
}

static void run(struct sim_node *n)
{
    sim_run(container_of(n - n->id, struct sim_cluster, nodes), 2);
}

static void expect_uncertain(const struct sim_node *n, uint64_t second)
{
    uint64_t found;

    assert_int_equal(machine_revision_at(n->node, (int64_t)second, &found),
                     ERR_TIME_UNCERTAIN);
}

static void expect_revision(const struct sim_node *n, uint64_t second,
                            uint64_t revision)
{
    uint64_t found = 0;

    assert_int_equal(machine_revision_at(n->node, (int64_t)second, &found), 0);
    assert_int_equal(found, revision);
}

/* The clock was two hours ahead for two seconds. Times after its correction are
 * certain. */
TEST(test_history_after_a_jump)
{
    struct sim_node *n = start(1);

    put(n, "before"); /* revision 2 */
    pass(2);
    wall_ms += 7200 * MS;
    put(n, "boot");
    expect_uncertain(n, T0 + 7201);
    pass(2);
    wall_ms -= 7200 * MS;
    put(n, "good");
    pass(60);
    put(n, "mistake");
    expect_revision(n, T0 + 1, 2);
    expect_revision(n, T0 + 3, 3);
    expect_revision(n, T0 + 30, 4);
    expect_revision(n, T0 + 64, 4);
}

/* Only moments within the step from a change are refused, while the step may be
 * taken back and afterwards. No client has to write for this. */
TEST(test_step_of_the_only_clock)
{
    static const int64_t steps[] = {2, -2, 30, -30};

    for_each_row (i, steps) {
        struct sim_node *n = start(1);
        uint64_t from = T0 + 100 + (uint64_t)(steps[i] < 0 ? steps[i] : 0);
        uint64_t to = T0 + 100 + (uint64_t)(steps[i] > 0 ? steps[i] : 0);

        test_row("%d s", (int)steps[i]);
        put(n, "first");
        pass(100);
        put(n, "second");
        pass(100);
        wall_ms += (uint64_t)steps[i] * MS;
        for (int round = 0; round < 2; round++) {
            run(n);
            assert_contains(n->last_error, steps[i] > 0 ? "was set forward by"
                                                        : "was set back by");
            assert_int_equal(machine_of(n->node)->times.origins.step,
                             round == 0 ? steps[i] : 0);
            expect_revision(n, from, 2);
            expect_uncertain(n, from + 1);
            expect_uncertain(n, to);
            expect_revision(n, to + 1, 3);
            pass(600);
        }
        put(n, "third");
        assert_int_equal(machine_origin_of(n->node, 4).second, wall_ms / MS);
        assert_int_equal(machine_origin_of(n->node, 4).latest, wall_ms / MS);
    }
}

/* A machine without a battery starts in 1970, and gets the right time later. */
TEST(test_start_in_1970)
{
    for (int has_history = 0; has_history < 2; has_history++) {
        struct sim_node *n = start(1);
        struct time_keeper *t = &machine_of(n->node)->times;

        if (has_history) {
            put(n, "old");
            t->origins.term = t->term = 0; /* as after a restart */
        }
        t->clocks = (struct clocks){0};
        wall_ms = 20 * MS;
        put(n, "early");
        pass(10);
        wall_ms = (T0 + 100) * MS;
        run(n);
        expect_uncertain(n, T0 + 95);
        pass(has_history ? 1 : 600);
        run(n);
        expect_uncertain(n, T0 + 95);
        pass(5);
        expect_revision(n, wall_ms / MS, has_history ? 3 : 2);
        if (has_history) {
            expect_revision(n, T0, 1);
            assert_int_equal(machine_origin_of(n->node, 2).latest, T0);
        }
    }
}

/* The leader's wrong clock has given no time, so its correction has no effect.
 * If all clocks are set back, the doubt is as large as the step. */
TEST(test_steps_in_a_cluster)
{
    struct sim_node *n = start(3);

    wall_ms -= 50 * MS;
    report(n, (const int64_t[]){50, 50});
    put(n, "first");
    wall_ms += 50 * MS;
    for (int i = 0; i < 2; i++) {
        pass(600);
        report(n, (const int64_t[]){0, 0});
        put(n, "later");
    }
    expect_revision(n, T0 + 1, 2);
    pass(20);
    wall_ms -= 5 * MS;
    report(n, (const int64_t[]){0, 0});
    run(n);
    assert_contains(n->last_error, "the cluster was set back by 5 s");
    expect_revision(n, T0 + 595, 2);
    expect_uncertain(n, T0 + 596);
    expect_revision(n, T0 + 601, 3);
}

/* A leader that lacks the clocks of the others holds its own writes and those
 * of its followers. */
TEST(test_first_write_waits_for_the_clocks)
{
    for (int forwards = 0; forwards < 2; forwards++) {
        struct sim_node *n = start(3);
        struct sim_cluster *c =
            container_of(n - n->id, struct sim_cluster, nodes);
        struct sim_op *op;

        n->node->startup.is_over = false;
        op = sim_put(c, forwards ? sim_other(n->id) : n->id, "/a", "first");
        run(n);
        assert_false(op->done);
        report(n, (const int64_t[]){0, 0});
        run(n);
        assert_true(op->done);
        assert_int_equal(machine_origin_of(n->node, 2).second, T0);
        assert_int_equal(machine_origin_of(n->node, 2).latest, T0);
    }
}

/* If the clock was wrong from the start, times before its correction are
 * uncertain. The error message names the possible revisions. */
TEST(test_history_of_a_wrong_start)
{
    struct sim_node *n = start(1);
    struct moment five = {.is_time = true, .second = T0 + 2};
    char why[MOMENT_ERROR_SIZE];
    uint64_t revision;

    wall_ms -= 3600 * MS;
    machine_of(n->node)->times.clocks = (struct clocks){0};
    put(n, "first");
    pass(2);
    put(n, "second");
    wall_ms += 3600 * MS;
    pass(1);
    put(n, "third");
    assert_int_equal(moment_find(&five, n->node, &revision),
                     ERR_TIME_UNCERTAIN);
    assert_contains(moment_error(&five, n->node, ERR_TIME_UNCERTAIN, why),
                    "2 is the state before the changes of this time, and 4 the "
                    "one after them");
    pass(600);
    put(n, "fourth");
    pass(1);
    expect_revision(n, T0 + 604, 5);
    assert_int_equal(moment_find(&five, n->node, &revision),
                     ERR_TIME_UNCERTAIN);
}

/* While the clock is uncertain, "5s ago" may mean several revisions. */
TEST(test_relative_time)
{
    struct sim_node *n = start(1);
    struct moment ago;
    uint64_t revision;

    put(n, "first");
    pass(600);
    put(n, "second");
    pass(10);
    wall_ms -= 300 * MS;
    assert_true(moment_parse(text_bytes("5s"), machine_now(n->node), &ago));
    assert_int_equal(moment_find(&ago, n->node, &revision), ERR_TIME_UNCERTAIN);
    wall_ms += 300 * MS;
    assert_true(moment_parse(text_bytes("5s"), machine_now(n->node), &ago));
    assert_int_equal(moment_find(&ago, n->node, &revision), 0);
    assert_int_equal(revision, 3);
}

/* Without recorded times, only the present state can be read. If the clocks
 * differ, T0 may be in the past. */
TEST(test_present_without_times)
{
    struct sim_node *n = start(3);
    struct time_keeper *t = &machine_of(n->node)->times;
    uint64_t revision;

    t->clock_ms = NULL;
    put(n, "first");
    t->clock_ms = read_wall;
    report(n, (int64_t[]){0, 0});
    expect_revision(n, T0, 2);
    report(n, (int64_t[]){40, 80});
    expect_now(n, T0, T0 + 80);
    assert_int_equal(machine_revision_at(n->node, T0, &revision),
                     ERR_REVISION_COMPACTED);
}
