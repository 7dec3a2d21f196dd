/* Goal: a request that a browser sends for a page of another site never reaches
 * the owner of a listener, and only permitted pages can read answers. Method:
 * requests to a listener with lists of sites, whose handler counts the requests
 * that it gets. */

#include "src/modules/browser/cors_sites.h"

#include "src/net/http_server.h"
#include "tests/lib/http_site.h"
#include "tests/lib/test.h"

#define NUMBER "Host: 127.0.0.1\r\n"
#define CLOSE  "Connection: close\r\n"

static struct http_gate gate;

static void setup_lists(void **state, const char *origins)
{
    site_setup(state);
    sites_fill_gate(sites_new(origins, NULL), &gate);
    site.options.gate = &gate;
}

static void setup(void **state)
{
    setup_lists(state, NULL);
}

static void setup_listed(void **state)
{
    setup_lists(state, "https://app.example");
}

static void teardown(void **state)
{
    site_teardown(state);
    sites_free(gate.sites);
}

FIXTURE(setup, teardown);

static size_t count(const char *text, const char *what)
{
    size_t n = 0;

    while ((text = strstr(text, what)) != NULL) {
        text++;
        n++;
    }
    return n;
}

TEST(test_refusals)
{
    site_expect("PUT /a HTTP/1.1\r\n" NUMBER "Origin: http://b\r\n" E, "403");
    assert_contains(buf_cstr(&site.got), "a page of http://b may not");
    site_expect("GET /a HTTP/1.1\r\n" NUMBER "Sec-Fetch-Site: cross-site\r\n" E,
                "403");
    site_expect("OPTIONS * HTTP/1.1\r\n" NUMBER
                "Sec-Fetch-Site: cross-site\r\n" E,
                "403");
    site_expect("GET /a HTTP/1.1\r\nHost: b.c\r\nUser-Agent: Mozilla/5\r\n" E,
                "421");
    assert_int_equal(site.n_requests, 0);
    assert_int_equal(site.n_aborted, 0);
    /* The refused request follows one that is not answered yet. */
    site.hold = true;
    int fd = site_ask("GET /a HTTP/1.1\r\n" NUMBER E
                      "PUT /b HTTP/1.1\r\n" NUMBER "Origin: null\r\n"
                      "Content-Length: 1\r\n" E "x");
    site_answer(site.held[0], "first");
    (void)site_read_all(fd);
    site_expect_statuses("200 403");
    assert_int_equal(site.n_requests, 1);
}

TEST(test_programs_may_use_any_name)
{
    site_expect("GET /a HTTP/1.1\r\nHost: store.svc:80\r\n" CLOSE E, "200");
    assert_int_equal(count(buf_cstr(&site.f.log), "store.svc"), 0);
}

TEST(test_answers_cannot_be_scripts)
{
    site_expect("GET /a HTTP/1.1\r\n" NUMBER CLOSE E, "200");
    assert_int_equal(count(buf_cstr(&site.got), HTTP_NOSNIFF), 1);
    assert_null(strstr(buf_cstr(&site.got), "Access-Control"));
    site.stream = true;
    int fd = site_ask("GET /a HTTP/1.1\r\n" NUMBER E);
    http_stream_end(site.last, 1000);
    assert_int_equal(count(site_read_all(fd), HTTP_NOSNIFF), 1);
}

#define APP     "Origin: https://app.example\r\n"
#define READER  "\r\nAccess-Control-Allow-Origin: https://app.example\r\n"
#define FOREIGN "Sec-Fetch-Site: cross-site\r\n"

FIXTURE(setup_listed, teardown);

TEST(test_listed_origin)
{
    site_expect("PUT /a HTTP/1.1\r\n" NUMBER APP FOREIGN CLOSE E, "200");
    assert_int_equal(count(buf_cstr(&site.got), READER), 1);
    site_expect("OPTIONS /a HTTP/1.1\r\n" NUMBER APP FOREIGN CLOSE
                "Access-Control-Request-Method: PUT\r\n" E,
                "204");
    assert_int_equal(count(buf_cstr(&site.got), READER), 1);
    assert_contains(buf_cstr(&site.got), "If-Match");
    assert_int_equal(site.n_requests, 1);
    /* The second request does not come from a web page. */
    (void)site_read_all(site_ask("GET /a HTTP/1.1\r\n" NUMBER APP E
                                 "GET /a HTTP/1.1\r\n" NUMBER CLOSE E));
    site_expect_statuses("200 200");
    assert_int_equal(count(buf_cstr(&site.got), READER), 1);
    assert_int_equal(count(buf_cstr(&site.got), "Vary: Origin\r\n"), 2);
    site.stream = true;
    int fd = site_ask("GET /a HTTP/1.1\r\n" NUMBER APP FOREIGN E);
    http_stream_end(site.last, 1000);
    assert_int_equal(count(site_read_all(fd), READER), 1);
}
