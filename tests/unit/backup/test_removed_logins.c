/* Goal: a restored state keeps only the logins and rights that a later state
 * has not removed, and gains none. Method: three stores with the same users.
 * The later one gets further changes, and so may the restored one. */

#include "src/backup/removed_logins.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "tests/lib/test.h"

#define T      text_bytes
#define ISSUER "raftexample 1f0c52ab"

static struct kvstore *restored;
static struct kvstore *earlier;
static struct kvstore *later;
static struct buf said;

static const struct user *find(const struct kvstore *s, const char *name)
{
    return users_find(kvstore_users(s), T(name));
}

static void change(struct kvstore *s, struct auth_change c)
{
    c.by = find(s, "root") == NULL ? 0 : find(s, "root")->id;
    assert_int_equal(kvstore_change_users(s, &c), 0);
}

static void set_password(struct kvstore *s, const char *name, const char *hash)
{
    change(s, (struct auth_change){.kind = AUTH_USER_PASSWORD,
                                   .name = T(name),
                                   .secret = T(hash)});
}

/* Give anna the login file number `n`, and only the permission `p`. */
static void add_file(struct kvstore *s, uint8_t n, struct auth_permission p)
{
    const uint8_t fingerprint[USER_FINGERPRINT_SIZE] = {n};
    const struct auth_certificate file = {
        {fingerprint, sizeof(fingerprint)}, T(ISSUER), 1, 86400 * (uint64_t)n};

    change(s, (struct auth_change){.kind = AUTH_LOGIN_ADD,
                                   .name = T("anna"),
                                   .certificate = file,
                                   .permissions = &p,
                                   .n_permissions = 1});
}

static struct auth_permission shop(void)
{
    return (struct auth_permission){PERMISSION_BOTH, T("/shop/"), T("/shop0")};
}

static struct kvstore *new_store(void)
{
    struct kvstore *s = kvstore_new(0);

    change(s, (struct auth_change){.kind = AUTH_USER_ADD,
                                   .name = T("root"),
                                   .secret = T("old")});
    change(s, (struct auth_change){.kind = AUTH_CLOSE});
    change(s, (struct auth_change){.kind = AUTH_LOGIN_ADD,
                                   .name = T("ben"),
                                   .secret = T("old"),
                                   .is_admin = true});
    add_file(s, 1, shop());
    add_file(s, 2, shop());
    return s;
}

static void setup(void **state)
{
    restored = new_store();
    earlier = new_store();
    later = new_store();
}

static void teardown(void **state)
{
    kvstore_free(restored);
    kvstore_free(earlier);
    kvstore_free(later);
    buf_release(&said);
}

FIXTURE(setup, teardown);

static const char *apply(bool spares_root)
{
    buf_reset(&said);
    removed_logins_apply(
        restored,
        (struct users_period){kvstore_users(earlier), kvstore_users(later)},
        spares_root, &said);
    return buf_cstr(&said);
}

static bool anna_may(enum permission_right right, const char *key)
{
    return kvstore_permits(restored, find(restored, "anna")->id, right, T(key),
                           (struct bytes){0});
}

TEST(test_later_additions_change_nothing)
{
    uint64_t version = kvstore_users_version(restored);

    add_file(later, 3,
             (struct auth_permission){PERMISSION_BOTH, T("/"), T("0")});
    change(later,
           (struct auth_change){.kind = AUTH_USER_ADD, .name = T("new")});
    assert_string_equal(apply(false), "");
    assert_int_equal(kvstore_users_version(restored), version);
}

TEST(test_removed_user)
{
    change(later,
           (struct auth_change){.kind = AUTH_USER_DELETE, .name = T("ben")});
    assert_string_equal(apply(false), "\n  ben: the whole user");
    assert_null(find(restored, "ben"));
}

TEST(test_replaced_file)
{
    change(later,
           (struct auth_change){.kind = AUTH_LOGINS_END, .name = T("anna")});
    assert_string_equal(apply(false), "\n  anna: the file 010000000000");
    assert_int_equal(find(restored, "anna")->n_certificates, 1);
    assert_int_equal(find(restored, "anna")->certificates[0].fingerprint[0], 2);
}

TEST(test_changed_password_is_removed_and_not_copied)
{
    set_password(later, "ben", "new");
    set_password(later, "root", "new");
    assert_string_equal(apply(true), "\n  ben: a password, which was changed");
    assert_int_equal(find(restored, "ben")->password.len, 0);
    assert_true(bytes_equal(find(restored, "root")->password, T("old")));
    assert_string_equal(apply(false),
                        "\n  root: a password, which was changed");
    assert_int_equal(find(restored, "root")->password.len, 0);
}

static void trust_only(struct kvstore *s, uint64_t id)
{
    change(s, (struct auth_change){
                  .kind = AUTH_SECRETS, .secrets = &id, .n_secrets = 1});
}

/* The restored state is older than the record of secrets, so it would assign
 * the password to the new secret. The third file is in no other state. */
TEST(test_logins_of_a_dropped_secret)
{
    add_file(restored, 3, shop());
    trust_only(later, secret_id_of_name(T(ISSUER)));
    assert_string_equal(apply(true), "");
    trust_only(later, 2);
    assert_string_equal(
        apply(true),
        "\n  anna: the file 010000000000, which has ended with its secret"
        "\n  anna: the file 020000000000, which has ended with its secret"
        "\n  anna: the file 030000000000, which has ended with its secret"
        "\n  ben: a password, which has ended with its secret");
    assert_int_equal(find(restored, "anna")->n_certificates, 0);
    assert_int_equal(find(restored, "ben")->password.len, 0);
}

/* The restored state has gone another way than the later one. */
TEST(test_what_the_later_state_never_had_stays)
{
    const struct auth_permission wide = {PERMISSION_BOTH, T("/"), T("0")};

    add_file(restored, 3, wide);
    set_password(restored, "ben", "own");
    change(restored, (struct auth_change){.kind = AUTH_LOGIN_ADD,
                                          .name = T("new"),
                                          .secret = T("own"),
                                          .is_admin = true});
    assert_string_equal(apply(false), "");

    add_file(
        later, 2,
        (struct auth_permission){PERMISSION_READ, T("/shop/"), T("/shop0")});
    set_password(later, "ben", "new");
    assert_non_null(strstr(apply(false), "ben: a password, which was changed"));
    assert_false(anna_may(PERMISSION_WRITE, "/shop/a"));
    assert_true(anna_may(PERMISSION_READ, "/other"));
    assert_true(user_is_root(find(restored, "new")));
}

TEST(test_revoked_roles)
{
    change(later, (struct auth_change){.kind = AUTH_USER_REVOKE,
                                       .name = T("ben"),
                                       .role = T("root")});
    change(later, (struct auth_change){.kind = AUTH_ROLE_DELETE,
                                       .name = T("user:anna")});
    assert_non_null(strstr(apply(false), "ben: the role root"));
    assert_false(user_is_root(find(restored, "ben")));
    assert_null(users_find_role(kvstore_users(restored), T("user:anna")));
}

TEST(test_revoked_permissions)
{
    add_file(later, 2,
             (struct auth_permission){PERMISSION_READ, T("/"), T("0")});
    assert_non_null(strstr(apply(false), "right to write"));
    assert_true(anna_may(PERMISSION_READ, "/shop/a"));
    assert_false(anna_may(PERMISSION_WRITE, "/shop/a"));
    assert_false(anna_may(PERMISSION_READ, "/other"));

    add_file(
        later, 2,
        (struct auth_permission){PERMISSION_BOTH, T("/shop/"), T("/shop/a")});
    assert_non_null(strstr(apply(false), "right to read"));
    assert_false(anna_may(PERMISSION_READ, "/shop/b"));
}

/* The later cluster may have been restored without its users. */
TEST(test_cluster_stays_closed_if_no_user_is_left)
{
    removed_logins_apply(
        restored, (struct users_period){.earlier = kvstore_users(earlier)},
        false, &said);
    assert_int_equal(kvstore_users(restored)->users.n, 1);
    assert_true(kvstore_has_users_on(restored));
}
