/* Goal: the changes behind `raftexample user` are atomic, invalidate pending
 * requests only if they take a right away, and survive a snapshot. Method: we
 * apply them to a store, and inspect it and copies of its users. */

#include "src/kv/users.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "tests/lib/hex.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

static const struct user *shop(const struct kvstore *s)
{
    return users_find(kvstore_users(s), text_bytes("shop"));
}

struct fingerprint {
    uint8_t bytes[USER_FINGERPRINT_SIZE];
};

static struct fingerprint fingerprint_of(unsigned number)
{
    return (struct fingerprint){{(uint8_t)number, (uint8_t)(number >> 8)}};
}

/* Apply `c` for the certificate with this number. It expires at the time
 * `number`, and comes from the secret 1. */
static int apply_login(struct kvstore *s, unsigned number, struct auth_change c)
{
    const struct fingerprint f = fingerprint_of(number);

    c.name = c.name.len > 0 ? c.name : text_bytes("shop");
    c.certificate = (struct auth_certificate){
        .fingerprint = {f.bytes, sizeof(f.bytes)},
        .issuer = text_bytes("raftexample 00000000"),
        .end_s = number,
    };
    return kvstore_change_users(s, &c);
}

/* Add a certificate as release 0.9 did. */
static int add(struct kvstore *s, unsigned number, struct auth_change c)
{
    c.kind = AUTH_LOGIN_ADD;
    return apply_login(s, number, c);
}

static int issue(struct kvstore *s, unsigned number, struct auth_change c)
{
    c.kind = AUTH_LOGIN_ISSUE;
    return apply_login(s, number, c);
}

static bool has(const struct kvstore *s, unsigned number)
{
    return user_find_certificate(shop(s), fingerprint_of(number).bytes) != NULL;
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

/* Entries of 0.9 replace the rights of a user. */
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

        assert_int_equal(add(s, (unsigned)i + 1, steps[i].change), 0);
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

/* Entries of 0.9 keep at most 16 certificates. */
TEST(test_how_certificates_end)
{
    const struct auth_change admin = {.is_admin = true};
    struct kvstore *s = new_closed_store();

    assert_int_equal(add(s, 200, admin), 0);
    for (uint8_t i = 1; i <= 16; i++) {
        assert_int_equal(add(s, i, admin), 0);
        assert_int_equal(add(s, i, admin), 0); /* a duplicated proposal */
    }
    reload(s);
    assert_true(has(s, 200) && !has(s, 1) && has(s, 2));

    assert_int_equal(change_as_root(s, AUTH_LOGINS_END), 0);
    reload(s);
    assert_int_equal(shop(s)->n_certificates, 1);
    assert_true(has(s, 16));

    assert_int_equal(change_as_root(s, AUTH_USER_DELETE), 0);
    assert_int_equal(add(s, 100, admin), 0);
    reload(s);
    assert_false(has(s, 16));
    kvstore_free(s);
}

/* --- issuing and removing login files --- */

TEST(test_issuing_never_changes_rights)
{
    struct auth_permission rights[] = {
        {PERMISSION_READ, text_bytes("a"), {0}},
        {PERMISSION_BOTH, text_bytes("b"), text_bytes("c")},
        {PERMISSION_READ, text_bytes("a"), {0}},
        {PERMISSION_BOTH, text_bytes("a"), {0}},
    };
    const struct {
        struct auth_change change;
        int rc;
    } steps[] = {
        {{.permissions = rights, .n_permissions = 2}, 0}, /* creates the user */
        {{.permissions = rights, .n_permissions = 2}, 0},
        {{.permissions = rights + 1, .n_permissions = 2}, 0}, /* other order */
        {{.permissions = rights, .n_permissions = 3}, 0},     /* one twice */
        {{.n_permissions = 0}, 0},
        {{.permissions = rights, .n_permissions = 1}, ERR_OTHER_RIGHTS},
        {{.permissions = rights, .n_permissions = 4}, ERR_OTHER_RIGHTS},
        {{.is_admin = true}, ERR_OTHER_RIGHTS},
        {{.permissions = rights, .n_permissions = 2, .is_admin = true},
         ERR_OTHER_RIGHTS},
        {{.secret = text_bytes("hash"), .is_admin = true}, ERR_OTHER_RIGHTS},
    };
    struct kvstore *s = new_closed_store();
    const struct bytes none = {0};

    for_each_row (i, steps) {
        uint64_t before = kvstore_auth_revision(s);

        assert_int_equal(issue(s, (unsigned)i + 1, steps[i].change),
                         steps[i].rc);
        assert_int_equal(has(s, (unsigned)i + 1), steps[i].rc == 0);
        assert_int_equal(kvstore_auth_revision(s), before + (steps[i].rc == 0));
        assert_int_equal(kvstore_check_auth(s, before), 0);
        assert_true(kvstore_permits(s, shop(s)->id, PERMISSION_WRITE,
                                    text_bytes("b"), none));
        assert_false(kvstore_permits(s, shop(s)->id, PERMISSION_WRITE,
                                     text_bytes("a"), none));
    }
    assert_int_equal(shop(s)->password.len, 0);
    kvstore_free(s);
}

TEST(test_issuing_never_demotes_an_administrator)
{
    struct auth_permission reads = {PERMISSION_READ, text_bytes("a"), {0}};
    struct kvstore *s = new_closed_store();

    assert_int_equal(issue(s, 1, (struct auth_change){0}), ERR_USER_NOT_FOUND);
    assert_int_equal(issue(s, 1, (struct auth_change){.is_admin = true}), 0);
    assert_int_equal(issue(s, 2, (struct auth_change){.is_admin = true}), 0);
    assert_int_equal(
        issue(s, 3,
              (struct auth_change){.permissions = &reads, .n_permissions = 1}),
        ERR_OTHER_RIGHTS);
    assert_true(user_is_root(shop(s)));
    kvstore_free(s);
}

TEST(test_only_an_expired_file_makes_room)
{
    struct auth_change c = {.is_admin = true, .now_s = 1};
    struct kvstore *s = new_closed_store();

    for (unsigned i = 1024; i > 0; i--) {
        assert_int_equal(issue(s, i, c), 0);
    }
    reload(s);
    assert_int_equal(issue(s, 2000, c), ERR_TOO_MANY_LOGINS);
    assert_true(has(s, 1) && !has(s, 2000));
    c.now_s = 2;
    assert_int_equal(issue(s, 2000, c), 0);
    assert_true(!has(s, 1) && has(s, 2) && has(s, 1024) && has(s, 2000));
    assert_int_equal(issue(s, 2001, c), ERR_TOO_MANY_LOGINS);
    c.secret = text_bytes("hash"); /* a password needs no room */
    assert_int_equal(issue(s, 2001, c), 0);
    assert_int_equal(shop(s)->n_certificates, 1024);
    kvstore_free(s);
}

/* Let the user `by` remove the file with this number, and name it by `len`
 * bytes of its fingerprint. */
static int remove_file(struct kvstore *s, const char *by, const char *name,
                       unsigned number, size_t len)
{
    const struct fingerprint f = fingerprint_of(number);
    const struct user *user = users_find(kvstore_users(s), text_bytes(by));
    const struct auth_change c = {.kind = AUTH_LOGIN_REMOVE,
                                  .by = user == NULL ? 0 : user->id,
                                  .name = text_bytes(name),
                                  .certificate.fingerprint = {f.bytes, len}};

    return kvstore_change_users(s, &c);
}

TEST(test_removing_one_file)
{
    struct auth_permission reads = {PERMISSION_READ, text_bytes("a"), {0}};
    const struct auth_change c = {.permissions = &reads, .n_permissions = 1};
    struct kvstore *s = new_closed_store();

    for (unsigned i = 1; i <= 3; i++) {
        assert_int_equal(issue(s, i, c), 0);
    }
    uint64_t before = kvstore_auth_revision(s);

    assert_int_equal(remove_file(s, "", "shop", 2, 6), ERR_USER_EMPTY);
    assert_int_equal(remove_file(s, "shop", "shop", 2, 6),
                     ERR_PERMISSION_DENIED);
    assert_int_equal(remove_file(s, "root", "ann", 2, 6), ERR_USER_NOT_FOUND);
    assert_int_equal(remove_file(s, "root", "root", 2, 6), ERR_LOGIN_NOT_FOUND);
    assert_int_equal(remove_file(s, "root", "shop", 4, 6), ERR_LOGIN_NOT_FOUND);
    assert_int_equal(remove_file(s, "root", "shop", 2, 0), ERR_LOGIN_NOT_FOUND);
    assert_int_equal(remove_file(s, "root", "shop", 2, 5), ERR_LOGIN_NOT_FOUND);
    assert_int_equal(kvstore_auth_revision(s), before);

    assert_int_equal(remove_file(s, "root", "shop", 2, 6), 0);
    assert_int_equal(kvstore_auth_revision(s), before + 1);
    assert_int_equal(kvstore_check_auth(s, before), 0);
    reload(s);
    assert_true(has(s, 1) && !has(s, 2) && has(s, 3));
    assert_string_equal(user_file_id_of(fingerprint_of(0x1ab).bytes).text,
                        "ab0100000000");
    kvstore_free(s);
}

/* --- the record of secrets --- */

/* Record the secrets whose ids are these digits. */
static void trust(struct kvstore *s, const char *digits)
{
    uint64_t ids[SECRET_SET_MAX];
    const struct auth_change c = {
        .kind = AUTH_SECRETS, .secrets = ids, .n_secrets = strlen(digits)};

    for (size_t i = 0; i < c.n_secrets; i++) {
        ids[i] = (uint64_t)(digits[i] - '0');
    }
    assert_int_equal(kvstore_change_users(s, &c), 0);
    reload(s);
}

static void assert_set(const struct secret_set *set, const char *digits)
{
    char got[SECRET_SET_MAX + 1] = "";

    for (size_t i = 0; i < set->n; i++) {
        got[i] = (char)('0' + set->ids[i]);
    }
    assert_string_equal(got, digits);
}

static void set_password(struct kvstore *s, uint64_t secret)
{
    assert_int_equal(issue(s, 0,
                           (struct auth_change){.secret = text_bytes("hash"),
                                                .password_secret = secret,
                                                .is_admin = true}),
                     0);
}

static bool password_works(const struct kvstore *s)
{
    return user_has_working_password(kvstore_users(s), shop(s));
}

TEST(test_record_of_secrets)
{
    static const struct {
        const char *announced;
        const char *trusted;
        const char *dropped;
        uint64_t revision;
        uint64_t dropped_at;
    } steps[] = {
        {"", "", "", 2, 0},
        {"1", "1", "", 3, 0},
        {"12", "12", "", 4, 0},
        {"21", "12", "", 4, 0},
        {"2", "2", "1", 5, 5},
        {"220", "2", "1", 5, 5},
        {"0", "2", "1", 5, 5},
        {"21", "21", "", 6, 5}, /* the old secret is put back */
        {"2", "2", "1", 7, 7},
        /* A member that has missed the last step still has the secret 1. */
        {"23", "23", "1", 8, 7},
        {"2", "2", "31", 9, 9},
        {"1", "1", "23", 10, 10},
        {"45", "45", "123", 11, 11},
        {"6", "6", "4512", 12, 12},
    };
    struct kvstore *s = new_closed_store();

    for_each_row (i, steps) {
        trust(s, steps[i].announced);
        const struct users *u = kvstore_users(s);

        assert_set(&u->secrets.trusted, steps[i].trusted);
        assert_set(&u->secrets.dropped, steps[i].dropped);
        assert_int_equal(u->revision, steps[i].revision);
        assert_int_equal(u->secrets.dropped_at, steps[i].dropped_at);
        assert_int_equal(kvstore_check_auth(s, 2), 0);
    }
    kvstore_free(s);
}

TEST(test_passwords_end_with_their_secret)
{
    /* A step is a new record, or "=" and the secret of a new password. */
    static const struct {
        const char *steps[6];
        bool works;
    } cases[] = {
        {{"=1"}, true},
        {{"=1", "2"}, false},
        {{"1", "=1", "12"}, true},
        {{"1", "=1", "12", "2"}, false},
        {{"1", "=1", "12", "2", "21"}, true},
        {{"1", "=1", "12", "=2", "2"}, true},
        {{"1", "12", "=2", "1"}, false},
        {{"1", "=1", "2", "23", "3"}, false},
        /* Passwords of 0.9, or of an administrator of another CA. */
        {{"=0", "1"}, true},
        {{"=0", "1", "12", "2"}, false},
        {{"=0", "1", "2"}, false},
        {{"=0", "1", "12", "1"}, true},
        {{"=0", "1", "12", "1", "13", "3"}, false},
        {{"=0", "1", "2", "21"}, true},
        {{"=0", "12"}, true},
        {{"=0", "12", "1"}, false},
        {{"=0", "12", "2"}, false},
        {{"1", "12", "=0", "2"}, false},
        {{"1", "2", "=0"}, true},
    };

    for_each_row (i, cases) {
        const char *const *steps = cases[i].steps;
        struct kvstore *s = new_closed_store();

        for (size_t k = 0; k < 6 && steps[k] != NULL; k++) {
            if (steps[k][0] == '=') {
                set_password(s, (uint64_t)(steps[k][1] - '0'));
            } else {
                trust(s, steps[k]);
            }
        }
        assert_int_equal(password_works(s), cases[i].works);
        kvstore_free(s);
    }
}

static enum login_state state_at(const struct kvstore *s, uint64_t now_s)
{
    return user_certificate_state(kvstore_users(s), shop(s)->certificates,
                                  now_s);
}

TEST(test_secret_that_is_put_back_revives_its_files)
{
    struct kvstore *s = new_closed_store();

    assert_int_equal(issue(s, 50, (struct auth_change){.is_admin = true}), 0);
    assert_false(password_works(s));
    assert_int_equal(state_at(s, 50), LOGIN_VALID);
    assert_int_equal(state_at(s, 51), LOGIN_EXPIRED);
    trust(s, "12");
    assert_int_equal(state_at(s, 50), LOGIN_VALID);
    trust(s, "2");
    assert_int_equal(state_at(s, 50), LOGIN_OF_DROPPED_SECRET);
    trust(s, "21");
    assert_int_equal(state_at(s, 50), LOGIN_VALID);
    kvstore_free(s);
}

/* --- secrets in snapshots --- */

#define SETTINGS "00 05 00 01 00 "
#define SECRETS  "06 02 02 03 01 01 04 " /* trusts 2 and 3, has dropped 1 */
#define SHOP     "03 04 73686f70 02 01 68 00 "

/* Decode these items of a snapshot. Returns NULL if one is malformed. */
static struct users *users_of_hex(const char *hex)
{
    struct bytes in;
    uint8_t *data = hex_decode(hex, &in.len);
    struct users *u = NULL;
    bool ok = true;

    for (in.data = data; ok && in.len > 0;) {
        ok = users_read_item(&u, &in);
    }
    xfree(data);
    if (!ok) {
        users_unref(u);
    }
    return ok ? u : NULL;
}

/* We change a copy of the users while a view has them, so it must be whole. */
TEST(test_secrets_in_a_snapshot)
{
    struct users *read = users_of_hex(SETTINGS SECRETS SHOP "07 03");

    assert_non_null(read);
    struct users *both[] = {read, users_copy(read)};

    for_each_row (i, both) {
        assert_set(&both[i]->secrets.trusted, "23");
        assert_set(&both[i]->secrets.dropped, "1");
        assert_int_equal(both[i]->secrets.dropped_at, 4);
        assert_int_equal(
            users_find(both[i], text_bytes("shop"))->password_secret, 3);
        users_unref(both[i]);
    }
}

TEST(test_malformed_secrets_in_a_snapshot)
{
    static const char *const cases[] = {
        SECRETS,
        SETTINGS SECRETS SECRETS,
        SETTINGS SHOP SECRETS,
        SETTINGS "01 01 72 " SECRETS,         /* after a role */
        SETTINGS "06 00 00 00",               /* trusts none */
        SETTINGS "06 01 00 00 00",            /* the id 0 */
        SETTINGS "06 02 01 01 00 00",         /* an id twice */
        SETTINGS "06 05 0102030405 00 00",    /* trusts five */
        SETTINGS "06 01 09 05 0102030405 00", /* has dropped five */
        SETTINGS "06 01 01 00",
        SETTINGS "06 02 01",
        SETTINGS "07 01",
        SETTINGS SHOP "07",
        SETTINGS SHOP "07 00",
        SETTINGS SHOP "07 01 07 01",
    };

    for_each_row (i, cases) {
        assert_null(users_of_hex(cases[i]));
    }
}
