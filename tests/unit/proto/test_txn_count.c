/* Check that txn_count_elements counts the comparisons and operations of an
 * encoded transaction, and nothing else. The inputs are written by hand. */

#include "proto/command.h"
#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "tests/lib/hex.h"
#include "tests/lib/test.h"

/* The number of the field `success` in a transaction. */
#define FIELD_SUCCESS 2

static size_t count(const char *hex)
{
    size_t len;
    uint8_t *data = hex_decode(hex, &len);
    size_t n = txn_count_elements((struct bytes){data, len});

    xfree(data);
    return n;
}

TEST(test_each_list_is_counted)
{
    assert_int_equal(txn_count_elements((struct bytes){0}), 0);
    assert_int_equal(count("0a00"), 1); /* a comparison */
    assert_int_equal(count("1200"), 1); /* an operation for success */
    assert_int_equal(count("1a00"), 1); /* an operation for failure */
    assert_int_equal(count("0a00 0a00 1200 1a00 1200"), 5);
}

TEST(test_other_fields_are_skipped)
{
    assert_int_equal(count("2200 1200"), 1); /* an unknown field */
    assert_int_equal(count("1001 1200"), 1); /* a number in place of a list */
}

/* The operation that holds a transaction counts, too. */
TEST(test_nested_transactions_are_counted)
{
    assert_int_equal(count("1208 2206 0a00 1200 1a00"), 4);
    assert_int_equal(count("1a08 2206 0a00 1200 1a00"), 4);
}

TEST(test_only_a_transaction_is_searched_for_more_elements)
{
    assert_int_equal(count("1204 1202 0a00"), 1); /* a put with a key */
    assert_int_equal(count("1202 2001"), 1); /* a number as the transaction */
    assert_int_equal(count("0a04 2202 0a00"), 1); /* field 4 of a comparison */
}

TEST(test_counting_stops_at_a_malformed_field)
{
    assert_int_equal(count("1200 1205 1200"), 1); /* longer than the input */
    assert_int_equal(count("1200 00 1200"), 1);   /* field number 0 */
}

/* Count a chain of `depth` transactions. Each has one operation, which holds
 * the next transaction. The operation of the innermost one is empty. */
static size_t count_nested(unsigned depth)
{
    uint8_t txn[2048];
    uint8_t op[sizeof(txn)];
    struct bytes in = {txn, (size_t)(pb_put_head(txn, FIELD_SUCCESS, 0) - txn)};

    for (unsigned i = 1; i < depth; i++) {
        assert_true(pb_bytes_size(pb_bytes_size(in.len)) <= sizeof(txn));
        struct bytes outer = {op,
                              (size_t)(pb_put_bytes(op, TXN_OP_TXN, in) - op)};

        in.len = (size_t)(pb_put_bytes(txn, FIELD_SUCCESS, outer) - txn);
    }
    return txn_count_elements(in);
}

/* The input must not decide how deep we recurse. We count one level more than
 * the decoder accepts, and ignore the rest. */
TEST(test_depth_is_limited)
{
    assert_int_equal(count_nested(TXN_DEPTH_MAX), TXN_DEPTH_MAX);
    assert_int_equal(count_nested(TXN_DEPTH_MAX + 1), TXN_DEPTH_MAX + 1);
    assert_int_equal(count_nested(2 * TXN_DEPTH_MAX), TXN_DEPTH_MAX + 1);
}
