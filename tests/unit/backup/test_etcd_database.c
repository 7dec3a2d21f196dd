/* Goal: etcd's database contains everything that the store has, in the form
 * that etcd expects, and a store restored from it is equal. Method: a store
 * with a history, deletions and leases is saved. Its database is checked entry
 * by entry, and read back. tests/foreign/backups checks that etcd accepts the
 * file. */

#include "src/backup/etcd_database.h"

#include <inttypes.h>

#include "proto/command.h"
#include "src/backup/bolt_reader.h"
#include "src/backup/bolt_writer.h"
#include "src/base/buf.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/memory_file.h"
#include "tests/lib/test.h"

static struct bytes text(const char *s)
{
    return (struct bytes){(const uint8_t *)s, strlen(s)};
}

static void put(struct kvstore *s, const char *key, const char *value,
                int64_t lease)
{
    struct txn_op op = {
        .kind = TXN_OP_PUT,
        .put = {.key = text(key), .value = text(value), .lease = lease}};
    struct txn t = {.success = {&op, 1}};

    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

/* Delete the keys from `key` up to `end`, exclusive, in one revision. */
static void delete(struct kvstore *s, const char *key, const char *end)
{
    struct txn_op op = {.kind = TXN_OP_DELETE,
                        .delete = {.key = text(key), .range_end = text(end)}};
    struct txn t = {.success = {&op, 1}};

    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

static struct memory_file *save(const struct kvstore *s)
{
    struct memory_file *f = memory_file_new();
    struct kv_view *view = kvstore_freeze(s);
    uint64_t size;

    assert_int_equal(
        etcd_database_save(view, &(struct etcd_database){.index = 9, .term = 2},
                           memory_file_vfs(f), &size),
        0);
    assert_int_equal(size, memory_file_bytes(f).len);
    kv_view_free(view);
    return f;
}

static struct kvstore *load(struct memory_file *f, struct etcd_database *db)
{
    struct kvstore *s = kvstore_new(7);
    struct errmsg em = {{0}};

    if (etcd_database_load(memory_file_raft(f), memory_file_bytes(f).len, s, db,
                           &em) < 0) {
        fail_msg("%s", em.text);
    }
    return s;
}

/* --- entries --- */

/* Append a line "REVISION.CHANGE VALUE" for an entry, with a "t" after the
 * number of the change if it is a deletion. */
static int print_version(void *arg, struct bytes key, struct bytes value)
{
    buf_printf(arg, "%u.%u%s ", key.data[7], key.data[16],
               key.len == 18 ? "t" : "");
    for (size_t i = 0; i < value.len; i++) {
        buf_printf(arg,
                   value.data[i] > ' ' && value.data[i] < 127 ? "%c" : "<%u>",
                   value.data[i]);
    }
    buf_append_str(arg, "\n");
    return 0;
}

static void expect_entries(struct memory_file *f, const char *bucket,
                           const char *expected)
{
    struct bolt_reader r;
    struct errmsg em;
    struct buf b = {0};

    assert_int_equal(bolt_reader_open(&r, memory_file_raft(f),
                                      memory_file_bytes(f).len, &em),
                     0);
    assert_int_equal(bolt_reader_each(&r, bucket, print_version, &b), 0);
    assert_string_equal(buf_cstr(&b), expected);
    bolt_reader_release(&r);
    buf_release(&b);
}

TEST(test_entries)
{
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    assert_int_equal(kvstore_grant(s, 123, 60), 0);
    put(s, "a", "1", 0);
    put(s, "b", "2", 123);
    put(s, "a", "", 0);
    delete(s, "a", "c");
    put(s, "a", "4", 0);
    struct memory_file *f = save(s);
    expect_entries(f, "key",
                   "2.0 <10><1>a<16><2><24><2><32><1>*<1>1\n"
                   "3.0 <10><1>b<16><3><24><3><32><1>*<1>20{\n"
                   "4.0 <10><1>a<16><2><24><4><32><2>\n"
                   "5.0t <10><1>a\n"
                   "5.1t <10><1>b\n"
                   "6.0 <10><1>a<16><6><24><6><32><1>*<1>4\n");
    memory_file_free(f);

    /* Of the older versions, only those that were current at the compaction are
     * left. */
    assert_int_equal(kvstore_compact(s, 4), 0);
    f = save(s);
    expect_entries(f, "key",
                   "3.0 <10><1>b<16><3><24><3><32><1>*<1>20{\n"
                   "4.0 <10><1>a<16><2><24><4><32><2>\n"
                   "5.0t <10><1>a\n"
                   "5.1t <10><1>b\n"
                   "6.0 <10><1>a<16><6><24><6><32><1>*<1>4\n");
    memory_file_free(f);
    kvstore_free(s);
}

/* --- saved and loaded again --- */

static bool compare_pair(void *arg, const struct kv_pair *p)
{
    struct kv_pair other;

    assert_true(kvstore_get_pair(arg, p->key, &other));
    assert_int_equal(other.value.len, p->value.len);
    if (p->value.len > 0) {
        assert_memory_equal(other.value.data, p->value.data, p->value.len);
    }
    assert_memory_equal(&other.numbers, &p->numbers, sizeof(p->numbers));
    assert_int_equal(other.ttl, p->ttl);
    return true;
}

static void expect_same(const struct kvstore *a, struct kvstore *b)
{
    struct bytes after = {0};

    assert_int_equal(kvstore_len(a), kvstore_len(b));
    assert_int_equal(kvstore_n_leases(a), kvstore_n_leases(b));
    assert_int_equal(kvstore_revision(a), kvstore_revision(b));
    assert_int_equal(kvstore_data_bytes(a), kvstore_data_bytes(b));
    assert_false(kvstore_list(a, text(""), &after, kvstore_revision(a),
                              SIZE_MAX, compare_pair, b));
}

/* Keys are written, overwritten and deleted again and again, with positive and
 * negative lease ids. The store is compacted at different revisions. */
TEST(test_store_comes_back)
{
    for (unsigned compact = 0; compact <= 3000; compact += 750) {
        struct kvstore *s = kvstore_new(1);
        struct etcd_database db = {.index = 0};

        kvstore_begin_revisions(s);
        assert_int_equal(kvstore_grant(s, 5, 60), 0);
        assert_int_equal(kvstore_grant(s, INT64_MIN + 5, 90), 0);
        assert_int_equal(kvstore_grant(s, -1, 90), 0);
        for (unsigned i = 1; i <= 3000; i++) {
            char key[16];

            (void)snprintf(key, sizeof(key), "key %03u", i * 7919 % 500);
            if (i % 5 == 0) {
                delete(s, key, "key 250");
            } else {
                put(s, key, i % 3 == 0 ? "" : "value",
                    i % 11 == 0   ? 5
                    : i % 13 == 0 ? INT64_MIN + 5
                                  : 0);
            }
            if (i == compact) {
                assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
            }
        }
        struct memory_file *f = save(s);
        struct kvstore *back = load(f, &db);
        expect_same(s, back);
        assert_int_equal(db.index, 9);
        assert_int_equal(db.term, 2);
        assert_false(db.needs_auth);
        kvstore_free(back);
        memory_file_free(f);
        kvstore_free(s);
    }
}

TEST(test_empty_store)
{
    struct kvstore *s = kvstore_new(1);
    struct etcd_database db = {.index = 0};

    kvstore_begin_revisions(s);
    struct memory_file *f = save(s);
    struct kvstore *back = load(f, &db);
    expect_same(s, back);
    kvstore_free(back);
    memory_file_free(f);

    /* After a restore, the newest revision may have no change. */
    put(s, "a", "1", 0);
    kvstore_go_on_at(s, 1000000);
    f = save(s);
    back = load(f, &db);
    expect_same(s, back);
    kvstore_free(back);
    memory_file_free(f);
    kvstore_free(s);
}

/* --- users and roles --- */

static void change(struct kvstore *s, struct auth_change c)
{
    assert_int_equal(kvstore_change_users(s, &c), 0);
}

TEST(test_users_come_back)
{
    static const char long_name[] =
        "a-name-that-is-longer-than-the-keys-of-the-other-buckets";
    struct kvstore *s = kvstore_new(1);
    struct etcd_database db = {.index = 0};

    kvstore_begin_revisions(s);
    change(s, (struct auth_change){.kind = AUTH_ROLE_ADD,
                                   .name = text(long_name)});
    change(s, (struct auth_change){.kind = AUTH_ROLE_GRANT,
                                   .name = text(long_name),
                                   .key = text("a"),
                                   .range_end = text("b"),
                                   .right = PERMISSION_WRITE});
    change(s, (struct auth_change){.kind = AUTH_USER_ADD,
                                   .name = text("root"),
                                   .secret = text("$2b$10$hash")});
    change(s, (struct auth_change){.kind = AUTH_USER_GRANT,
                                   .name = text("root"),
                                   .role = text("root")});
    for (unsigned i = 0; i < 300; i++) { /* more than a page */
        char name[80];

        (void)snprintf(name, sizeof(name), "%s-%03u", long_name, i);
        change(s, (struct auth_change){.kind = AUTH_USER_ADD,
                                       .name = text(name),
                                       .no_password = true});
        change(s, (struct auth_change){.kind = AUTH_USER_GRANT,
                                       .name = text(name),
                                       .role = text(long_name)});
    }
    change(s, (struct auth_change){.kind = AUTH_ENABLE, .secret = text("key")});

    struct memory_file *f = save(s);
    struct kvstore *back = load(f, &db);
    assert_true(db.needs_auth);
    assert_false(kvstore_has_users_on(back));
    assert_int_equal(kvstore_users(back)->users.n, 301);
    const struct user *user = users_find(kvstore_users(back), text("root"));
    assert_memory_equal(user->password.data, "$2b$10$hash", 11);
    assert_true(user_is_root(user));
    user = users_find(kvstore_users(back),
                      text("a-name-that-is-longer-than-the-keys-of-the-other-"
                           "buckets-299"));
    assert_true(user->no_password);
    assert_true(kvstore_permits(back, user->id, PERMISSION_WRITE, text("aa"),
                                (struct bytes){0}));
    assert_false(kvstore_permits(back, user->id, PERMISSION_READ, text("aa"),
                                 (struct bytes){0}));
    kvstore_free(back);

    db = (struct etcd_database){.skips_users = true};
    back = load(f, &db);
    assert_null(kvstore_users(back));
    assert_int_equal(db.n_users, 301);
    kvstore_free(back);
    memory_file_free(f);
    kvstore_free(s);
}

static void add_user(struct kvstore *s, const char *name, uint64_t secret)
{
    change(s, (struct auth_change){.kind = AUTH_USER_ADD,
                                   .name = text(name),
                                   .secret = text("$2b$10$hash"),
                                   .password_secret = secret});
}

static void trust_only(struct kvstore *s, uint64_t secret)
{
    change(s, (struct auth_change){
                  .kind = AUTH_SECRETS, .secrets = &secret, .n_secrets = 1});
}

static bool can_log_in(const struct kvstore *s, const char *name)
{
    const struct users *u = kvstore_users(s);

    return user_has_working_password(u, users_find(u, text(name)));
}

TEST(test_passwords_end_with_their_secret)
{
    enum {
        STOLEN = 1,
        PRESENT = 2,
        OTHER = 3
    };
    struct kvstore *s = kvstore_new(1);
    struct etcd_database db = {};

    kvstore_begin_revisions(s);
    add_user(s, "thief", STOLEN);
    trust_only(s, STOLEN);
    trust_only(s, PRESENT);
    add_user(s, "anna", PRESENT);
    add_user(s, "ben", 0);

    struct memory_file *f = save(s);
    struct kvstore *back = load(f, &db);

    /* etcd knows no secrets, so the hash itself must be gone. */
    assert_int_equal(
        users_find(kvstore_users(back), text("thief"))->password.len, 0);
    assert_true(can_log_in(back, "anna"));
    assert_true(can_log_in(back, "ben"));

    /* A node with another secret checks this before it accepts a password. */
    assert_true(secret_set_equal(&kvstore_users(back)->secrets.trusted,
                                 &kvstore_users(s)->secrets.trusted));
    trust_only(back, OTHER);
    assert_false(can_log_in(back, "anna"));
    assert_false(can_log_in(back, "ben"));
    kvstore_free(back);
    memory_file_free(f);
    kvstore_free(s);
}

/* --- databases of other programs --- */

/* The database has a permission for an empty range, a key whose lease is
 * missing, and an entry without a key, which `etcdutl snapshot restore
 * --bump-revision` writes. */
TEST(test_what_etcd_may_have)
{
    static const uint8_t pair[] = {10, 1, 'a', 16, 2, 24, 2, 32, 1, 48, 77};
    uint8_t revision[17] = {0, 0, 0, 0, 0, 0, 0, 2, '_'};
    struct memory_file *f = memory_file_new();
    struct bolt_writer w;
    struct etcd_database db = {.index = 0};
    struct kv_pair p;
    uint64_t size;

    bolt_writer_init(&w, memory_file_vfs(f));
    assert_int_equal(bolt_writer_put(&w, text("authEnabled"), text("\1")), 0);
    assert_int_equal(bolt_writer_end_bucket(&w, "auth"), 0);
    assert_int_equal(
        bolt_writer_put(&w, text("r"), text("\n\1r\x12\6\x12\1b\x1a\1a")), 0);
    assert_int_equal(bolt_writer_end_bucket(&w, "authRoles"), 0);
    assert_int_equal(
        bolt_writer_put(&w, text("root"), text("\n\4root\x1a\4root")), 0);
    assert_int_equal(bolt_writer_put(&w, text("u"), text("\n\1u")), 0);
    assert_int_equal(bolt_writer_end_bucket(&w, "authUsers"), 0);
    assert_int_equal(bolt_writer_put(&w, (struct bytes){revision, 17},
                                     (struct bytes){pair, sizeof(pair)}),
                     0);
    revision[7] = 99;
    assert_int_equal(
        bolt_writer_put(&w, (struct bytes){revision, 17}, text("")), 0);
    assert_int_equal(bolt_writer_end_bucket(&w, "key"), 0);
    assert_int_equal(bolt_writer_finish(&w, &size), 0);
    bolt_writer_release(&w);

    struct kvstore *s = load(f, &db);
    assert_true(db.needs_auth);
    assert_int_equal(db.n_users, 2);
    assert_int_equal(db.n_roles, 1);
    assert_int_equal(kvstore_revision(s), 99);
    assert_true(kvstore_get_pair(s, text("a"), &p));
    assert_int_equal(p.numbers.lease, 0);
    assert_int_equal(kvstore_len(s), 1);
    kvstore_free(s);
    memory_file_free(f);
}
