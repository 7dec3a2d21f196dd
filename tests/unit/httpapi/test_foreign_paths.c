/* Goal: no client of another product gets an answer from which it concludes
 * that it has a lock, and keys with the same paths remain keys. Method: tables
 * of requests, and nodes in one process with connections in memory. */

#include "httpapi/foreign_paths.h"
#include "src/base/text.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

TEST(test_conditions)
{
    static const struct {
        const char *target;
        const char *body;
        bool is_condition;
    } cases[] = {
        {"/v2/keys/lock?prevExist=false", "value=me", true},
        {"/v2/keys/lock?ttl=5&prevExist=false", "", true},
        {"/v2/keys/lock?prevValue=me", "", true},
        {"/v2/keys/lock?prevIndex=7", "", true},
        {"/v2/keys/lock", "value=me&prevExist=false&ttl=30", true},
        {"/v2/keys/lock", "prevValue=me&value=", true},
        {"/v1/kv/lock?acquire=1-2", "me", true},
        {"/v1/kv/lock?dc=a&release=1-2", "me", true},
        {"/v1/kv/a/b?cas=0", "me", true},
        {"/v1/kv?cas", "", true},

        {"/v2/keys/lock", "value=me&ttl=5", false},
        {"/v2/keys/lock", "prevExist=false&more text", false},
        {"/v2/keys/lock", "prevExist", true},
        {"/v2/keys/lock?recursive=true", "", false},
        {"/v2/keys/lock?", "", false},
        {"/v2/keysprevExist?prevExist=false", "", false},
        {"/v1/kv/lock", "cas=0", false},
        {"/v1/kv/lock?flags=42", "", false},
        {"/v1/kv/cas=0", "", false},
        {"/v1/session/create?cas=0", "", false},
        {"/locks/a?prevExist=false", "", false},
        {"/v", "", false},
        {"", "", false},
    };

    for_each_row (i, cases) {
        assert_int_equal(foreign_api_has_condition(text_bytes(cases[i].target),
                                                   text_bytes(cases[i].body)),
                         cases[i].is_condition);
    }
}

TEST(test_paths)
{
    assert_true(foreign_api_has_path(text_bytes("/v2/keys")));
    assert_true(foreign_api_has_path(text_bytes("/v2/keys?recursive=true")));
    assert_true(foreign_api_has_path(text_bytes("/v1/session/create")));
    assert_true(foreign_api_has_path(text_bytes("/v1/kv/a")));
    assert_false(foreign_api_has_path(text_bytes("/v1/kva")));
    assert_false(foreign_api_has_path(text_bytes("/v3/keys")));
    assert_false(foreign_api_has_path(text_bytes("v2/keys")));
}

static int status_of(const char *request)
{
    return api_ask(request)->status;
}

#define PUT(target)     "PUT " target " HTTP/1.1\r\nHost: x\r\n"
#define BODY(len, text) "Content-Length: " #len "\r\n\r\n" text

TEST(test_locks)
{
    (void)API_RIG(.n = 1);
    assert_int_equal(
        status_of(PUT("/v2/keys/lock?prevExist=false") BODY(7, "value=1")),
        400);
    assert_int_equal(
        status_of(PUT("/v2/keys/lock") BODY(23, "prevExist=false&value=1")),
        400);
    assert_int_equal(status_of(PUT("/v1/kv/lock?acquire=7") BODY(1, "1")), 400);
    assert_int_equal(status_of("DELETE /v1/kv/lock?cas=7 HTTP/1.1\r\n"
                               "Host: x\r\n\r\n"),
                     400);
    assert_int_equal(status_of(PUT("/v2/keys/lock") BODY(1, "1")), 204);
    assert_int_equal(status_of(PUT("/v1/kv/lock?flags=1") BODY(1, "1")), 204);
    assert_int_equal(
        status_of(PUT("/v1/kv/new") "If-None-Match: *\r\n" BODY(1, "1")), 204);
    api_close();
}

TEST(test_in_the_place_of_etcd)
{
    (void)api_rig_begin(
        &(struct sim_options){.n = 1, .level = 3},
        &(struct httpapi_options){.max_value_size = 1000, .is_etcd = true});
    assert_int_equal(status_of(PUT("/v2/keys/lock") BODY(1, "1")), 404);
    assert_int_equal(status_of("GET /v2/keys/ HTTP/1.1\r\nHost: x\r\n\r\n"),
                     404);
    assert_int_equal(status_of("POST /v2/keys/queue HTTP/1.1\r\n"
                               "Host: x\r\nContent-Length: 0\r\n\r\n"),
                     404);
    assert_int_equal(status_of(PUT("/v1/session/create") BODY(2, "{}")), 404);
    assert_int_equal(status_of(PUT("/v2/other") BODY(1, "1")), 204);
    api_close();
}
