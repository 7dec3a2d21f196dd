/* Goal: bodies get their shared memory in order, none waits forever, and the
 * limit holds. Method: sequences of bodies without connections. */

#include "src/net/upload_limit.h"

#include "src/base/bounds.h"
#include "src/base/rng.h"
#include "tests/lib/test.h"

#define LONG (100 * KiB)

static struct uploads all;
static struct upload one[40];
static const struct upload *promised[40]; /* oldest first */
static size_t n_promised;

static void on_promise(struct upload *up)
{
    assert_true(up->is_promised);
    assert_false(upload_is_waiting(up));
    promised[n_promised++ % ARRAY_LEN(promised)] = up;
}

static void setup(void **state)
{
    (void)state;
    uploads_init(&all, 4 * LONG);
    n_promised = 0;
    for_each_row (i, one) {
        upload_init(&one[i], on_promise);
    }
}

static void teardown(void **state)
{
    (void)state;
    for_each_row (i, one) {
        uploads_give_back(&all, &one[i]);
    }
    assert_int_equal(all.early, 0);
    assert_int_equal(all.promised, 0);
}

FIXTURE(setup, teardown);

static void begin(size_t i, size_t len)
{
    assert_true(uploads_take(&all, &one[i], KiB, len));
}

TEST(test_long_bodies_wait_for_their_turn)
{
    for (size_t i = 0; i < 5; i++) {
        begin(i, LONG);
    }
    assert_int_equal(n_promised, 2);
    assert_true(upload_is_waiting(&one[2]));
    assert_int_equal(all.early, 3 * KiB);
    uploads_give_back(&all, &one[3]); /* its client has left */
    uploads_give_back(&all, &one[0]);
    uploads_give_back(&all, &one[1]);
    assert_int_equal(n_promised, 4);
    assert_ptr_equal(promised[2], &one[2]);
    assert_ptr_equal(promised[3], &one[4]);
}

/* A body that is longer than the whole limit waits until it is alone, and no
 * other body overtakes it. */
TEST(test_one_may_be_longer_than_all_together)
{
    begin(0, LONG);
    begin(1, 9 * LONG);
    begin(2, LONG);
    assert_int_equal(n_promised, 1);
    uploads_give_back(&all, &one[0]);
    assert_ptr_equal(promised[1], &one[1]);
    assert_int_equal(n_promised, 2);
    uploads_give_back(&all, &one[1]);
    assert_ptr_equal(promised[2], &one[2]);
}

TEST(test_short_bodies_wait_for_nobody)
{
    begin(0, 9 * LONG);
    begin(1, LONG);
    begin(2, UPLOAD_EARLY_MAX);
    assert_false(upload_is_waiting(&one[2]));
    assert_true(uploads_take(&all, &one[2], UPLOAD_EARLY_MAX, 0));
}

TEST(test_bounds)
{
    begin(0, LONG);
    assert_true(uploads_take(&all, &one[0], LONG, LONG));
    assert_false(uploads_take(&all, &one[0], LONG + 1, LONG));
    assert_true(uploads_take(&all, &one[1], 2 * LONG, 0));
    assert_false(uploads_take(&all, &one[1], 2 * LONG + 1, 0));
    assert_false(uploads_take(&all, &one[2], UPLOAD_SMALL_MAX + 1, LONG));
    assert_false(upload_is_waiting(&one[2]));
    assert_true(uploads_take(&all, &one[2], UPLOAD_SMALL_MAX, 0));
}

/* A client with reserved memory must send faster while others wait. */
TEST(test_io_pacer)
{
    begin(0, 9 * LONG);
    assert_int_equal(uploads_pace(&all, &one[0]), HTTP_PROGRESS_BYTES);
    begin(1, LONG);
    begin(2, KiB);
    assert_int_equal(uploads_pace(&all, &one[0]), UPLOAD_PACE_BYTES);
    assert_int_equal(uploads_pace(&all, &one[1]), HTTP_PROGRESS_BYTES);
    assert_int_equal(uploads_pace(&all, &one[2]), HTTP_PROGRESS_BYTES);
}

/* A body waits only while another one has reserved memory. */
TEST(test_never_stuck)
{
    struct rng r;
    size_t n_refused = 0;

    rng_seed(&r, 1);
    for (size_t step = 0; step < 20000; step++) {
        size_t i = rng_below(&r, ARRAY_LEN(one));

        if (one[i].bytes > 0) {
            uploads_give_back(&all, &one[i]);
        } else if (!uploads_take(&all, &one[i], 1 + rng_below(&r, 20 * KiB),
                                 rng_below(&r, 3 * LONG))) {
            n_refused++;
        }
        assert_true(all.early <= all.max / 2);
        assert_true(all.promised <= all.max / 2 || all.promised <= 3 * LONG);
        assert_true(wait_is_empty(&all.waiting) || all.promised > 0);
    }
    assert_true(n_promised > 100);
    assert_true(n_refused > 100);
}
