/* Check that a store grows by no more than the apply memory of a transaction,
 * and that deletions need only what their keys have paid for. Each case
 * compares kvstore_memory before and after the change, and after a snapshot. */

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/buf.h"
#include "src/base/endian.h"
#include "src/kv/item.h"
#include "src/kv/quota.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

#define N_KEYS  4000
#define KEY_MAX 3000
#define LEASE   7

/* The store takes its memory in blocks, of which the last ones are not full. */
#define BLOCKS_BYTES (256 * KiB)

static uint8_t names[N_KEYS][KEY_MAX];
static const uint8_t zeros[KV_APART_MIN + 1];

static struct bytes key_at(size_t i, size_t len)
{
    put_be(names[i], i + 1, 4);
    return (struct bytes){names[i], len};
}

static void apply_one(struct kvstore *s, struct txn_op op)
{
    struct txn t = {.success = {&op, 1}};

    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

static struct kvstore *filled_store(size_t key_len, size_t value_len)
{
    struct kvstore *s = kv_new_store();

    assert_int_equal(kvstore_grant(s, LEASE, 100), 0);
    for (size_t i = 0; i < N_KEYS; i++) {
        apply_one(s, (struct txn_op){.kind = TXN_OP_PUT,
                                     .put = {.key = key_at(i, key_len),
                                             .value = {zeros, value_len},
                                             .lease = LEASE}});
    }
    return s;
}

/* Return the memory of a store that has loaded a snapshot of `s`. */
static uint64_t memory_after_snapshot(const struct kvstore *s)
{
    struct kvstore *loaded = kvstore_new(1);
    struct buf image = {0};
    struct buf again = {0};

    assert_int_equal(kvstore_snapshot(s, &image), 0);
    assert_int_equal(kvstore_restore(loaded, buf_bytes(&image), NULL), 0);
    kvstore_tidy(loaded, SIZE_MAX);
    assert_int_equal(kvstore_snapshot(loaded, &again), 0);
    assert_int_equal(key_compare(buf_bytes(&image), buf_bytes(&again)), 0);
    uint64_t memory = kvstore_memory(loaded);

    buf_release(&image);
    buf_release(&again);
    kvstore_free(loaded);
    return memory;
}

/* --- transactions --- */

static struct txn_op copy_value(size_t i)
{
    return (struct txn_op){.kind = TXN_OP_PUT,
                           .put = {.key = key_at(i, 4), .ignore_value = true}};
}

static struct txn_op put_with_ttl(size_t i)
{
    return (struct txn_op){.kind = TXN_OP_PUT,
                           .put = {.key = key_at(i, 4), .ttl = 5}};
}

static struct txn_op read_or_put(size_t i)
{
    if (i % 2 == 0) {
        return (struct txn_op){.kind = TXN_OP_RANGE,
                               .range = {.key = key_at(i, 4)}};
    }
    return (struct txn_op){.kind = TXN_OP_PUT, .put = {.key = key_at(i, 4)}};
}

static struct txn_op delete_and_return(size_t i)
{
    return (struct txn_op){.kind = TXN_OP_DELETE,
                           .delete = {.key = key_at(i, 4), .prev_kv = true}};
}

TEST(test_apply_memory_bounds_the_growth)
{
    static const struct {
        struct txn_op (*op)(size_t i);
        size_t value_len;
    } rows[] = {
        {copy_value, 0},   {copy_value, 3000}, {copy_value, KV_APART_MIN},
        {put_with_ttl, 0}, {read_or_put, 0},   {delete_and_return, 0},
    };
    static struct txn_op ops[N_KEYS / 2];

    for (size_t r = 0; r < ARRAY_LEN(rows); r++) {
        struct kvstore *s = filled_store(4, rows[r].value_len);
        struct txn inner = {.failure = {ops, ARRAY_LEN(ops)}};
        struct txn_compare fails = {
            .key = key_at(0, 4), .target = TXN_VERSION, .number = 99};
        struct txn_op nested = {.kind = TXN_OP_TXN, .txn = &inner};
        struct txn t = {.success = {&nested, 1}};
        struct txn_result result;

        inner.compares = &fails;
        inner.n_compares = 1;
        for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
            ops[i] = rows[r].op(i);
        }
        uint64_t before = kvstore_memory(s);
        uint64_t most =
            before + kvstore_apply_memory(s, &t, 0).bytes + BLOCKS_BYTES;

        assert_int_equal(kvstore_apply_txn(s, &t, &result), 0);
        assert_in_range(kvstore_memory(s), before, most);
        txn_result_release(&result);
        assert_in_range(memory_after_snapshot(s), 0, most);
        kvstore_free(s);
    }
}

TEST(test_usual_transaction_has_no_apply_memory)
{
    struct kvstore *s = kv_new_store();
    struct txn_compare unchanged = {.key = key_at(0, 4), .target = TXN_MOD};
    struct txn_op write = delete_and_return(0);
    struct txn_op read = read_or_put(0);
    struct txn t = {.compares = &unchanged,
                    .n_compares = 1,
                    .success = {&write, 1},
                    .failure = {&read, 1}};

    assert_int_equal(kvstore_apply_memory(s, &t, MiB).bytes, 0);
    kvstore_free(s);
}

/* --- deletions --- */

static void delete_all(struct kvstore *s)
{
    struct bytes zero = {zeros, 1};

    apply_one(s, (struct txn_op){.kind = TXN_OP_DELETE,
                                 .delete = {.key = zero, .range_end = zero}});
}

static void revoke_all(struct kvstore *s)
{
    assert_int_equal(kvstore_revoke(s, LEASE), 0);
}

TEST(test_deletions_do_not_copy_long_keys)
{
    static const size_t lens[] = {LONG_KEY_MIN - 1, LONG_KEY_MIN, 1000,
                                  KEY_MAX};
    void (*const ways[])(struct kvstore *s) = {delete_all, revoke_all};

    for (size_t i = 0; i < ARRAY_LEN(lens) * ARRAY_LEN(ways); i++) {
        struct kvstore *s = filled_store(lens[i / ARRAY_LEN(ways)], 0);
        uint64_t most =
            kvstore_memory(s) + N_KEYS * SPACE_PER_KEY + BLOCKS_BYTES;

        ways[i % ARRAY_LEN(ways)](s);
        assert_int_equal(kvstore_len(s), 0);
        assert_in_range(kvstore_memory(s), 0, most);
        assert_in_range(memory_after_snapshot(s), 0, most);
        kvstore_free(s);
    }
}

/* Every eighth key stays, so that no block becomes free by itself. */
TEST(test_long_keys_are_moved_out_of_sparse_blocks)
{
    const size_t len = 2000;
    struct kvstore *s = filled_store(len, 0);
    uint64_t full = kvstore_memory(s);
    struct bytes value;

    for (size_t i = 0; i < N_KEYS; i++) {
        if (i % 8 != 0) {
            apply_one(s, (struct txn_op){.kind = TXN_OP_DELETE,
                                         .delete = {.key = key_at(i, len)}});
        }
    }
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    kvstore_forget_deletions(s);
    for (int i = 0; i < 10; i++) {
        kvstore_tidy(s, SIZE_MAX);
    }
    assert_in_range(kvstore_memory(s), 0, full / 3);
    for (size_t i = 0; i < N_KEYS; i++) {
        assert_int_equal(kvstore_get(s, key_at(i, len), &value), i % 8 == 0);
    }
    kvstore_free(s);
}
