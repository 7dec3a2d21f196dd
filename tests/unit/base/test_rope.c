/* Goal: a rope yields its text and its values in order, and a lent value lives,
 * and is counted, exactly as long as it must. Method: examples. */

#include "src/base/rope.h"

#include "src/base/json.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

static void count_drop(void *n)
{
    ++*(int *)n;
}

TEST(test_pieces)
{
    int n_drops = 0;
    struct shared_value *v =
        shared_value_new(text_bytes("a\"b\ncdefgh"), &n_drops, count_drop);
    struct buf scratch = {0};
    struct buf got = {0};
    struct rope r;

    rope_init(&r, NULL);
    for (size_t max = 3; max < 12; max++) {
        rope_lend(&r, v, NULL);
        rope_lend(&r, v, json_put_part);
        buf_append_str(&r.text, " and ");
        rope_lend(&r, v, text_put_base64);
        buf_append_str(&r.text, ".");
        assert_int_equal(rope_len(&r), 36);
        while (!rope_is_done(&r)) {
            struct bytes piece = rope_take(&r, max, &scratch);

            assert_true(piece.len > 0 && piece.len <= 2 * max);
            buf_append(&got, piece.data, piece.len);
        }
        assert_string_equal(
            buf_cstr(&got),
            "a\"b\ncdefgha\\\"b\\ncdefgh and YSJiCmNkZWZnaA==.");
        buf_reset(&got);
        rope_reset(&r);
    }
    assert_int_equal(n_drops, 0);
    shared_value_drop(v);
    assert_int_equal(n_drops, 1);
    rope_release(&r);
    buf_release(&scratch);
    buf_release(&got);
}

TEST(test_value_that_only_clients_hold)
{
    struct account a = {.limit = ACCOUNT_UNLIMITED};
    int n_drops = 0;
    struct shared_value *v =
        shared_value_new(text_bytes("0123456789"), &n_drops, count_drop);
    struct rope ropes[2];

    for (size_t i = 0; i < 2; i++) {
        rope_init(&ropes[i], payer_new(&a));
        rope_lend(&ropes[i], v, NULL);
    }
    assert_int_equal(a.used + payer_weight(ropes[0].payer), 0);
    shared_value_drop(v);
    assert_int_equal(a.used, 10);
    assert_int_equal(payer_weight(ropes[0].payer), 5);
    rope_release(&ropes[0]);
    assert_int_equal(payer_weight(ropes[1].payer), 10);
    assert_int_equal(n_drops, 0);
    rope_release(&ropes[1]);
    assert_int_equal(n_drops, 1);
    assert_int_equal(a.used + a.lent + a.orphaned, 0);
    payer_unref(ropes[0].payer);
    payer_unref(ropes[1].payer);
}
