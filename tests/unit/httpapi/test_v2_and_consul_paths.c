/* Goal: no client of another product gets an answer from which it concludes
 * that it has a lock, and keys with the same paths remain keys. Method: tables
 * of requests, and nodes in one process with connections in memory. */

#include "httpapi/v2_and_consul_paths.h"
#include "src/base/text.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

TEST(test_options)
{
    static const struct {
        const char *target;
        const char *body;
        const char *option; /* "" if there is none */
    } cases[] = {
        {"/v2/keys/lock?prevExist=false", "value=me", "prevExist"},
        {"/v2/keys/lock?ttl=5&prevExist=false", "", "ttl"},
        {"/v2/keys/lock?prevValue=me", "", "prevValue"},
        {"/v2/keys/lock?prevIndex=7", "", "prevIndex"},
        {"/v2/keys/lock?recursive=true", "", "recursive"},
        {"/v2/keys/lock", "value=me&prevExist=false&ttl=30", "prevExist"},
        {"/v2/keys/lock", "prevValue=me&value=", "prevValue"},
        {"/v2/keys/lock", "value=me&ttl=5", "ttl"},
        {"/v2/keys/lock", "prevExist", "prevExist"},
        {"/v1/kv/lock?acquire=1-2", "me", "acquire"},
        {"/v1/kv/lock?a=b&release=1-2", "me", "release"},
        {"/v1/kv/lock?flags=42", "", "flags"},
        {"/v1/kv?cas", "", "cas"},
        {"/locks/a?prevExist=false", "", "prevExist"},
        {"/a?b=1&&ttl=10&c", "", "ttl"},
        {"/a/?recurse", "", "recurse"},

        {"/v2/keys/lock", "value=me", ""},
        {"/v2/keys/lock", "prevExist=false&more text", ""},
        {"/v2/keys/lock?", "", ""},
        {"/v1/kv/lock", "cas=0", ""},
        {"/v1/kv/cas=0", "", ""},
        {"/a", "ttl=10", ""},
        {"/a&ttl=10", "", ""},
        {"/a?b=ttl&ttls=1&my_cas=0", "", ""},
        {"/v", "", ""},
        {"", "", ""},
    };

    for_each_row (i, cases) {
        const struct foreign_option *o = foreign_api_find_option(
            text_bytes(cases[i].target), text_bytes(cases[i].body));

        assert_string_equal(o == NULL ? "" : o->name, cases[i].option);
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
    assert_int_equal(status_of(PUT("/a?ttl=10") BODY(1, "1")), 400);
    assert_int_equal(status_of(PUT("/v2/keys/lock") BODY(1, "1")), 204);
    assert_int_equal(status_of(PUT("/v1/kv/lock?b=1") BODY(1, "1")), 204);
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
