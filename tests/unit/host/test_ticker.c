/* Goal: a pause of any length counts as one tick. Method: calls with given
 * times. */

#include "src/host/ticker.h"

#include "tests/lib/test.h"

#define PERIOD_MS 100
#define START_MS  5000

static struct ticker begin(void)
{
    struct ticker t;

    ticker_init(&t, START_MS, PERIOD_MS);
    return t;
}

TEST(test_no_tick_before_the_period_ends)
{
    struct ticker t = begin();

    assert_int_equal(t.due_ms, START_MS + PERIOD_MS);
    assert_false(ticker_take(&t, START_MS));
    assert_false(ticker_take(&t, START_MS + 99));
    assert_true(ticker_take(&t, START_MS + 100));
    assert_int_equal(t.due_ms, START_MS + 100 + PERIOD_MS);
}

TEST(test_one_tick_a_period)
{
    struct ticker t = begin();
    int n = 0;

    for (uint64_t ms = 1; ms <= 1000; ms++) {
        n += ticker_take(&t, START_MS + ms) ? 1 : 0;
    }
    assert_int_equal(n, 10);
}

/* Input that has arrived during the pause is read before the tick. */
TEST(test_a_pause_is_one_tick)
{
    static const uint64_t gaps_ms[] = {200,        1000,       60000, 12345,
                                       1000000000, UINT32_MAX, 250};

    for_each_row (i, gaps_ms) {
        struct ticker t = begin();
        uint64_t now = START_MS + gaps_ms[i];

        assert_false(ticker_take(&t, now));
        assert_true(t.due_ms <= now); /* the loop does not wait */
        assert_true(ticker_take(&t, now));
        for (uint64_t ms = 0; ms < PERIOD_MS; ms++) {
            assert_false(ticker_take(&t, now + ms));
        }
        assert_true(ticker_take(&t, now + PERIOD_MS));
    }
}

/* Reading the input may take long, too. */
TEST(test_a_pause_after_a_pause)
{
    struct ticker t = begin();

    assert_false(ticker_take(&t, START_MS + 1000));
    assert_true(ticker_take(&t, START_MS + 5000));
    assert_false(ticker_take(&t, START_MS + 5099));
    assert_false(ticker_take(&t, START_MS + 9000));
    assert_true(ticker_take(&t, START_MS + 9000));
}
