/* Goal: when the cluster drops a secret, all that depends on it ends at every
 * member: passwords, tokens, and the streams that they have opened. Method:
 * clusters in one process (tests/lib/etcd_rig.h). The test logs the record of
 * secrets itself, and makes up the certificates of its clients. */

#include "src/base/alloc.h"
#include "src/kv/users.h"
#include "src/machine/machine.h"
#include "src/machine/token_key.h"
#include "src/modules/auth/access.h"
#include "tests/unit/etcdapi/logins.h"

#define CHANGED "etcdserver: users or roles have changed"
#define ANN     "Basic YW5uOndvcmQ=" /* ann:word */

enum {
    OLD = 1,
    NEW = 2,
};

static struct certified *old_root;
static struct certified *new_root;

static void setup(void **state)
{
    old_root = certified_new(CERTIFIED_ROOT, text_bytes("root"));
    new_root = certified_new(CERTIFIED_ROOT, text_bytes("root"));
    old_root->secret = OLD;
    new_root->secret = NEW;
}

static void teardown(void **state)
{
    xfree(old_root);
    xfree(new_root);
}

FIXTURE(setup, teardown);

static void on_recorded(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
}

/* Record these secrets. `second` may be 0. */
static void trust(struct etcd_rig *rig, uint64_t first, uint64_t second)
{
    static struct kv_request req;
    uint64_t ids[] = {first, second};
    struct command c = {
        .kind = COMMAND_AUTH,
        .auth = {.kind = AUTH_SECRETS, .secrets = ids, .n_secrets = 2}};
    struct raftnode *leader = rig->c->nodes[sim_elect(rig->c)].node;

    kv_request_command(leader, &req, &c, on_recorded);
    raftnode_submit(leader, &req.base);
    rig_run(rig, 3);
}

/* Start a cluster in the middle of a replacement. The passwords of root and ann
 * belong to the old secret. */
static struct etcd_rig *begin_replacement(void)
{
    struct etcd_rig *rig = begin();

    trust(rig, OLD, 0);
    trust(rig, OLD, NEW);
    return rig;
}

static void draw_token_key(struct etcd_rig *rig)
{
    etcdapi_tick(rig->api[sim_elect(rig->c)]);
    rig_run(rig, 3);
}

static void use_certificate(struct etcd_rig *rig, const struct certified *c)
{
    rig->token = NULL;
    rig->certified = c;
}

/* Add a user with the password "word", and with ann's rights. */
static void add_colleague(struct etcd_rig *rig, const char *name)
{
    add_user(rig, name, "word");
    grant(rig, name, "app");
}

static struct rig_call *watch(struct etcd_rig *rig, uint64_t at)
{
    Etcd__WatchCreateRequest create = ETCD__WATCH_CREATE_REQUEST__INIT;
    Etcd__WatchRequest m = ETCD__WATCH_REQUEST__INIT;

    m.request_union_case = ETCD__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    m.create_request = &create;
    create.key = rig_bytes("/app/a");
    struct rig_call *stream = rig_call(rig, at, "Watch", "Watch", &m.base);
    const Etcd__WatchResponse *r = rig_next(stream);

    assert_non_null(r);
    assert_true(r->created && !r->canceled);
    return stream;
}

/* Check that the current token or password reads and writes nowhere. */
static void expect_refusal(struct etcd_rig *rig)
{
    for (uint64_t at = 1; at <= 3; at++) {
        rig_expect_error(get(rig, at, "/app/a", ""), RPC_UNAUTHENTICATED,
                         BAD_TOKEN);
        rig_expect_error(put(rig, at, "/app/a", 0), RPC_UNAUTHENTICATED,
                         BAD_TOKEN);
    }
}

static void expect_service(struct etcd_rig *rig)
{
    for (uint64_t at = 1; at <= 3; at++) {
        (void)rig_answer(put(rig, at, "/app/a", 0));
    }
}

/* A stolen disk has the key that signs tokens. So even the tokens of a password
 * that lives on must end. */
TEST(test_all_tokens_end)
{
    struct etcd_rig *rig = begin_replacement();

    use_certificate(rig, new_root);
    add_colleague(rig, "bob");
    use_certificate(rig, NULL);
    log_in(rig, 1, "bob", "word");
    const char *before = rig->token;

    expect_service(rig);
    trust(rig, NEW, 0);
    for (uint64_t at = 1; at <= 3; at++) {
        assert_int_equal(machine_token_key(rig->c->nodes[at].node).len, 0);
    }
    draw_token_key(rig);
    expect_refusal(rig);
    log_in(rig, 2, "bob", "word");
    const char *after = rig->token;

    for (uint64_t at = 1; at <= 3; at++) {
        rig_restart(rig, at);
        rig_run(rig, 30);
    }
    rig->token = before;
    expect_refusal(rig);
    rig->token = after;
    expect_service(rig);
}

TEST(test_new_secret_ends_nothing)
{
    struct etcd_rig *rig = begin();

    log_in(rig, 1, "ann", "word");
    struct rig_call *stream = watch(rig, 2);

    trust(rig, OLD, 0);
    trust(rig, OLD, NEW);
    expect_service(rig);
    assert_false(stream->is_over);
}

/* The members have cached the password, first as right and then as wrong. */
TEST(test_password_ends_and_returns_with_its_secret)
{
    struct etcd_rig *rig = begin_replacement();

    log_in(rig, 1, "ann", "word");
    const char *token = rig->token;

    rig->token = ANN;
    expect_service(rig);
    trust(rig, NEW, 0);
    expect_refusal(rig);
    draw_token_key(rig);
    expect_refusal(rig);
    rig->token = NULL;
    rig_expect_error(authenticate(rig, 1, "ann", "word"), RPC_INVALID_ARGUMENT,
                     FAILED);

    trust(rig, NEW, OLD);
    rig->token = ANN;
    expect_service(rig);
    log_in(rig, 1, "ann", "word");
    rig->token = token;
    expect_refusal(rig);
}

/* Without a key for tokens, no change of that key ends the cached passwords. */
TEST(test_password_ends_while_there_is_no_token_key)
{
    struct etcd_rig *rig = begin_replacement();

    trust(rig, OLD, 0);
    rig->token = ANN;
    expect_service(rig);
    trust(rig, NEW, 0);
    expect_refusal(rig);
}

/* The secret was replaced before the cluster had users, so none is dropped. */
TEST(test_first_record_ends_the_tokens_of_another_secret)
{
    struct etcd_rig *rig = begin();

    use_certificate(rig, old_root);
    add_colleague(rig, "bob");
    use_certificate(rig, NULL);
    log_in(rig, 1, "bob", "word");
    expect_service(rig);
    trust(rig, NEW, 0);
    expect_refusal(rig);
}

TEST(test_open_watches_end)
{
    struct etcd_rig *rig = begin_replacement();

    rig->token = ANN;
    expect_service(rig);
    rig_run(rig, 2);
    struct rig_call *by_password = watch(rig, 3);

    log_in(rig, 1, "ann", "word");
    struct rig_call *by_token = watch(rig, 2);

    use_certificate(rig, new_root);
    struct rig_call *by_certificate = watch(rig, 3);

    trust(rig, NEW, 0);
    (void)rig_answer(put(rig, 1, "/app/a", 0));
    rig_run(rig, 2);
    rig_expect_error(by_token, RPC_UNAVAILABLE, CHANGED);
    rig_expect_error(by_password, RPC_UNAVAILABLE, CHANGED);
    assert_null(rig_next(by_token));
    assert_null(rig_next(by_password));
    assert_non_null(rig_next(by_certificate));
    assert_false(by_certificate->is_over);
}

/* A thief must not keep a way in by setting a password. */
TEST(test_password_belongs_to_the_secret_of_its_setter)
{
    struct etcd_rig *rig = begin_replacement();

    use_certificate(rig, old_root);
    add_colleague(rig, "by old secret");
    use_certificate(rig, new_root);
    add_colleague(rig, "by new secret");
    grant(rig, "by new secret", "root");
    log_in(rig, 1, "root", "secret"); /* counts in place of the certificate */
    add_colleague(rig, "by old password");
    log_in(rig, 1, "by new secret", "word");
    add_colleague(rig, "by new password");

    use_certificate(rig, NULL);
    trust(rig, NEW, 0);
    rig_expect_error(authenticate(rig, 1, "by old secret", "word"),
                     RPC_INVALID_ARGUMENT, FAILED);
    rig_expect_error(authenticate(rig, 1, "by old password", "word"),
                     RPC_INVALID_ARGUMENT, FAILED);
    log_in(rig, 1, "by new secret", "word");
    log_in(rig, 1, "by new password", "word");
}

/* After a restore with another secret, the record has yet to follow. */
TEST(test_held_passwords_wait)
{
    struct etcd_rig *rig = begin_replacement();

    log_in(rig, 1, "ann", "word");
    access_hold_passwords(rig->access[1], true);
    struct rig_call *call = get(rig, 1, "/app/a", "");

    rig_run(rig, 10);
    assert_true(call->is_over);
    assert_int_equal(call->status, RPC_UNAVAILABLE);
    use_certificate(rig, new_root);
    (void)rig_answer(get(rig, 1, "/app/a", ""));
}

/* --- login files --- */

static struct rig_call *add_file(struct etcd_rig *rig, struct certified *file,
                                 uint64_t end_s)
{
    Etcd__AuthLoginAddRequest m = ETCD__AUTH_LOGIN_ADD_REQUEST__INIT;

    m.name = file->name;
    m.admin = true;
    m.fingerprint =
        (ProtobufCBinaryData){sizeof(file->fingerprint), file->fingerprint};
    m.issuer = str("raftexample 00000000");
    m.end = end_s;
    return rig_call(rig, 1, "Auth", "LoginAdd", &m.base);
}

static struct rig_call *remove_file(struct etcd_rig *rig,
                                    struct certified *file)
{
    Etcd__AuthLoginRemoveRequest m = ETCD__AUTH_LOGIN_REMOVE_REQUEST__INIT;

    m.name = file->name;
    m.file = (ProtobufCBinaryData){USER_FILE_ID_BYTES, file->fingerprint};
    return rig_call(rig, 1, "Auth", "LoginRemove", &m.base);
}

TEST(test_removed_file_ends_its_watch)
{
    struct etcd_rig *rig = begin();
    struct certified *files[2];
    struct rig_call *streams[2];

    for_each_row (i, files) {
        files[i] = certified_new(CERTIFIED_USER, text_bytes("shop"));
        files[i]->fingerprint[0] = (uint8_t)(i + 1);
        use_certificate(rig, old_root);
        (void)rig_answer(add_file(rig, files[i], SECRET_END_S));
        use_certificate(rig, files[i]);
        streams[i] = watch(rig, 1);
    }
    use_certificate(rig, NULL);
    log_in(rig, 1, "ann", "word");
    rig_expect_error(remove_file(rig, files[0]), RPC_PERMISSION_DENIED, DENIED);
    use_certificate(rig, files[1]);
    (void)rig_answer(remove_file(rig, files[0]));
    rig_expect_error(streams[0], RPC_UNAVAILABLE, CHANGED);
    assert_false(streams[1]->is_over);

    /* Only the secret can bring a file back. */
    rig_expect_error(add_file(rig, files[0], SECRET_END_S),
                     RPC_PERMISSION_DENIED, DENIED);
    rig_forget_calls();
    xfree(files[0]);
    xfree(files[1]);
}

/* The rig's own clock, which stands at about 1000, must not count. */
TEST(test_file_expires_by_the_time_of_the_cluster)
{
    struct etcd_rig *rig = begin();
    struct certified *file = certified_new(CERTIFIED_USER, text_bytes("shop"));

    use_certificate(rig, old_root);
    (void)rig_answer(add_file(rig, file, 5000));
    use_certificate(rig, file);
    rig->c->nodes[1].wall_s = 5000;
    struct rig_call *stream = watch(rig, 1);

    rig->c->nodes[1].wall_s = 5001;
    access_note_expiry(rig->access[1]);
    rig_expect_error(stream, RPC_UNAVAILABLE, CHANGED);
    rig_expect_error(get(rig, 1, "/app/a", ""), RPC_UNAUTHENTICATED,
                     "etcdserver: " ACCESS_ENDED_TEXT);
    rig_forget_calls();
    xfree(file);
}

/* A member of 0.9 would not know these entries. */
TEST(test_files_wait_for_release_10)
{
    struct etcd_rig *rig = begin();
    struct certified *file = certified_new(CERTIFIED_USER, text_bytes("shop"));

    rig->c->nodes[3].release = 9;
    use_certificate(rig, old_root);
    struct rig_call *calls[] = {add_file(rig, file, SECRET_END_S),
                                remove_file(rig, file)};

    rig_run(rig, 5);
    for_each_row (i, calls) {
        assert_int_equal(calls[i]->status, RPC_FAILED_PRECONDITION);
        assert_contains(calls[i]->text, "needs release 0.10 on all members");
    }
    add_colleague(rig, "bob");
    assert_int_equal(
        users_find(kvstore_users(machine_store(rig->c->nodes[1].node)),
                   text_bytes("bob"))
            ->password_secret,
        0);
    xfree(file);
}
