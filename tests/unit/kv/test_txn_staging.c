/* Goal: the parts of a transaction change nothing until the last one, survive a
 * snapshot, and stay within the limits. Method: commands straight to a store.
 */

#include "src/kv/txn_staging.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/quota.h"
#include "src/kv/users.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

#define assert_ok(rc) assert_int_equal(rc, 0)

static struct kvstore *s;
static const uint8_t zeros[MiB];

static void setup(void **state)
{
    s = kv_new_store();
}

static void teardown(void **state)
{
    kvstore_free(s);
}

FIXTURE(setup, teardown);

static struct txn_op put(const char *key, size_t len)
{
    return (struct txn_op){
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes(key), .value = {zeros, len}}};
}

static int send_txn(struct command c, struct txn t)
{
    struct buf txn = {};

    txn_encode(&t, &txn);
    c.kind = COMMAND_PART;
    c.part.txn = buf_bytes(&txn);
    int rc = kvstore_stage(s, &c);

    buf_release(&txn);
    return rc;
}

static int stage(uint64_t id, uint64_t number, struct txn_op op)
{
    return send_txn(
        (struct command){.id = 1, .part = {.id = id, .number = number}},
        (struct txn){.success = {&op, 1}});
}

/* Returns whether the conditions have held. */
static bool run(uint64_t id)
{
    struct joined_txn j;

    kvstore_unstage(s, id, &j);
    for (size_t n = 1; !joined_txn_go_on(&j, &n);) {
        n = 1;
    }
    struct kv_txn *x = kv_txn_begin(s, &j.txn, nullptr);
    int rc;

    /* In these tests, a part has at most one operation. */
    for (size_t n = 1; (rc = kv_txn_go_on(x, &n)) == 1; n = 1) {
        joined_txn_drop_done(&j, kv_txn_n_done(x));
        assert_true(j.n_dropped >= kv_txn_n_done(x));
    }
    assert_ok(rc);
    bool succeeded = j.txn.succeeded;

    kv_txn_free(x);
    joined_txn_release(&j);
    return succeeded;
}

static void reload(void)
{
    uint64_t bytes = kvstore_data_bytes(s);
    struct buf image = {};

    assert_ok(kvstore_snapshot(s, &image));
    kvstore_free(s);
    s = kvstore_new(1);
    assert_ok(kvstore_restore(s, buf_bytes(&image), nullptr));
    assert_int_equal(kvstore_data_bytes(s), bytes);
    buf_release(&image);
}

TEST(test_parts_become_one_revision_across_snapshots)
{
    for (uint64_t i = 0; i < 3; i++) {
        assert_ok(stage(7, i, put((const char *[]){"a", "b", "c"}[i], 100000)));
        assert_ok(stage(8, i, put((const char *[]){"x", "y", "z"}[i], 1)));
        reload();
    }
    assert_int_equal(kvstore_len(s), 0);
    assert_true(run(7));
    assert_int_equal(kvstore_len(s), 3);
    assert_int_equal(kvstore_revision(s), 2);
    assert_true(run(8));
    assert_int_equal(kvstore_data_bytes(s),
                     6 * (SPACE_PER_KEY + 1) + 3 * 100000 + 3);
}

TEST(test_view_keeps_the_parts_of_its_moment)
{
    struct buf image = {};

    assert_ok(stage(7, 0, put("a", 1)));
    struct kv_view *view = kvstore_freeze(s);

    assert_ok(stage(7, 1, put("b", 1)));
    assert_true(run(7));
    assert_ok(kv_view_write(view, kv_append_piece, &image));
    kv_view_free(view);
    assert_ok(kvstore_restore(s, buf_bytes(&image), nullptr));
    assert_true(run(7));
    assert_int_equal(kvstore_len(s), 1);
    buf_release(&image);
}

TEST(test_false_condition_in_any_part_stops_all)
{
    struct txn_compare exists = {
        .result = TXN_GREATER, .target = TXN_MOD, .key = text_bytes("k")};

    assert_ok(stage(7, 0, put("a", 1)));
    assert_ok(
        send_txn((struct command){.id = 1, .part = {.id = 7, .number = 1}},
                 (struct txn){.compares = &exists, .n_compares = 1}));
    assert_ok(stage(7, 2, put("b", 1)));
    assert_false(run(7));
    assert_int_equal(kvstore_data_bytes(s), 0);
}

TEST(test_repeated_and_missing_parts)
{
    assert_int_equal(stage(7, 1, put("b", 1)), ERR_NOT_FOUND);
    assert_ok(stage(7, 0, put("a", 1)));
    uint64_t weight = kvstore_staged_weight(s, 7);

    assert_ok(stage(7, 0, put("a", 1)));
    assert_int_equal(stage(7, 2, put("c", 1)), ERR_NOT_FOUND);
    assert_int_equal(
        send_txn(
            (struct command){.id = 1,
                             .part = {.id = 7, .number = 0, .is_last = true}},
            (struct txn){}),
        ERR_NOT_FOUND);
    assert_int_equal(kvstore_staged_weight(s, 7), weight);
}

TEST(test_wrong_part_drops_the_transaction)
{
    struct txn_op wrong[] = {
        put("m", 1),
        put("a", 1),
        {.kind = TXN_OP_PUT, .put = {text_bytes("x"), .ignore_value = true}},
        {.kind = TXN_OP_DELETE,
         .delete = {.key = text_bytes("x"), .range_end = text_bytes("y")}},
        {.kind = TXN_OP_RANGE, .range = {.key = text_bytes("x")}},
    };

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        assert_ok(stage(7, 0, put("m", 1)));
        assert_int_equal(stage(7, 1, wrong[i]), ERR_MALFORMED);
        assert_int_equal(kvstore_data_bytes(s), 0);
    }
    assert_int_equal(stage(0, 0, put("m", 1)), ERR_MALFORMED);
}

TEST(test_limits)
{
    static const char *const keys[] = {"a", "b", "c", "d"};

    kvstore_set_max_data(s, 64 * MiB);
    for (uint64_t i = 0; i < 4; i++) {
        assert_int_equal(stage(7, i, put(keys[i], MiB)),
                         i < 3 ? 0 : ERR_TOO_LARGE);
    }
    assert_int_equal(kvstore_data_bytes(s), 0);
    kvstore_set_max_data(s, 3 * MiB);
    for (uint64_t i = 0; i < 3; i++) {
        assert_int_equal(stage(7, i, put(keys[i], MiB)),
                         i < 2 ? 0 : ERR_NO_SPACE);
    }
    assert_int_equal(kvstore_data_bytes(s), 0);
    for (uint64_t id = 1; id <= STAGED_PARTS_MAX + 1; id++) {
        assert_int_equal(stage(id, 0, put("a", 1)),
                         id <= STAGED_PARTS_MAX ? 0 : ERR_TOO_LARGE);
    }
    kvstore_reset_settings(s);
    assert_int_equal(kvstore_data_bytes(s), 0);
}

TEST(test_only_its_user_or_the_leader_touches_a_transaction)
{
    struct command stranger = {
        .id = 1, .user = 5, .part = {.id = 7, .number = 1}};

    assert_ok(stage(7, 0, put("a", 1)));
    assert_int_equal(send_txn(stranger, (struct txn){}), ERR_NOT_FOUND);
    stranger.part.cancels = true;
    assert_int_equal(send_txn(stranger, (struct txn){}), ERR_NOT_FOUND);
    assert_true(kvstore_data_bytes(s) > 0);
    stranger.id = 0;
    assert_ok(send_txn(stranger, (struct txn){}));
    assert_int_equal(kvstore_data_bytes(s), 0);
}

TEST(test_revoked_right_ends_a_transaction)
{
    struct auth_change user = {
        .kind = AUTH_USER_ADD, .name = text_bytes("u"), .no_password = true};
    struct command c = {.id = 1, .part = {.id = 7, .number = 0}};

    assert_ok(kvstore_change_users(s, &user));
    assert_ok(
        kvstore_change_users(s, &(struct auth_change){.kind = AUTH_CLOSE}));
    c.auth_revision = kvstore_auth_revision(s);
    assert_ok(send_txn(c, (struct txn){}));
    reload();
    user.kind = AUTH_USER_DELETE;
    user.by = users_find(kvstore_users(s), text_bytes(ROOT_NAME))->id;
    assert_ok(kvstore_change_users(s, &user));
    c.auth_revision = kvstore_auth_revision(s);
    c.part.number = 1;
    assert_int_equal(send_txn(c, (struct txn){}), ERR_AUTH_OLD);
}

TEST(test_only_a_transaction_that_does_not_grow_is_stalled)
{
    assert_ok(stage(7, 0, put("a", 1)));
    assert_int_equal(kvstore_find_stalled(s, 1, 100), 0);
    assert_ok(stage(7, 1, put("b", 1)));
    assert_int_equal(kvstore_find_stalled(s, 90, 100), 0);
    assert_int_equal(kvstore_find_stalled(s, 189, 100), 0);
    assert_int_equal(kvstore_find_stalled(s, 190, 100), 7);
    assert_int_equal(kvstore_find_stalled(s, 191, 100), 0);
}
