/* Goal: a client that may not read all keys finds its own keys, and learns
 * nothing about others. Method: a node in one process, connections in memory,
 * and a gate whose rights the test sets. */

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

#define LIST(path)                                                             \
    "GET " path " HTTP/1.1\r\nHost: x\r\nAccept: application/x-ndjson\r\n"
#define FOLDERS "X-Delimiter: /\r\n"
#define E       "\r\n"

/* Permitted ranges of keys. Without an `end`, it is a single key. */
static const struct {
    const char *from;
    const char *end;
} rights[] = {
    {"/web/", "/web0"},
    {"/jobs/b/", "/jobs/b0"},
    {"/jobs/a/", "/jobs/a0"},
    {"/x", "/y"},
    {"/one", NULL},
    {"/deep/one", NULL},
    {"/m", "/o"}, /* no folder has exactly these keys */
    {"/config/a/5", "/config/n"},
    {"/\xc3\xbc/a", "/\xc3\xbc/n"},
};

static bool has_rights;
static bool has_low_range; /* also from /! to /a */
static struct api_rig *r;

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
                                 struct bytes end)
{
    return has_rights && text_starts_with(key, "/web/") ? ACCESS_GRANTED
                                                        : ACCESS_DENIED;
}

static void each_range(const struct access *a, const struct access_client *c,
                       access_range_cb *cb, void *arg)
{
    for (size_t i = 0; has_rights && i < ARRAY_LEN(rights); i++) {
        struct bytes from = text_bytes(rights[i].from);

        cb(arg, from,
           rights[i].end == NULL ? (struct bytes){from.data, from.len + 1}
                                 : text_bytes(rights[i].end));
    }
    if (has_low_range) {
        cb(arg, text_bytes("/!"), text_bytes("/a"));
    }
}

static void setup(void **state)
{
    static const struct http_gate gate = {.is_open = is_open,
                                          .identify = identify,
                                          .check = check,
                                          .each_range = each_range};

    r = api_rig_begin(&(struct sim_options){.n = 1, .level = 3},
                      &(struct httpapi_options){.max_value_size = 1000,
                                                .listener.gate = &gate});
    has_rights = true;
    has_low_range = false;
}

FIXTURE(setup, NULL);

static void expect(const char *request, const char *body)
{
    const struct raw_answer *a = api_ask(request);

    assert_int_equal(a->status, 200);
    if (a->body.len != strlen(body) ||
        memcmp(a->body.data, body, a->body.len) != 0) {
        fail_msg("%s\n%.*s", request, (int)a->body.len,
                 (const char *)a->body.data);
    }
}

static void put(const char *key)
{
    assert_int_equal(sim_put_now(r->c, 1, key, "v"), 0);
    api_pass(0);
}

#define FOLDER(name) "{\"folder\":\"" name "\"}\n"
#define KEY(name)    "{\"key\":\"" name "\"}\n"

TEST(test_folders_that_lead_to_keys)
{
    expect(LIST("/") FOLDERS E,
           FOLDER("/config/") FOLDER("/deep/") FOLDER("/jobs/") KEY("/one")
               FOLDER("/web/") FOLDER("/x") FOLDER("/\xc3\xbc/"));
    expect(LIST("/jobs/") FOLDERS E, FOLDER("/jobs/a/") FOLDER("/jobs/b/"));
    expect(LIST("/deep/") FOLDERS E, KEY("/deep/one"));
    expect(LIST("/one") FOLDERS E, KEY("/one"));
    expect(LIST("/w") FOLDERS E, FOLDER("/web/"));
    expect(LIST("/web/") FOLDERS E, ""); /* an ordinary list */
}

TEST(test_web_ui)
{
    expect(LIST("/") FOLDERS "X-Limit: 2\r\n" E,
           FOLDER("/config/") FOLDER("/deep/"));
    expect(LIST("/") FOLDERS "X-After: /jobs/\r\n" E,
           KEY("/one") FOLDER("/web/") FOLDER("/x") FOLDER("/\xc3\xbc/"));
    expect(LIST("/") FOLDERS "X-After: /x\r\n" E, FOLDER("/\xc3\xbc/"));
}

/* A range that is not a folder has the names of the stored keys. */
TEST(test_range_of_keys)
{
    static const char *const keys[] = {
        "/config/a/1", "/config/b/1", "/config/b/2", "/config/c", "/config/m",
        "/config/n",   "/config/z/1", "/m/1",        "/n",        "/o"};

    expect(LIST("/config/") FOLDERS E, "");
    for_each_row (i, keys) {
        put(keys[i]);
    }
    expect(LIST("/config/") FOLDERS E,
           FOLDER("/config/b/") KEY("/config/c") KEY("/config/m"));
    expect(LIST("/config/") FOLDERS "X-Limit: 1\r\n" E, FOLDER("/config/b/"));
    expect(LIST("/config/") FOLDERS "X-After: /config/b/1\r\n" E,
           KEY("/config/c") KEY("/config/m"));
    expect(LIST("/config/") FOLDERS "X-Revision: 3\r\n" E,
           FOLDER("/config/b/"));
    put("/config/a/5");
    expect(LIST("/config/a/") FOLDERS E, KEY("/config/a/5"));
    expect(LIST("/") FOLDERS "X-After: /jobs/\r\nX-Limit: 3\r\n" E,
           FOLDER("/m/") KEY("/n") KEY("/one"));
}

TEST(test_range_in_another_spelling)
{
    put("/%C3%BC/b");
    put("/%C3%BC/z");
    put("/\xc3\xbc/c");
    expect(LIST("/%c3%bc/") FOLDERS E, KEY("/%C3%BC/b") KEY("/\xc3\xbc/c"));
}

TEST(test_no_names_by_unusual_escapes)
{
    put("/zoo/secret");
    put("/%7A/1");
    has_low_range = true;
    assert_int_equal(api_ask(LIST("/%7Aoo/") FOLDERS E)->status, 403);
    expect(LIST("/%") FOLDERS E, FOLDER("/%7A/"));
}

/* The list is sent in several steps, each of which reads some keys. */
TEST(test_range_of_many_keys)
{
    struct fake_end end = {0};
    const char *line;
    char key[30];

    for (int i = 0; i < 1000; i++) {
        (void)snprintf(key, sizeof(key), "/config/b%03d", i);
        put(key);
    }
    api_dial(&end, SIZE_MAX);
    api_send(&end, LIST("/config/") FOLDERS E);
    line = buf_cstr(&end.got);
    for (int i = 0; i < 1000; i++) {
        (void)snprintf(key, sizeof(key), "\"/config/b%03d\"", i);
        line = strstr(line, "/config/b");
        assert_non_null(line);
        assert_int_equal(strncmp(line - 1, key, strlen(key)), 0);
        line++;
    }
    assert_null(strstr(line, "/config/b"));
    assert_contains(line, "\r\n0\r\n\r\n");
    api_release(&end);
}

/* The client loses its rights after the request was accepted. */
TEST(test_rights_change_meanwhile)
{
    struct fake_end end = {0};

    api_dial(&end, SIZE_MAX);
    r->is_held = true;
    api_send(&end, LIST("/") FOLDERS E);
    has_rights = false;
    r->is_held = false;
    api_pass(0);
    assert_contains(buf_cstr(&end.got), "HTTP/1.1 503 ");
    api_release(&end);
}

/* The client loses its rights while it reads a long list. It gets no more keys,
 * and can detect that the list is incomplete. */
TEST(test_right_ends_during_a_list)
{
    static char value[50001];
    struct fake_end end = {0};
    char key[30];

    memset(value, 'v', sizeof(value) - 1);
    for (int i = 0; i < 50; i++) {
        (void)snprintf(key, sizeof(key), "/web/%02d", i);
        assert_int_equal(sim_put_now(r->c, 1, key, value), 0);
    }
    api_dial(&end, 1000);
    api_send(&end, LIST("/web/") E);
    has_rights = false;
    api_read(&end, SIZE_MAX);
    assert_contains(buf_cstr(&end.got), "/web/00");
    assert_null(strstr(buf_cstr(&end.got), "/web/49"));
    assert_null(strstr(buf_cstr(&end.got), "\r\n0\r\n\r\n"));
    assert_null(end.handle);
    api_release(&end);
}

TEST(test_refused)
{
    static const char *const requests[] = {
        LIST("/") E,
        LIST("/other/") FOLDERS E,
        "GET / HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n" E,
        "GET /one HTTP/1.1\r\nHost: x\r\n" E,
    };

    for_each_row (i, requests) {
        assert_int_equal(api_ask(requests[i])->status, 403);
    }
    has_rights = false;
    assert_int_equal(api_ask(LIST("/") FOLDERS E)->status, 403);
}
