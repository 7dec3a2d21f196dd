/* Goal: the size of the data depends only on the keys and values, and only
 * writes that make it grow beyond the limit are refused. Method: tables of
 * requests to a full store, and random ones, after which the sizes are added up
 * again. */

#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/quota.h"
#include "src/kv/state.h"
#include "src/base/bounds.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

#define FULL "mvcc: database space exceeded"

/* Return the lowest `max_data` with room for `keys` bytes of key-value
 * pairs. */
static uint64_t limit_for(uint64_t keys)
{
    uint64_t max_data = keys;

    while (kvstore_share_of_keys(max_data) < keys) {
        max_data++;
    }
    return max_data;
}

TEST(test_least_limit)
{
    for (uint64_t keys = 0; keys < 100; keys++) {
        assert_int_equal(kvstore_least_max_data(keys), limit_for(keys));
    }
}

TEST(test_what_counts)
{
    static const struct kv_case rows[] = {
        {"grant 7 100", ""},
        {"put a 12345", "new put"},
        {"put b 1 lease=7", "new put"},
        {"put c 1", "new put"},
        {"put a 123", "new put"},
        {"delete c", "new deleted 1"},
    };
    struct kvstore *s = kv_new_store();

    assert_int_equal(kvstore_data_bytes(s), 0);
    KV_CHECK(s, rows);
    assert_int_equal(kvstore_data_bytes(s),
                     2 * SPACE_PER_KEY + 1 + 3 + 1 + 1 + SPACE_PER_LEASE);
    assert_int_equal(kvstore_revoke(s, 7), 0);
    assert_int_equal(kvstore_data_bytes(s), SPACE_PER_KEY + 1 + 3);
    kvstore_free(s);
}

/* The store has room for just two keys of 10 bytes. */
TEST(test_full_store)
{
    static const struct kv_case setup[] = {
        {"put a 123456789", "new put"},
        {"put b 123456789", "new put"},
    };
    static const struct kv_case rows[] = {
        {"put c ''", FULL},
        {"put a 1234567890", FULL},
        {"put a 987654321", "new put"},
        {"put a 1 ttl=5", FULL},
        {"grant 7 100", ""},
        {"put a keep lease=7", FULL},
        {"if then put c 1 else end", FULL},
        {"if version a = 0 then put c 1 else get a end",
         "else (1: a=987654321)"},
        {"if then if then put c 1 else end else end", FULL},
        /* Space that the transaction itself frees is available to it, but only
         * once. */
        {"if then delete a put c 123456789 else end",
         "new then (deleted 1, put)"},
        {"if then delete b delete b put d 1 put e 1 else end", FULL},
        {"if then delete b..d put d 1 put e 1 else end",
         "new then (deleted 2, put, put)"},
        {"delete d..f", "new deleted 2"},
        {"put c ''", "new put"},
    };
    struct kvstore *s = kv_new_store();

    KV_CHECK(s, setup);
    uint64_t max_data = limit_for(kvstore_data_bytes(s));
    assert_false(kvstore_is_full(s, max_data));
    kvstore_set_max_data(s, max_data);
    KV_CHECK(s, rows);
    kvstore_free(s);
}

/* The store counts as full from a refused write until that write would have
 * room. */
TEST(test_full_until_there_is_room)
{
    struct kvstore *s = kv_new_store();
    uint64_t max_data = limit_for(2 * (SPACE_PER_KEY + 10));

    (void)kvstore_set(s, text_bytes("a"), text_bytes("123456789"));
    (void)kvstore_set(s, text_bytes("b"), text_bytes("1234"));
    assert_int_equal(
        kvstore_check_put(s, text_bytes("b"), text_bytes("123456789"), 0), 0);
    assert_int_equal(kvstore_check_put(s, text_bytes("b"),
                                       text_bytes("123456789"), max_data),
                     0);
    assert_false(kvstore_is_full(s, max_data));
    assert_int_equal(kvstore_check_put(s, text_bytes("b"),
                                       text_bytes("1234567890"), max_data),
                     ERR_NO_SPACE);
    kvstore_forget_full(s, max_data);
    assert_true(kvstore_is_full(s, max_data));
    (void)kvstore_set(s, text_bytes("a"), text_bytes("1"));
    assert_false(kvstore_is_full(s, max_data));
    kvstore_forget_full(s, max_data);
    (void)kvstore_set(s, text_bytes("a"), text_bytes("123456789"));
    assert_false(kvstore_is_full(s, max_data));
    kvstore_free(s);
}

static bool add_pair(void *arg, const struct kv_pair *p)
{
    uint64_t *sum = arg;

    *sum += SPACE_PER_KEY + p->key.len + p->value.len +
            (p->numbers.lease == 0 ? 0 : SPACE_PER_LEASE);
    return true;
}

static uint64_t count(const struct kvstore *s)
{
    struct bytes after = {0};
    uint64_t sum = 0;

    (void)kvstore_list(s, (struct bytes){0}, &after, UINT64_MAX, SIZE_MAX,
                       add_pair, &sum);
    return sum;
}

TEST(test_random_writes)
{
    struct kvstore *s = kv_new_store();
    struct kvstore *copy = kvstore_new(5);
    struct errmsg em = {{0}};
    struct buf content = {0};
    struct rng r;

    rng_seed(&r, 1);
    for (int i = 0; i < 3000; i++) {
        struct buf out = {0};
        char request[64];

        (void)snprintf(request, sizeof(request),
                       rng_below(&r, 3) == 0   ? "delete k%d"
                       : rng_below(&r, 2) == 0 ? "put k%d %0*d"
                                               : "put k%d %0*d ttl=9",
                       (int)rng_below(&r, 50), (int)rng_below(&r, 30) + 1, i);
        kv_answer(s, request, &out);
        buf_release(&out);
        assert_int_equal(kvstore_data_bytes(s), count(s));
        if (i == 1000) {
            kvstore_set_max_data(s, limit_for(10000));
        }
        assert_true(i < 2000 || kvstore_data_bytes(s) <= 10000);
    }
    assert_int_equal(kvstore_snapshot(s, &content), 0);
    assert_int_equal(kvstore_restore(copy, buf_bytes(&content), &em), 0);
    assert_int_equal(kvstore_data_bytes(copy), kvstore_data_bytes(s));
    assert_int_equal(kvstore_max_data(copy), limit_for(10000));
    buf_release(&content);
    kvstore_free(copy);
    kvstore_free(s);
}

/* --- memory --- */

#define N_KEYS 40000

#define LEASE 7

/* Put a key. Half of the keys have the lease. */
static void put_numbered(struct kvstore *s, int i, size_t len)
{
    static uint8_t value[2000];
    char key[16];
    struct item_parts parts = {
        .value = {value, len},
        .mod = ++s->state->revision,
        .lease = i % 8 < 4 ? LEASE : 0,
    };

    (void)snprintf(key, sizeof(key), "k%d", i);
    parts.key = text_bytes(key);
    kv_state_put(s->state, &parts);
}

static void tidy(struct kvstore *s)
{
    (void)kvstore_compact(s, kvstore_revision(s));
    for (int left = 10; left > 0; left--) { /* one job may begin another */
        for (int i = 0; i < 10000 && !kvstore_is_tidy(s); i++) {
            kvstore_tidy(s, 512);
        }
        assert_true(kvstore_is_tidy(s));
        kvstore_tidy(s, 512);
    }
}

/* Check that the keys of the lease are the items that the store has now. */
static void check_lease(const struct kvstore *s)
{
    struct lease *lease = leases_find(&s->state->leases, LEASE);
    size_t n = 0;

    assert_non_null(lease);
    list_for_each (it, &lease->keys) {
        struct item *item = item_of_lease_link(it);

        assert_ptr_equal(kv_state_find(s->state, item_key(item)), item);
        n++;
    }
    assert_int_equal(n, N_KEYS / 8);
}

static void fill(struct kvstore *s)
{
    kvstore_set_max_data(s, UINT64_C(1) << 20);
    kvstore_set_max_data(s, UINT64_C(1) << 30);
    assert_int_equal(kvstore_grant(s, LEASE, 100), 0);
    for (int i = 0; i < N_KEYS; i++) {
        put_numbered(s, i, 1000);
    }
    tidy(s);
}

/* Delete three of four keys, all over the memory. */
static void delete_most(struct kvstore *s)
{
    for (int i = 0; i < N_KEYS; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "k%d", i);
        if (i % 4 != 0) {
            struct item *item = kv_state_find(s->state, text_bytes(key));

            kv_state_delete(s->state, item, ++s->state->revision);
        }
    }
    (void)kvstore_compact(s, kvstore_revision(s));
}

/* Most keys are deleted, and then others of another size are put. Items that
 * were moved have kept their content. */
TEST(test_memory_is_used_again)
{
    struct kvstore *s = kv_new_store();
    struct buf before = {0};
    struct buf after = {0};

    fill(s);
    uint64_t full = kvstore_memory(s);
    delete_most(s);
    assert_int_equal(kvstore_snapshot(s, &before), 0);
    tidy(s);
    assert_in_range(kvstore_memory(s), full / 4, full / 2);
    assert_int_equal(kvstore_snapshot(s, &after), 0);
    assert_int_equal(before.len, after.len);
    assert_memory_equal(before.data, after.data, after.len);
    check_lease(s);
    assert_int_equal(kvstore_revoke(s, LEASE), 0);
    assert_int_equal(kvstore_len(s), N_KEYS / 8);
    assert_int_equal(kvstore_grant(s, LEASE, 100), 0);
    for (int i = 0; i < N_KEYS * 3 / 8; i++) {
        put_numbered(s, N_KEYS + i, 1900);
    }
    tidy(s);
    assert_in_range(kvstore_memory(s), full / 2, full + full / 8);
    buf_release(&before);
    buf_release(&after);
    kvstore_free(s);
}

static void set_sized(struct kvstore *s, int key, size_t len)
{
    static uint8_t value[KV_APART_MIN];

    memset(value, key, len);
    (void)kvstore_set(s, (struct bytes){(const uint8_t *)&key, sizeof(key)},
                      (struct bytes){value, len});
}

/* Half of the values shrink. The history refers to all the others. */
static void check_gaps_are_closed(size_t len)
{
    struct kvstore *s = kv_new_store();
    int n = (int)(16 * MiB / len);
    struct buf before = {0};
    struct buf after = {0};

    for (int i = 0; i < n; i++) {
        set_sized(s, i, len);
    }
    for (int i = 0; i < n; i += 2) {
        set_sized(s, i, 1);
    }
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    for (int i = 1; i < n; i += 2) {
        set_sized(s, i, i % 8 == 1 ? len : 1);
        if (i % 16 == 1) {
            set_sized(s, i, 1);
        }
    }
    assert_in_range(kvstore_memory(s), 15 * MiB, 20 * MiB);
    assert_int_equal(kvstore_snapshot(s, &before), 0);
    for (int i = 0; i < 1000; i++) {
        kvstore_tidy(s, 512);
    }
    assert_in_range(kvstore_memory(s), 9 * MiB, 14 * MiB);
    assert_int_equal(kvstore_snapshot(s, &after), 0);
    assert_int_equal(before.len, after.len);
    assert_memory_equal(before.data, after.data, after.len);
    buf_release(&before);
    buf_release(&after);
    kvstore_free(s);
}

TEST(test_gaps_between_old_versions_are_closed)
{
    check_gaps_are_closed(1900);
    check_gaps_are_closed(3000);
    check_gaps_are_closed(7000);
}

/* A lease ends in several steps. Between them it refers to the items of its
 * keys, so these must not be moved. */
TEST(test_items_of_a_change_stay)
{
    struct kvstore *s = kv_new_store();
    size_t n = N_KEYS / 16;

    fill(s);
    delete_most(s);
    struct kv_revocation *x = kv_revocation_begin(s, LEASE);
    assert_int_equal(kv_revocation_go_on(x, &n), 1);
    for (int i = 0; i < 1000; i++) {
        kvstore_tidy(s, 512);
    }
    n = SIZE_MAX;
    assert_int_equal(kv_revocation_go_on(x, &n), 0);
    kv_revocation_free(x);
    assert_int_equal(kvstore_len(s), N_KEYS / 8);
    tidy(s);
    kvstore_free(s);
}
