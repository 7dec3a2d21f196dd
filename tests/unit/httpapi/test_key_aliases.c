/* Goal: a key is found in whatever spelling clients send it. Stored keys stay
 * as they are, and a right for one spelling of a key is a right for the key.
 * Method: nodes in one process, connections in memory, and keys that were set
 * in another way before. */

#include "httpapi/key_aliases.h"

#include "proto/command.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

#define H "Host: x\r\n"
#define E "\r\n"

#define CURL    "/stra%c3%9fe"
#define PYTHON  "/stra%C3%9Fe"
#define LETTERS "/stra\xc3\237e"

static struct api_rig *r;
static struct fake_end end;

static void teardown(void **state)
{
    api_release(&end);
}

FIXTURE(NULL, teardown);

/* Set a key of exactly these bytes, as etcd's clients and earlier releases
 * do. */
static void put(const char *key, const char *value)
{
    assert_int_equal(sim_put_now(r->c, 1, key, value), 0);
    api_pass(0);
}

/* Send a request. Returns the status and the ETag, and after a status of 200
 * the value, such as 204 "2" or 200 "2"=v. */
static const char *ask(const char *method, const char *target,
                       const char *fields)
{
    static char got[200];
    char request[400];
    const struct raw_answer *a;
    const char *tag;

    (void)snprintf(
        request, sizeof(request), "%s %s HTTP/1.1\r\n" H "%s%s", method, target,
        fields, strcmp(method, "PUT") == 0 ? "Content-Length: 1\r\n" E "v" : E);
    a = api_ask(request);
    tag = raw_field(a, "ETag");
    (void)snprintf(
        got, sizeof(got), "%d%s%s%s%.*s", a->status, tag == NULL ? "" : " ",
        tag == NULL ? "" : tag, a->status == 200 ? "=" : "",
        a->status == 200 ? (int)a->body.len : 0, (const char *)a->body.data);
    return got;
}

#define PUT(target, fields, want)                                              \
    assert_string_equal(ask("PUT", target, fields), want)
#define GET(target, fields, want)                                              \
    assert_string_equal(ask("GET", target, fields), want)
#define DELETE(target, fields, want)                                           \
    assert_string_equal(ask("DELETE", target, fields), want)

static bool add_key(void *keys, const struct kv_pair *pair)
{
    struct buf *b = keys;

    buf_append_str(b, b->len > 0 ? " " : "");
    buf_append(b, pair->key.data, pair->key.len);
    return true;
}

static void expect_keys(const char *want)
{
    const struct kvstore *store = machine_store(r->c->nodes[1].node);
    struct bytes after = {NULL, 0};
    struct buf got = {0};

    (void)kvstore_list(store, (struct bytes){NULL, 0}, &after,
                       kvstore_revision(store), 100, add_key, &got);
    assert_string_equal(buf_cstr(&got), want);
    buf_release(&got);
}

static void expect_list(const char *target, const char *fields,
                        const char *want);

/* --- one key --- */

TEST(test_new_key_has_its_letters)
{
    static const char *const targets[] = {CURL, PYTHON, LETTERS,
                                          "/%73tra%c3%9fe"};

    for_each_row (i, targets) {
        r = API_RIG(.n = 1);
        PUT(targets[i], "", "204 \"2\"");
        expect_keys(LETTERS);
        for_each_row (k, targets) {
            GET(targets[k], "", "200 \"2\"=v");
            GET(targets[k], "X-Consistency: local\r\n", "200 \"2\"=v");
        }
    }
}

TEST(test_new_key_has_its_spaces)
{
    r = API_RIG(.n = 1);
    PUT("/my%20keys/%c3%bc%2F", "", "204 \"2\"");
    expect_keys("/my keys/\xc3\xbc%2F");
    put("/old%20keys/a", "v");
    PUT("/old%20keys/b%20c", "", "204 \"4\"");
    expect_keys("/my keys/\xc3\xbc%2F /old%20keys/a /old%20keys/b%20c");
}

TEST(test_new_key_while_a_member_is_away)
{
    r = API_RIG(.n = 3);
    sim_run(r->c, 5);
    sim_isolate(r->c, raftnode_is_leader(r->c->nodes[3].node) ? 2 : 3, true);
    PUT("/a%20%25", "", "204 \"2\"");
    expect_keys("/a %25");
}

TEST(test_new_key_beside_a_member_that_has_never_connected)
{
    r = API_RIG(.n = 3);
    assert_int_equal(sim_member_now(r->c, 1, REQUEST_ADD_MEMBER, 4), 0);
    PUT("/a%20%25", "", "204 \"2\"");
    PUT("/a%20b", "", "204 \"3\"");
    expect_keys("/a %25 /a b");
}

TEST(test_stored_key_stays_as_it_is)
{
    static const char *const targets[] = {CURL, PYTHON, LETTERS};

    for_each_row (i, targets) {
        for_each_row (k, targets) {
            r = API_RIG(.n = 1);
            put(targets[i], "old");
            GET(targets[k], "", "200 \"2\"=old");
            PUT(targets[k], "", "204 \"3\"");
            expect_keys(targets[i]);
            PUT(targets[k], "X-TTL: 1h\r\n", "204 \"4\"");
            GET(targets[k], "X-Revision: 2\r\n", "200 \"2\"=old");
            GET(targets[k], "X-Revision: 1\r\n", "404");
            DELETE(targets[k], "", "204");
            expect_keys("");
            DELETE(targets[k], "", "404");
        }
    }
}

/* Before there were aliases, clients may have set the key in several spellings.
 * Each client gets its own. */
TEST(test_exact_match_comes_first)
{
    r = API_RIG(.n = 1);
    put(CURL, "c");
    put(PYTHON, "p");
    put(LETTERS, "l");
    GET(CURL, "", "200 \"2\"=c");
    GET(PYTHON, "", "200 \"3\"=p");
    GET(LETTERS, "", "200 \"4\"=l");
    PUT(PYTHON, "", "204 \"5\"");
    DELETE(CURL, "", "204");
    expect_keys(PYTHON " " LETTERS);
    GET(CURL, "", "200 \"4\"=l");
    GET(CURL, "X-Revision: 3\r\n", "200 \"2\"=c");
}

/* New keys use the stored spelling of their folder, because etcd's clients may
 * list the folder, or roles grant it. */
TEST(test_folder_stays_one)
{
    r = API_RIG(.n = 1);
    put(CURL "/old", "v");
    put("/%c3%a4", "v"); /* not a folder */
    PUT(PYTHON "/new", "", "204 \"4\"");
    PUT(LETTERS "/sub/\xc3\xa4", "", "204 \"5\"");
    PUT("/%c3%a4/new", "", "204 \"6\"");
    expect_keys("/%c3%a4 " CURL "/new " CURL "/old " CURL
                "/sub/%c3%a4 /\xc3\xa4/new");
    put(LETTERS "/", "v");
    PUT(CURL "/newer", "", "204 \"8\"");
    GET(LETTERS "/newer", "", "200 \"8\"=v");
    DELETE(CURL "/old", "", "204");
    expect_list(CURL "/", "",
                CURL "/new " CURL "/sub/%c3%a4 " LETTERS "/ " LETTERS "/newer");
}

/* The folder exists in the form that a client sends, but no other client would
 * send the name of the new key so. */
TEST(test_new_key_has_a_common_spelling)
{
    r = API_RIG(.n = 1);
    put("/%61/old", "v");
    PUT("/%61/\xc3\xa4", "", "204 \"3\"");
    GET("/a/%C3%A4", "", "200 \"3\"=v");
    expect_keys("/%61/old /a/\xc3\xa4");
}

TEST(test_conditions)
{
    r = API_RIG(.n = 1);
    PUT(CURL, "If-Match: *\r\n", "412");
    PUT(CURL, "If-None-Match: *\r\n", "204 \"2\"");
    PUT(PYTHON, "If-None-Match: *\r\n", "412 \"2\"");
    PUT(PYTHON, "If-Match: \"1\"\r\n", "412 \"2\"");
    PUT(PYTHON, "If-Match: \"2\"\r\n", "204 \"3\"");
    GET(CURL, "If-None-Match: \"3\"\r\n", "304 \"3\"");
    DELETE(CURL, "If-Match: \"2\"\r\n", "412 \"3\"");
    PUT(CURL, "Prefer: respond-async\r\n", "202 \"4\"");
    PUT(PYTHON, "X-TTL: 0s\r\n", "204");
    PUT(PYTHON, "X-TTL: 0s\r\n", "204");
    expect_keys("");
}

/* /3 can be a key or a member. Its escaped forms are only the key. */
TEST(test_member_has_one_name)
{
    r = API_RIG(.n = 1);
    PUT("/3", "", "204 \"2\"");
    DELETE("/3", "", "409");
    DELETE("/%33", "", "204");
    DELETE("/%33", "", "404");
    assert_int_equal(r->kind, ROUTE_DELETE);
    assert_string_equal(ask("POST", "/%33", ""), "400");
}

/* --- concurrent writes --- */

TEST(test_created_twice_at_once)
{
    struct fake_end other = {0};

    r = API_RIG(.n = 1);
    api_dial(&end, SIZE_MAX);
    api_dial(&other, SIZE_MAX);
    r->is_held = true;
    api_send(&end, "PUT " CURL " HTTP/1.1\r\n" H "Content-Length: 1\r\n" E "1");
    api_send(&other,
             "PUT " PYTHON " HTTP/1.1\r\n" H "Content-Length: 1\r\n" E "2");
    r->is_held = false;
    api_pass(0);
    api_release(&other);
    expect_keys(LETTERS);
    GET(LETTERS, "", "200 \"3\"=2");
}

/* Another spelling is created after the node has chosen one, and before the
 * write is applied. */
TEST(test_another_one_comes_first)
{
    r = API_RIG(.n = 1);
    api_dial(&end, SIZE_MAX);
    r->is_held = true;
    (void)sim_put(r->c, 1, PYTHON, "old");
    api_send(&end, "PUT " CURL " HTTP/1.1\r\n" H "Content-Length: 1\r\n" E "v");
    r->is_held = false;
    api_pass(0);
    assert_contains(buf_cstr(&end.got), "HTTP/1.1 204 ");
    expect_keys(PYTHON);
    GET(CURL, "", "200 \"3\"=v");
}

TEST(test_pipelined_writes)
{
    struct raw_answer answers[5];

    r = API_RIG(.n = 1);
    api_dial(&end, SIZE_MAX);
    r->is_held = true;
#define PIPED(target, value)                                                   \
    "PUT " target " HTTP/1.1\r\n" H "Content-Length: 1\r\n" E value
    api_send(&end,
             PIPED(CURL, "1")
                 PIPED(PYTHON, "2") "DELETE " CURL
                                    " HTTP/1.1\r\n" H E PIPED(LETTERS, "3"));
    r->is_held = false;
    api_pass(0);
    assert_int_equal(raw_parse(buf_bytes(&end.got), answers, 5), 4);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(answers[i].status, 204);
    }
    GET(CURL, "", "200 \"5\"=3");
}

TEST(test_one_gets_the_lock)
{
    struct fake_end other = {0};
    struct raw_answer answers[2];

    r = API_RIG(.n = 1);
    api_dial(&end, SIZE_MAX);
    api_dial(&other, SIZE_MAX);
    r->is_held = true;
#define LOCK "HTTP/1.1\r\n" H "If-None-Match: *\r\nContent-Length: 1\r\n" E
    api_send(&end, "PUT " CURL " " LOCK "1");
    api_send(&other, "PUT " PYTHON " " LOCK "2");
    r->is_held = false;
    api_pass(0);
    assert_int_equal(raw_parse(buf_bytes(&end.got), answers, 2), 1);
    assert_int_equal(answers[0].status, 204);
    assert_int_equal(raw_parse(buf_bytes(&other.got), answers, 2), 1);
    assert_int_equal(answers[0].status, 412);
    api_release(&other);
    GET(LETTERS, "", "200 \"2\"=1");
}

TEST(test_follower_that_is_behind)
{
    r = API_RIG(.n = 3);
    if (raftnode_is_leader(r->c->nodes[1].node)) {
        sim_isolate(r->c, 1, true);
        sim_run(r->c, 60);
        sim_isolate(r->c, 1, false);
        sim_run(r->c, 60);
    }
    sim_isolate(r->c, 1, true);
    assert_int_equal(sim_put_now(r->c, 2, CURL, "old"), 0);
    api_dial(&end, SIZE_MAX);
    r->is_held = true;
    api_send(&end,
             "PUT " PYTHON " HTTP/1.1\r\n" H "Content-Length: 1\r\n" E "v");
    expect_keys("");
    sim_isolate(r->c, 1, false);
    r->is_held = false;
    api_pass(0);
    for (int i = 0; i < 100 && end.got.len == 0; i++) {
        sim_run(r->c, 1);
        api_pass(0);
    }
    assert_contains(buf_cstr(&end.got), "HTTP/1.1 204 ");
    expect_keys(CURL);
    GET(PYTHON, "", "200 \"3\"=v");
}

/* A client of etcd's API renames the key again and again, each time just before
 * the node can write it. */
static struct kv_request renaming;
static int n_renamed;

static void rename_key(void);

static void on_renamed(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
    n_renamed++;
    if (n_renamed < 60) {
        rename_key();
    }
}

static void rename_key(void)
{
    struct raftnode *node = r->c->nodes[1].node;
    struct bytes names[] = {text_bytes(CURL), text_bytes(PYTHON)};
    struct txn_op ops[] = {
        {.kind = TXN_OP_PUT, .put.key = names[n_renamed % 2]},
        {.kind = TXN_OP_DELETE, .delete.key = names[1 - n_renamed % 2]},
    };
    struct command c = {.kind = COMMAND_TXN, .txn = {.success = {ops, 2}}};

    kv_request_command(node, &renaming, &c, on_renamed);
    raftnode_submit(node, &renaming.base);
}

TEST(test_key_that_is_renamed_all_the_time)
{
    r = API_RIG(.n = 1);
    r->is_held = true;
    rename_key();
    api_dial(&end, SIZE_MAX);
    api_send(&end, "PUT " CURL " HTTP/1.1\r\n" H "Content-Length: 1\r\n" E "v");
    r->is_held = false;
    api_pass(0);
    assert_int_equal(n_renamed, 60);
    assert_contains(buf_cstr(&end.got), "HTTP/1.1 503 ");
    assert_contains(buf_cstr(&end.got), "try again");
    expect_keys(PYTHON);
}

/* Below level 3, no write could prove that it uses the right spelling. */
TEST(test_below_level_3)
{
    r = api_rig_begin(&(struct sim_options){.n = 1, .level = 2}, NULL);
    PUT(CURL, "", "204");
    GET(PYTHON, "", "404");
    PUT(PYTHON, "Prefer: respond-async\r\n", "202");
    GET(PYTHON, "", "200=v");
    GET(CURL, "", "200=v");
    GET(CURL, "X-Consistency: local\r\n", "200=v");
    GET(LETTERS, "", "404");
    GET(LETTERS, "X-Consistency: local\r\n", "404");
    DELETE(CURL, "", "501");
}

/* --- keys that begin with the target --- */

#define NDJSON "Accept: application/x-ndjson\r\n"

static void expect_list(const char *target, const char *fields,
                        const char *want)
{
    char request[400];
    const char *line;
    struct buf body = {0};
    struct buf got = {0};

    (void)snprintf(request, sizeof(request),
                   "GET %s HTTP/1.1\r\n" H NDJSON "%s" E, target, fields);
    const struct raw_answer *a = api_ask(request);
    assert_int_equal(a->status, 200);
    buf_append(&body, a->body.data, a->body.len);
    for (line = buf_cstr(&body); *line != '\0'; line = strchr(line, '\n') + 1) {
        const char *name = strchr(line, ':') + 2;

        buf_append_str(&got, got.len > 0 ? " " : "");
        buf_append(&got, name, strcspn(name, "\""));
    }
    assert_string_equal(buf_cstr(&got), want);
    buf_release(&got);
    buf_release(&body);
}

TEST(test_lists)
{
    static const char *const targets[] = {CURL "/", PYTHON "/", LETTERS "/"};

    r = API_RIG(.n = 1);
    put(CURL "/c", "v");
    put(PYTHON "/p", "v");
    put(LETTERS "/", "v");
    put(LETTERS "/a/1", "v");
    put(LETTERS "/a/2", "v");
    put("/stra", "v");
    put("/stra%d", "v");
    put("/strassen", "v");
    put("/stra\xff", "v");
    for_each_row (i, targets) {
        expect_list(targets[i], "",
                    PYTHON "/p " CURL "/c " LETTERS "/ " LETTERS "/a/1 " LETTERS
                           "/a/2");
        expect_list(targets[i], "X-Delimiter: /\r\n",
                    PYTHON "/p " CURL "/c " LETTERS "/ " LETTERS "/a/");
        expect_list(targets[i], "X-Limit: 2\r\n", PYTHON "/p " CURL "/c");
        expect_list(targets[i], "X-Limit: 2\r\nX-After: " PYTHON "/p\r\n",
                    CURL "/c " LETTERS "/");
        expect_list(targets[i], "X-Delimiter: /\r\nX-After: " LETTERS "/a/\r\n",
                    "");
        expect_list(targets[i], "X-Revision: 3\r\n", PYTHON "/p " CURL "/c");
    }
    /* X-Prefix names the exact bytes. */
    expect_list("/", "X-Prefix: {\"key\":\"" PYTHON "/\"}\r\n", PYTHON "/p");
}

TEST(test_watches)
{
    r = API_RIG(.n = 1);
    put(CURL "/c", "v");
    put("/strassen", "v");
    api_dial(&end, SIZE_MAX);
    api_send(&end, "GET " PYTHON "/ HTTP/1.1\r\n" H
                   "Accept: text/event-stream\r\n" E);
    put(LETTERS "/l", "v");
    put("/strassen", "w");
    put(CURL "/c", "w");
    const char *got = buf_cstr(&end.got);
    assert_null(strstr(got, "strassen"));
    const char *synced = strstr(got, "event: synced");
    assert_non_null(synced);
    assert_true(strstr(got, CURL "/c") < synced);
    assert_contains(synced, LETTERS "/l");
    assert_contains(synced, CURL "/c");
}

/* --- rights --- */

/* Prefixes of the keys that the client may read and write. */
static const char *readable;
static const char *writable;

static bool is_open(const struct access *a)
{
    return false;
}

static struct access_client identify(const struct access *a,
                                     struct bytes authorization,
                                     const char *peer,
                                     const struct certified *certified)
{
    return (struct access_client){.has_token = true};
}

static enum access_verdict check(const struct access *a,
                                 const struct access_client *c,
                                 enum access_right right, struct bytes key,
                                 struct bytes key_end)
{
    return text_starts_with(key, right == ACCESS_WRITE ? writable : readable)
               ? ACCESS_GRANTED
               : ACCESS_DENIED;
}

static void each_range(const struct access *a, const struct access_client *c,
                       access_range_cb *cb, void *arg)
{
    cb(arg, text_bytes(LETTERS "/open/"), text_bytes(LETTERS "/open0"));
}

static void each_grant(const struct access *a, const struct access_client *c,
                       enum access_right right, access_range_cb *cb, void *arg)
{
    struct bytes prefix =
        text_bytes(right == ACCESS_WRITE ? writable : readable);
    struct buf b = {0};

    cb(arg, prefix, key_end_of_prefix(&b, prefix));
    buf_release(&b);
}

static void grant(const char *readable_keys, const char *writable_keys)
{
    static const struct http_gate gate = {.is_open = is_open,
                                          .identify = identify,
                                          .check = check,
                                          .each_range = each_range,
                                          .each_grant = each_grant};

    readable = readable_keys;
    writable = writable_keys;
    r = api_rig_begin(&(struct sim_options){.n = 1, .level = 3},
                      &(struct httpapi_options){.max_value_size = 1000,
                                                .listener.gate = &gate});
}

TEST(test_right_is_for_all_spellings)
{
    static const char *const spellings[] = {CURL "/", PYTHON "/", LETTERS "/"};

    for_each_row (stored, spellings) {
        for (size_t i = 0; i < ARRAY_LEN(spellings); i++) {
            char key[30];

            grant(spellings[i], spellings[i]);
            (void)snprintf(key, sizeof(key), "%ska%%20b", spellings[stored]);
            put(key, "v");
            GET(PYTHON "/ka%20b", "", "200 \"2\"=v");
            GET(CURL "/ka%20b", "X-Consistency: local\r\n", "200 \"2\"=v");
            GET(LETTERS "/ka%20b", "X-Revision: 2\r\n", "200 \"2\"=v");
            expect_list(CURL "/", "", key);
            PUT(PYTHON "/ka%20b", "If-None-Match: *\r\n", "412 \"2\"");
            PUT(CURL "/ka%20b", "", "204 \"3\"");
            expect_keys(key);
            DELETE(PYTHON "/ka%20b", "", "204");
        }
    }
}

#define RECURSIVE "X-Recursive: true\r\n"

TEST(test_folder_is_deleted_in_all_spellings)
{
    grant(LETTERS "/", CURL "/");
    put(CURL "/a", "v");
    put(PYTHON "/b", "v");
    put(LETTERS "/c", "v");
    put(LETTERS "n/d", "v");
    DELETE(PYTHON "/", RECURSIVE "X-Revision: 3\r\n", "412");
    DELETE(PYTHON "/", RECURSIVE, "200={\"deleted\":3}\n");
    expect_keys(LETTERS "n/d");
}

TEST(test_folder_needs_both_rights_for_all_keys)
{
    static const char *const rights[][2] = {
        {"/a/", "/a/b/"}, {"/a/b/", "/a/"}, {"/a/", "/b/"}};

    for_each_row (i, rights) {
        grant(rights[i][0], rights[i][1]);
        put("/a/b/c", "v");
        DELETE("/a/", RECURSIVE, "403");
        DELETE("/a/", RECURSIVE "X-Dry-Run: true\r\n", "403");
        DELETE("/a/b/", RECURSIVE "X-Prefix: {\"key\":\"/a/\"}\r\n", "403");
        expect_keys("/a/b/c");
    }
}

/* The rights to read and to write can be for different spellings. */
TEST(test_rights_for_two_spellings)
{
    grant(CURL "/", PYTHON "/");
    PUT(LETTERS "/a", "If-None-Match: *\r\n", "204 \"2\"");
    GET(LETTERS "/a", "", "200 \"2\"=v");
}

TEST(test_what_may_not_be_used_is_refused)
{
    grant("/other/", "/other/");
    put(LETTERS "/a", "v");
    for (int i = 0; i < 2; i++) {
        const char *target = i == 0 ? CURL "/a" : CURL "/none";

        GET(target, "", "403");
        GET(target, NDJSON, "403");
        PUT(target, "", "403");
        DELETE(target, "", "403");
    }
    expect_list(PYTHON "/", "X-Delimiter: /\r\n", LETTERS "/open/");
    expect_list("/%73", "X-Delimiter: /\r\n", LETTERS "/");
}

/* No program escapes the letter s. A client that does so gets no other rights:
 * its path would otherwise be in the range of all keys that begin with /%. */
TEST(test_no_rights_by_unusual_escapes)
{
    grant("/%", "/%");
    put("/secret", "v");
    GET("/%73ecret", "", "403");
    DELETE("/%73ecret", "", "403");
    PUT("/%73ecret", "", "403");
    PUT("/%C3%A9", "", "403");
    grant("/secret", "/secret");
    GET("/%73ecret", "", "404");
    grant("/a%2fb/", "/a%2fb/"); /* written with lower-case digits */
    put("/a%2fb/c", "v");
    GET("/a%2fb/c", "", "200 \"2\"=v");
}

/* Neither a condition nor the status of a DELETE reveals whether a key exists.
 */
TEST(test_right_to_write_alone)
{
    static const char *const fields[] = {
        "If-Match: *\r\n", "If-Match: \"2\"\r\n", "If-None-Match: *\r\n",
        "If-None-Match: \"2\"\r\n"};

    grant("/other/", "/in/");
    put("/in/a", "v");
    for_each_row (i, fields) {
        PUT("/in/a", fields[i], "403");
        PUT("/in/none", fields[i], "403");
        DELETE("/in/a", fields[i], "403");
    }
    DELETE("/in/none", "", "204");
    DELETE("/in/a", "", "204");
    expect_keys("");
}
