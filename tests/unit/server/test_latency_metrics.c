/* Check that the durations of a node's work are measured from the events that
 * it reports. The tests set the clock and report the events. */

#include "src/server/latency_metrics.h"

#include "tests/lib/test.h"

static uint64_t now;

static uint64_t read_clock(void)
{
    return now;
}

static struct latency_metrics t;
static struct node_observer node;

static void setup(void **state)
{
    (void)state;
    now = 100;
    latency_metrics_init(&t);
    node = latency_metrics_observer(&t, read_clock);
}

static void teardown(void **state)
{
    (void)state;
}

FIXTURE(setup, teardown);

static void append(uint64_t first, uint64_t last)
{
    observe(&node, NODE_LOG_CUT, first);
    observe(&node, NODE_APPENDED, last);
}

/* Each commit is measured from the time at which its entries were appended. */
TEST(test_commits)
{
    append(1, 3);
    now = 130;
    append(4, 7);
    observe(&node, NODE_COMMITTED, 2);
    assert_int_equal(histogram_count(&t.commit), 0);
    now = 150;
    observe(&node, NODE_COMMITTED, 6);
    assert_int_equal(t.commit.sum_ns, 50);
    observe(&node, NODE_COMMITTED, 9);
    assert_int_equal(t.commit.sum_ns, 70);
    observe(&node, NODE_COMMITTED, 10);
    assert_int_equal(histogram_count(&t.commit), 2);
}

/* If too many appends wait for a commit, only the oldest are measured. */
TEST(test_more_than_there_are_marks)
{
    for (uint64_t i = 1; i <= 3 * LATENCY_METRICS_MARKS; i++) {
        append(i, i);
    }
    observe(&node, NODE_COMMITTED, LATENCY_METRICS_MARKS - 1);
    assert_int_equal(histogram_count(&t.commit), LATENCY_METRICS_MARKS - 1);
    append(1000, 1000);
    observe(&node, NODE_COMMITTED, 1000);
    assert_int_equal(histogram_count(&t.commit), LATENCY_METRICS_MARKS + 1);
}

/* If a new leader replaces entries, their commit is measured from the
 * replacement. */
TEST(test_marks_of_replaced_entries_are_removed)
{
    static const uint64_t last[] = {101, 200};

    for_each_row (i, last) {
        setup(NULL);
        append(101, 150); /* never committed, because its leader is lost */
        now = 200;
        append(101, last[i]);
        now = 210;
        observe(&node, NODE_COMMITTED, last[i]);
        assert_int_equal(histogram_count(&t.commit), 1);
        assert_int_equal(t.commit.sum_ns, 10);
    }
}

TEST(test_work_between_two_events)
{
    observe(&node, NODE_APPLY_BEGINS, 0);
    observe(&node, NODE_WRITE_BEGINS, 0);
    assert_int_equal(t.write_began_ns, 100);
    now = 107;
    observe(&node, NODE_APPLY_ENDS, 0);
    observe(&node, NODE_WRITE_ENDS, 0);
    assert_int_equal(t.apply.sum_ns, 7);
    assert_int_equal(t.write_began_ns, 0);
    observe(&node, NODE_SYNCED, 11);
    observe(&node, NODE_SNAPSHOT_WRITTEN, 13);
    assert_int_equal(t.sync.sum_ns, 11);
    assert_int_equal(t.snapshot.sum_ns, 13);
}
