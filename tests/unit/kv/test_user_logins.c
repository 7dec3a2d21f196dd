/* Goal: the changes behind `raftexample user` are atomic, invalidate pending
 * requests only if they take a right away, and survive a snapshot. Method: we
 * apply them to a store, and inspect it and copies of its users. */

#include "src/kv/users.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

static const struct user *shop(const struct kvstore *s)
{
    return users_find(kvstore_users(s), text_bytes("shop"));
}

/* Add the certificate whose fingerprint begins with `number`, with the other
 * fields of `c`. It expires at the time `number`. */
static int add(struct kvstore *s, uint8_t number, struct auth_change c)
{
    const uint8_t fingerprint[USER_FINGERPRINT_SIZE] = {number};

    c.kind = AUTH_LOGIN_ADD;
    c.name = c.name.len > 0 ? c.name : text_bytes("shop");
    c.certificate = (struct auth_certificate){
        .fingerprint = {fingerprint, sizeof(fingerprint)},
        .issuer = text_bytes("raftexample 00000000"),
        .end_s = number,
    };
    return kvstore_change_users(s, &c);
}

static bool has(const struct kvstore *s, uint8_t number)
{
    const uint8_t fingerprint[USER_FINGERPRINT_SIZE] = {number};

    return user_find_certificate(shop(s), fingerprint) != NULL;
}

static struct kvstore *new_closed_store(void)
{
    struct kvstore *s = kv_new_store();

    assert_int_equal(
        kvstore_change_users(s, &(struct auth_change){.kind = AUTH_CLOSE}), 0);
    assert_true(kvstore_has_users_on(s));
    return s;
}

static int change_as_root(struct kvstore *s, enum auth_change_kind kind)
{
    const struct auth_change c = {
        .kind = kind,
        .by = users_find(kvstore_users(s), text_bytes("root"))->id,
        .name = text_bytes("shop"),
    };

    return kvstore_change_users(s, &c);
}

TEST(test_closing_keeps_checked_requests_valid)
{
    struct kvstore *open = kv_new_store();
    struct kvstore *s = new_closed_store();

    assert_int_equal(kvstore_check_auth(s, kvstore_auth_revision(open)), 0);
    assert_int_equal(kvstore_check_auth(s, 0), ERR_AUTH_OLD);
    kvstore_free(open);
    kvstore_free(s);
}

TEST(test_invalid_login_changes_nothing)
{
    struct auth_permission backwards = {.key = text_bytes("b"),
                                        .range_end = text_bytes("a")};
    struct kvstore *s = new_closed_store();
    uint64_t before = kvstore_users_version(s);

    assert_int_equal(add(s, 1, (struct auth_change){0}), ERR_USER_NOT_FOUND);
    assert_int_equal(add(s, 0, (struct auth_change){.is_admin = true}),
                     ERR_AUTH_MANAGEMENT);
    assert_int_equal(
        add(s, 1, (struct auth_change){.name = text_bytes("root")}),
        ERR_AUTH_MANAGEMENT);
    assert_int_equal(add(s, 1,
                         (struct auth_change){.permissions = &backwards,
                                              .n_permissions = 1}),
                     ERR_AUTH_MANAGEMENT);
    assert_null(shop(s));
    assert_int_equal(kvstore_users_version(s), before);
    kvstore_free(s);
}

TEST(test_only_lost_rights_fail_pending_requests)
{
    struct auth_permission reads = {PERMISSION_READ, text_bytes("a"), {0}};
    struct auth_permission writes = {PERMISSION_BOTH, text_bytes("a"), {0}};
    const struct {
        struct auth_change change;
        bool may_write;
        bool has_lost;
    } steps[] = {
        {{.permissions = &reads, .n_permissions = 1}, false, false},
        {{.permissions = &writes, .n_permissions = 1}, true, false},
        {{.permissions = &writes, .n_permissions = 1}, true, false},
        {{.is_admin = false}, true, false},
        {{.permissions = &reads, .n_permissions = 1}, false, true},
        {{.is_admin = true}, true, true},
        {{.is_admin = true}, true, false},
        {{.permissions = &reads, .n_permissions = 1}, false, true},
    };
    struct kvstore *s = new_closed_store();

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        uint64_t before = kvstore_auth_revision(s);

        assert_int_equal(add(s, (uint8_t)(i + 1), steps[i].change), 0);
        assert_int_equal(kvstore_check_auth(s, before) < 0, steps[i].has_lost);
        assert_int_equal(kvstore_permits(s, shop(s)->id, PERMISSION_WRITE,
                                         text_bytes("a"), (struct bytes){0}),
                         steps[i].may_write);
    }
    kvstore_free(s);
}

static void reload(struct kvstore *s)
{
    uint64_t bytes = users_bytes(kvstore_users(s));
    struct buf saved = {0};

    kvstore_save_users(s, &saved);
    assert_false(
        kvstore_load_users(s, (struct bytes){saved.data, saved.len - 1}));
    assert_true(kvstore_load_users(s, buf_bytes(&saved)));
    assert_int_equal(users_bytes(kvstore_users(s)), bytes);
    buf_release(&saved);
}

TEST(test_how_certificates_end)
{
    const struct auth_change admin = {.is_admin = true};
    struct kvstore *s = new_closed_store();

    assert_int_equal(add(s, 200, admin), 0);
    for (uint8_t i = 1; i <= USER_CERTIFICATES_MAX; i++) {
        assert_int_equal(add(s, i, admin), 0);
        assert_int_equal(add(s, i, admin), 0); /* a duplicated proposal */
    }
    reload(s);
    assert_true(has(s, 200) && !has(s, 1) && has(s, 2));

    assert_int_equal(change_as_root(s, AUTH_LOGINS_END), 0);
    reload(s);
    assert_int_equal(shop(s)->n_certificates, 1);
    assert_true(has(s, USER_CERTIFICATES_MAX));

    assert_int_equal(change_as_root(s, AUTH_USER_DELETE), 0);
    assert_int_equal(add(s, 100, admin), 0);
    reload(s);
    assert_false(has(s, USER_CERTIFICATES_MAX));
    kvstore_free(s);
}
