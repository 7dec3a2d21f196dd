/* Goal: the versions of a key are listed newest first, up to the last
 * compaction, even if the store changes meanwhile. Method: the revisions of the
 * listed versions, as text. */

#include "src/kv/key_versions.h"

#include <inttypes.h>

#include "proto/command.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

#define KEY text_bytes("k")

static struct kvstore *s;

static void setup(void **state)
{
    s = kvstore_new(1);
    kvstore_begin_revisions(s);
}

static void teardown(void **state)
{
    kvstore_free(s);
}

FIXTURE(setup, teardown);

static void apply(struct txn_op *ops, size_t n)
{
    struct txn t = {.success = {ops, n}};

    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

static struct key_versions *open_at(uint64_t revision)
{
    struct key_versions *c;

    assert_int_equal(key_versions_open(s, KEY, revision, &c), 0);
    return c;
}

/* Read the rest of the list with `n` steps in each call, and close it. A
 * deletion is listed as a negative number. */
static void expect(struct key_versions *c, size_t n, const char *want)
{
    struct kv_change got;
    struct buf b = {0};
    int rc;

    do {
        size_t left = n;

        rc = key_versions_next(c, &left, &got);
        if (rc == 1) {
            buf_printf(&b, "%s%" PRIu64 " ", got.is_deletion ? "-" : "",
                       got.revision);
        }
    } while (rc != 0);
    assert_string_equal(buf_cstr(&b), want);
    buf_release(&b);
    key_versions_close(c);
}

TEST(test_versions_of_a_key)
{
    struct txn_op put = {.kind = TXN_OP_PUT, .put = {.key = KEY}};
    struct txn_op del = {.kind = TXN_OP_DELETE, .delete = {.key = KEY}};
    struct key_versions *c;

    assert_int_equal(key_versions_open(s, KEY, 0, &c), ERR_NOT_FOUND);
    apply(&put, 1); /* revision 2 */
    (void)kvstore_set(s, text_bytes("other"), KEY);
    apply(&put, 1);
    apply(&del, 1);
    apply(&put, 1); /* revision 6 */
    expect(open_at(0), 1, "6 -5 4 2 ");
    expect(open_at(3), 1, "2 ");
    assert_int_equal(key_versions_open(s, KEY, 7, &c), ERR_REVISION_FUTURE);

    c = open_at(0);
    apply(&put, 1);
    assert_int_equal(kvstore_compact(s, 4), 0);
    apply(&put, 1);
    apply(&put, 1);
    kvstore_tidy(s, SIZE_MAX);
    expect(c, 1, "6 -5 4 2 ");
    expect(open_at(0), 9, "9 8 7 6 -5 4 ");
    assert_int_equal(key_versions_open(s, KEY, 3, &c), ERR_REVISION_COMPACTED);
}

/* Only the last change of a transaction is visible. */
TEST(test_key_twice_in_a_transaction)
{
    struct txn_op inner = {.kind = TXN_OP_PUT, .put = {.key = KEY}};
    struct txn_op ops[] = {
        {.kind = TXN_OP_DELETE, .delete = {.key = KEY}},
        {.kind = TXN_OP_PUT, .put = {.key = KEY}},
    };

    apply(&inner, 1);
    apply(ops, 2);
    expect(open_at(0), 1, "3 2 ");
}

/* A list that is opened between two steps of a change has the versions from
 * before the change. */
TEST(test_versions_within_a_long_change)
{
    struct txn_op ops[] = {
        {.kind = TXN_OP_PUT, .put = {.key = text_bytes("new")}},
        {.kind = TXN_OP_PUT, .put = {.key = KEY}},
        {.kind = TXN_OP_PUT, .put = {.key = text_bytes("other")}},
    };
    struct txn t = {.success = {ops, ARRAY_LEN(ops)}};
    struct key_versions *c;
    struct kv_txn *x;
    size_t n = 5;

    apply(&ops[1], 1); /* revision 2 */
    x = kv_txn_begin(s, &t, NULL);
    assert_int_equal(kv_txn_go_on(x, &n), 1);
    assert_int_equal(key_versions_open(s, text_bytes("new"), 0, &c),
                     ERR_NOT_FOUND);
    c = open_at(0);
    n = 100;
    assert_int_equal(kv_txn_go_on(x, &n), 0);
    kv_txn_free(x);
    apply(&ops[1], 1);
    assert_int_equal(kvstore_compact(s, 4), 0);
    kvstore_tidy(s, SIZE_MAX);
    expect(c, 1, "2 ");
}

/* A list that needs too much memory is ended. */
TEST(test_list_is_ended)
{
    struct txn_op put = {.kind = TXN_OP_PUT, .put = {.key = KEY}};
    struct kv_change got;
    struct key_versions *c;
    size_t n = 9;

    apply(&put, 1);
    c = open_at(0);
    kvstore_clear(s);
    assert_int_equal(key_versions_next(c, &n, &got), ERR_LIST_ENDED);
    key_versions_close(c);
}
