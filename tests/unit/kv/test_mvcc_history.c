/* Goal: the history has every change since the last compaction, and no more
 * memory than it needs. Method: writes, compactions and views. */

#include <stdio.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/mvcc_history.h"
#include "src/kv/kvstore.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

static void write_times(struct kvstore *s, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        char key[] = "0";

        key[0] = (char)('0' + i % 10);
        (void)kvstore_set(s, text_bytes(key), text_bytes("value"));
    }
}

static void delete_all(struct kvstore *s)
{
    struct txn_op op = {
        .kind = TXN_OP_DELETE,
        .delete = {.key = text_bytes("0"),
                   .range_end = {(const uint8_t *)"", 1}},
    };
    struct txn t = {.success = {&op, 1}};

    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

static uint64_t n_changes(const struct kvstore *s)
{
    return kvstore_end_place(s) - kvstore_place_of(s, 0);
}

TEST(test_compaction_frees_the_history)
{
    struct kvstore *s = kv_new_store();

    write_times(s, 3 * HISTORY_BLOCK);
    assert_int_equal(n_changes(s), 3 * HISTORY_BLOCK);
    assert_true(kvstore_history_bytes(s) > 3 * HISTORY_BLOCK * 32);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    kvstore_tidy(s, HISTORY_BLOCK);
    assert_int_equal(n_changes(s), 2 * HISTORY_BLOCK);
    kvstore_tidy(s, SIZE_MAX);
    assert_int_equal(n_changes(s), 1); /* the newest change stays */
    assert_true(kvstore_history_bytes(s) < 100);
    kvstore_free(s);
}

/* Under load, one turn may apply more writes than kvstore_tidy forgets, so
 * writes forget old changes, too. */
TEST(test_writes_forget_more_than_they_add)
{
    struct kvstore *s = kv_new_store();

    write_times(s, 5000);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    write_times(s, 4999);
    assert_int_equal(n_changes(s), 5000);
    write_times(s, 1);
    assert_int_equal(n_changes(s), 5001);
    kvstore_free(s);
}

/* Deletions are counted at each place in a block, also after the oldest blocks
 * were freed. */
TEST(test_deletions_are_counted)
{
    struct kvstore *s = kv_new_store();

    write_times(s, HISTORY_BLOCK + 60);
    delete_all(s); /* 10 changes */
    write_times(s, 100);
    delete_all(s);
    for (uint64_t i = 0; i < 2; i++) {
        uint64_t end = kvstore_end_place(s);

        assert_int_equal(kvstore_count_deletions(s, end - 120, end), 20);
        assert_int_equal(kvstore_count_deletions(s, end - 115, end - 1), 14);
        assert_int_equal(kvstore_count_deletions(s, end - 110, end - 10), 0);
        assert_int_equal(kvstore_count_deletions(s, end, end), 0);
        assert_int_equal(
            kvstore_count_deletions(s, kvstore_place_of(s, 0), end), 20);
        assert_int_equal(kvstore_compact(s, HISTORY_BLOCK + 10 + i), 0);
        kvstore_tidy(s, SIZE_MAX);
    }
    kvstore_free(s);
}

static bool count_pair(void *arg, const struct kv_pair *pair)
{
    (void)pair;
    ++*(size_t *)arg;
    return true;
}

static size_t n_keys_at(const struct kvstore *s, uint64_t revision)
{
    struct bytes after = {0};
    size_t n = 0;

    assert_false(kvstore_list(s, text_bytes(""), &after, revision, SIZE_MAX,
                              count_pair, &n));
    return n;
}

TEST(test_deleted_keys_are_forgotten)
{
    struct kvstore *s = kv_new_store();
    struct kv_pair pair;

    write_times(s, 10);
    uint64_t before = kvstore_revision(s);
    delete_all(s);
    assert_int_equal(kvstore_len(s), 0);
    assert_int_equal(n_keys_at(s, before), 10);
    assert_int_equal(n_keys_at(s, before + 1), 0);
    (void)kvstore_set(s, text_bytes("7"), text_bytes("again"));
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    kvstore_tidy(s, SIZE_MAX);
    assert_int_equal(kvstore_len(s), 1);
    assert_int_equal(n_changes(s), 1);
    assert_true(kvstore_get_pair(s, text_bytes("7"), &pair));
    assert_int_equal(pair.numbers.version, 1);
    kvstore_free(s);
}

/* A compaction does not free changes that a view still needs. */
TEST(test_view_keeps_its_blocks)
{
    struct kvstore *s = kv_new_store();
    struct buf want = {0};
    struct buf got = {0};

    write_times(s, 2 * HISTORY_BLOCK + 7);
    assert_int_equal(kvstore_snapshot(s, &want), 0);
    struct kv_view *view = kvstore_freeze(s);
    write_times(s, 2 * HISTORY_BLOCK);
    delete_all(s);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    kvstore_tidy(s, SIZE_MAX);
    assert_int_equal(kv_view_write(view, kv_append_piece, &got), 0);
    assert_int_equal(got.len, want.len);
    assert_memory_equal(got.data, want.data, got.len);
    kv_view_free(view);
    buf_release(&got);
    buf_release(&want);
    kvstore_free(s);
}

/* Compacting to kvstore_revision_for(s, n) leaves `n` bytes of history. */
TEST(test_revision_for)
{
    struct kvstore *s = kv_new_store();

    assert_int_equal(kvstore_revision_for(s, 1000), 1);
    write_times(s, 2000);
    uint64_t bytes = kvstore_history_bytes(s);
    assert_int_equal(kvstore_revision_for(s, bytes), 2);
    assert_int_equal(kvstore_revision_for(s, 0), kvstore_revision(s));
    assert_int_equal(kvstore_compact(s, kvstore_revision_for(s, bytes / 2)), 0);
    kvstore_tidy(s, SIZE_MAX);
    assert_in_range(kvstore_history_bytes(s), bytes / 2 - 500, bytes / 2 + 500);
    kvstore_free(s);
}
