/* Check when a paced worker rests, and for how long. The clock is virtual. */

#include "src/base/io_pacer.h"

#include "tests/lib/test.h"

static uint64_t now;
static uint64_t rested_ms;

static uint64_t now_ns(void)
{
    return now;
}

static void sleep_ms(unsigned ms)
{
    rested_ms += ms;
    now += ms * UINT64_C(1000000);
}

/* Do 10 MiB of work in small steps. Returns the length of all rests. */
static uint64_t rests_of(uint64_t due, uint64_t ns_per_piece)
{
    struct pacer p = {now_ns, sleep_ms, due, 0, now};

    rested_ms = 0;
    for (int i = 0; i < 160; i++) {
        now += ns_per_piece / 16;
        assert_int_equal(pace_step(&p, PACE_PIECE_BYTES / 16), due != PACE_ALL);
    }
    return rested_ms;
}

TEST(test_rests_follow_the_speed_of_the_machine)
{
    assert_int_equal(rests_of(0, 2000000), 10 * 8);
    assert_int_equal(rests_of(0, 10000000), 10 * 40);
    assert_int_equal(rests_of(0, 0), 10 * PACE_REST_MS_MIN);
    assert_int_equal(rests_of(0, 9000000000), 10 * PACE_REST_MS_MAX);
}

TEST(test_no_rest_behind_the_schedule)
{
    assert_int_equal(rests_of(7 * PACE_PIECE_BYTES, 2000000), 3 * 8);
    assert_int_equal(rests_of(PACE_ALL, 2000000), 0);
}

TEST(test_rests_return_soon_after_a_burst)
{
    struct pacer p = {now_ns, sleep_ms, 2 * GiB, 0, now};
    uint64_t hurried = 0;

    for (rested_ms = 0; rested_ms == 0; hurried += PACE_PIECE_BYTES) {
        assert_true(pace_step(&p, PACE_PIECE_BYTES));
    }
    assert_int_equal(hurried, PACE_ARREARS_MAX + 2 * PACE_PIECE_BYTES);
}

TEST(test_no_pace_without_a_clock)
{
    assert_false(pace_step(NULL, GiB));
    assert_false(pace_step(&(struct pacer){0}, GiB));
}
