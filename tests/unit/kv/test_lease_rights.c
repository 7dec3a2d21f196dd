/* Goal: remembered results never change a verdict, and they save the work that
 * they should. Method: random writes and tests are compared with a test of
 * every key, and we count how many keys are tested. */

#include "src/base/bounds.h"
#include "src/kv/lease_rights.h"
#include "src/kv/state.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/property.h"

/* A client that may use all keys but one. Keys are numbers. */
struct client {
    uint32_t forbidden;
    size_t n_tested;
    bool has_refused;
};

static bool passes(void *arg, struct bytes key)
{
    struct client *c = arg;

    c->n_tested++;
    c->has_refused = memcmp(key.data, &c->forbidden, key.len) == 0;
    return !c->has_refused;
}

static bool may_use(const struct kvstore *s, int64_t lease, struct client *c)
{
    struct key_test test = {
        .kind = KEY_TEST_CLIENT,
        .name = {(const uint8_t *)&c->forbidden, sizeof(c->forbidden)},
        .passes = passes,
        .arg = c,
    };
    bool ok = kvstore_test_lease_keys(s, lease, &test);

    assert_true(ok || c->has_refused);
    return ok;
}

static void put(struct kvstore *s, uint32_t key, int64_t lease)
{
    struct txn_op op = {
        .kind = TXN_OP_PUT,
        .put = {.key = {(const uint8_t *)&key, sizeof(key)}, .lease = lease},
    };

    assert_int_equal(
        kvstore_apply_txn(s, &(struct txn){.success = {&op, 1}}, NULL), 0);
}

static void grant_again(struct kvstore *s, int64_t lease)
{
    struct kv_revocation *r = kv_revocation_begin(s, lease);
    int rc = kv_revocation_go_on(r, &(size_t){SIZE_MAX});

    assert_true(rc == 0 || rc == ERR_LEASE_NOT_FOUND);
    kv_revocation_free(r);
    assert_int_equal(kvstore_grant(s, lease, 10), 0);
}

SLOW_PROPERTY(test_verdicts_are_those_of_all_keys, 1000)
{
    enum {
        KEYS = 300
    };
    int64_t lease_of[KEYS] = {0};
    struct kvstore *s = kv_new_store();

    grant_again(s, 1);
    grant_again(s, 2);
    for (int i = 0; i < 5000; i++) {
        struct client c = {.forbidden = (uint32_t)property_below(p, 4)};
        uint32_t key = (uint32_t)property_below(p, KEYS);
        int64_t lease = (int64_t)property_between(p, 1, 2);

        lease_of[key] = (int64_t)property_below(p, 3);
        put(s, key, lease_of[key]);
        if (property_below(p, 1000) == 0) {
            grant_again(s, lease);
            for (size_t k = 0; k < KEYS; k++) {
                lease_of[k] = lease_of[k] == lease ? 0 : lease_of[k];
            }
        }
        PROPERTY_EQ(p, may_use(s, lease, &c), lease_of[c.forbidden] != lease);
    }
    kvstore_free(s);
}

TEST(test_each_key_is_tested_about_once)
{
    struct client owner = {.forbidden = UINT32_MAX};
    struct client stranger = {.forbidden = 0};
    struct kvstore *s = kv_new_store();

    grant_again(s, 1);
    for (uint32_t key = 0; key < 10000; key++) {
        put(s, key, 1);
        assert_true(may_use(s, 1, &owner));
        assert_false(may_use(s, 1, &stranger));
    }
    assert_in_range(owner.n_tested, 10000, 13000);
    assert_in_range(stranger.n_tested, 10000, 13000);
    kvstore_free(s);
}

static void change_users(struct kvstore *s, struct auth_change c)
{
    const struct user *root = users_find(kvstore_users(s), c.name);

    c.by = root == NULL ? 0 : root->id;
    assert_int_equal(kvstore_change_users(s, &c), 0);
}

static void expect_tested(const struct kvstore *s, size_t n)
{
    struct client c = {.forbidden = UINT32_MAX};

    assert_true(may_use(s, 1, &c));
    assert_int_equal(c.n_tested, n);
}

TEST(test_keys_are_tested_again_if_a_user_may_have_lost_a_right)
{
    struct bytes root = {(const uint8_t *)"root", 4};
    struct auth_change c = {.name = root, .role = root};
    struct kvstore *s = kv_new_store();

    grant_again(s, 1);
    for (uint32_t key = 0; key < 100; key++) {
        put(s, key, 1);
    }
    expect_tested(s, 100);
    c.kind = AUTH_USER_ADD;
    change_users(s, c);
    c.kind = AUTH_USER_GRANT;
    change_users(s, c);
    expect_tested(s, 0);
    c.kind = AUTH_ENABLE;
    change_users(s, c);
    expect_tested(s, 100);
    c.kind = AUTH_USER_PASSWORD;
    change_users(s, c);
    expect_tested(s, 100);
    expect_tested(s, 0);
    kvstore_free(s);
}

TEST(test_results_take_little_memory)
{
    struct kvstore *s = kv_new_store();

    grant_again(s, 1);
    for (uint32_t key = 0; key < 100; key++) {
        put(s, key, 1);
    }
    for (uint32_t i = 0; i < 10000; i++) {
        assert_true(may_use(s, 1, &(struct client){.forbidden = 100 + i}));
        assert_true(s->state->leases.rights.bytes < 300 * KiB);
    }
    kvstore_free(s);
}
