/* Goal: a range with as many keys as can be sorted at once, and with more, has
 * the right result. Method: a store with SORTED_KEYS_MAX keys, whose values
 * have the reverse order of the keys. test_revisions.c tests lists of few keys.
 */

#include "src/kv/range_cursor.h"

#include "src/base/endian.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

/* Put key number `n`. The key after it has a smaller value. */
static void put_number(struct kvstore *s, uint64_t n)
{
    uint8_t key[4];
    uint8_t value[4];

    put_be(key, n, sizeof(key));
    put_be(value, UINT32_MAX - n, sizeof(value));
    (void)kvstore_set(s, (struct bytes){key, sizeof(key)},
                      (struct bytes){value, sizeof(value)});
}

static void delete_number(struct kvstore *s, uint64_t n)
{
    uint8_t key[4];
    struct txn_op op = {.kind = TXN_OP_DELETE,
                        .delete = {.key = {key, sizeof(key)}}};
    struct txn t = {.success = {&op, 1}};

    put_be(key, n, sizeof(key));
    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

struct sorted {
    uint64_t next; /* number of the next expected key */
    size_t n;
};

static bool see_pair(void *arg, const struct kv_pair *pair)
{
    struct sorted *l = arg;

    assert_int_equal(get_be(pair->key.data, 4), l->next);
    l->next--;
    l->n++;
    return true;
}

/* Check a list by ascending value, which begins with key number `last`. Returns
 * the result of the cursor. */
static int check_sorted(const struct kvstore *s, int64_t limit, int64_t last,
                        int64_t n, bool has_more)
{
    const struct txn_range r = {.key = {(const uint8_t *)"", 1},
                                .range_end = {(const uint8_t *)"", 1},
                                .limit = limit,
                                .target = RANGE_BY_VALUE};
    struct sorted l = {.next = (uint64_t)last};
    struct kv_cursor *c;
    int rc = kv_cursor_open(s, &r, false, &c);

    if (rc < 0) {
        return rc;
    }
    do {
        size_t left = 30000;

        rc = kv_cursor_next(c, &left, see_pair, &l);
        assert_true(rc == 0 || left < 30000);
    } while (rc > 0);
    assert_int_equal(rc, 0);
    assert_int_equal(l.n, n);
    assert_int_equal(kv_cursor_has_more(c), has_more);
    kv_cursor_close(c);
    return 0;
}

TEST(test_longest_sorted_range)
{
    struct kvstore *s = kv_new_store();
    const int64_t last = SORTED_KEYS_MAX;

    for (int64_t n = 1; n <= last; n++) {
        put_number(s, (uint64_t)n);
    }
    assert_int_equal(check_sorted(s, 0, last, last, false), 0);

    /* A deleted key does not count towards SORTED_KEYS_MAX. */
    put_number(s, (uint64_t)last + 1);
    assert_int_equal(check_sorted(s, 0, 0, 0, false), ERR_SORT_TOO_LONG);
    delete_number(s, (uint64_t)last + 1);
    assert_int_equal(check_sorted(s, 0, last, last, false), 0);
    assert_int_equal(check_sorted(s, INT64_MAX, last, last, false), 0);
    /* This limit does not fit into the size_t of a 32-bit machine. */
    assert_int_equal(check_sorted(s, INT64_C(1) << 32, last, last, false), 0);

    /* More than SORTED_KEYS_MAX keys can be sorted only with a low limit. */
    put_number(s, (uint64_t)last + 1);
    assert_int_equal(check_sorted(s, last / 2, 0, 0, false), ERR_SORT_TOO_LONG);
    assert_int_equal(
        check_sorted(s, last / 2 - 1, last + 1, last / 2 - 1, true), 0);
    assert_int_equal(check_sorted(s, 1, last + 1, 1, true), 0);
    kvstore_free(s);
}
