/* Goal: memory that nobody has counted is given back, then limits the clients,
 * and then the store. Method: a fake system of 128 MiB with gaps and a leak. */

#include "src/server/memory_gauge.h"

#include "src/base/bounds.h"
#include "tests/lib/test.h"

struct rig {
    struct budget budget;
    struct gauge gauge;
    struct gauge_counts counts;
    uint64_t in_use; /* resident memory that a trim does not free */
    uint64_t gaps;
    uint64_t now_ms;
};

static uint64_t resident(void *ctx)
{
    const struct rig *r = ctx;

    return r->in_use + r->gaps;
}

static void trim(void *ctx)
{
    struct rig *r = ctx;

    r->gaps = 0;
}

static void init(struct rig *r)
{
    struct options o = {.max_value_size = VALUE_SIZE_DEFAULT};

    *r = (struct rig){
        .budget = budget_make(&o, 128 * MiB),
        .gauge = {.system = {r, resident, trim}, .budget = &r->budget},
        .counts = {.store = 40 * MiB, .clients = MiB},
    };
}

static enum gauge_level level_at(struct rig *r, uint64_t in_use)
{
    r->in_use = in_use;
    r->now_ms += 100;
    gauge_update(&r->gauge, r->counts, r->now_ms);
    return r->gauge.level;
}

TEST(test_leak_limits_clients_and_then_the_store)
{
    struct rig r;

    init(&r);
    assert_int_equal(level_at(&r, 113 * MiB), GAUGE_SHORT);
    assert_int_equal(r.gauge.uncounted, 72 * MiB);
    assert_int_equal(r.gauge.clients_max, r.budget.clients);
    assert_true(r.gauge.store_max > r.counts.store);

    assert_int_equal(level_at(&r, 119 * MiB), GAUGE_EXHAUSTED);
    assert_true(r.gauge.store_max < r.counts.store);

    assert_int_equal(level_at(&r, 45 * MiB), GAUGE_ENOUGH);
    assert_int_equal(r.gauge.store_max, r.budget.store);
    assert_true(r.gauge.clients_max > 50 * MiB);
}

/* The code takes 7 MiB, and an undo makes three copies of 8 MiB in a turn. */
TEST(test_clients_leave_room_for_the_largest_entry)
{
    struct rig r;

    init(&r);
    assert_int_equal(level_at(&r, 41 * MiB), GAUGE_ENOUGH);
    uint64_t fullest = r.counts.store + r.gauge.clients_max;

    assert_true(fullest + (7 + 3 * 8) * MiB <= r.budget.memory);
}

TEST(test_gaps_are_returned_before_anybody_waits)
{
    struct rig r;

    init(&r);
    r.gaps = 2 * MiB;
    assert_int_equal(level_at(&r, 41 * MiB), GAUGE_ENOUGH);
    assert_int_equal(r.gaps, 2 * MiB);
    r.gaps = 80 * MiB;
    assert_int_equal(level_at(&r, 41 * MiB), GAUGE_ENOUGH);
    assert_int_equal(r.gaps, 0);
}

/* The history grows again after each compaction, so its gaps stay. */
TEST(test_gaps_of_a_large_deletion_are_returned_on_a_large_machine)
{
    struct options o = {.max_value_size = VALUE_SIZE_DEFAULT};
    struct rig r;

    init(&r);
    r.budget = budget_make(&o, UINT64_C(64) * GiB);
    r.counts.store = 200 * MiB;
    r.gaps = 64 * MiB;
    assert_int_equal(level_at(&r, 201 * MiB), GAUGE_ENOUGH);
    assert_int_equal(r.gaps, 64 * MiB);

    r.counts.store = 10 * MiB;
    r.gaps = 254 * MiB;
    r.now_ms = r.gauge.measure_ms;
    assert_int_equal(level_at(&r, 11 * MiB), GAUGE_ENOUGH);
    assert_int_equal(r.gaps, 0);
}

TEST(test_counts_decide_if_they_are_larger)
{
    struct rig r;

    init(&r);
    r.counts.log = 80 * MiB;
    assert_int_equal(level_at(&r, 0), GAUGE_EXHAUSTED);
}

TEST(test_clients_yield_to_the_store)
{
    struct rig r;

    init(&r);
    r.counts.clients = 80 * MiB;
    assert_int_equal(level_at(&r, 120 * MiB), GAUGE_ENOUGH);
    assert_true(r.gauge.clients_max < r.counts.clients);
    assert_int_equal(r.gauge.store_max, r.budget.store);
}
