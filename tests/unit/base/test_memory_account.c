/* Goal: the limits of the account stop the largest payers first, and leave
 * memory for small ones. Method: payers that take all that they get. */

#include "src/base/memory_account.h"

#include "src/base/bounds.h"
#include "tests/lib/test.h"

#define LIMIT (16 * MiB)

static void take_all(struct payer *p, size_t *held, enum payer_use use)
{
    while (payer_admits(p, use, KiB)) {
        payer_count(p, held, *held + KiB);
    }
}

TEST(test_greedy_payers_leave_room)
{
    struct account a = {.limit = LIMIT};
    struct payer *payers[20];
    size_t held[ARRAY_LEN(payers)] = {0};
    struct payer *modest = payer_new(&a);

    for (size_t i = 0; i < ARRAY_LEN(payers); i++) {
        payers[i] = payer_new(&a);
        take_all(payers[i], &held[i], PAYER_LASTING);
        assert_true(held[i] > 0 && (i == 0 || held[i] <= held[i - 1]));
    }
    assert_int_equal(held[0], LIMIT / 2);
    assert_int_equal(a.n_refused, ARRAY_LEN(payers));
    assert_true(a.used < LIMIT / 8 * 7);
    assert_true(payer_admits(modest, PAYER_LASTING, KiB));
    assert_true(payer_admits(modest, PAYER_PASSING, 2 * MiB));
    assert_false(payer_must_yield(modest));
    for (size_t i = 0; i < ARRAY_LEN(payers); i++) {
        payer_count(payers[i], &held[i], 0);
        payer_unref(payers[i]);
    }
    payer_unref(modest);
    assert_int_equal(a.used + a.n_payers, 0);
}

TEST(test_pieces_shrink)
{
    struct account a = {.limit = ACCOUNT_UNLIMITED};
    struct payer *p = payer_new(&a);
    size_t held = 0;

    assert_int_equal(payer_piece(p, SIZE_MAX), ACCOUNT_PIECE_MAX);
    assert_int_equal(payer_queue_max(p, MiB), MiB);
    a.limit = LIMIT;
    assert_int_equal(payer_piece(p, SIZE_MAX), 48 * KiB);
    payer_count(p, &held, LIMIT + 1);
    assert_int_equal(payer_piece(p, SIZE_MAX), ACCOUNT_PIECE_MIN);
    assert_int_equal(payer_queue_max(p, MiB), 4 * ACCOUNT_PIECE_MIN);
    assert_true(payer_must_yield(p));
    assert_int_equal(payer_piece(NULL, MiB), MiB);
    assert_true(payer_admits(NULL, PAYER_LASTING, SIZE_MAX));
    payer_count(p, &held, 0);
    payer_unref(p);
}
