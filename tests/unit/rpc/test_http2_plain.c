/* Goal: plain requests over HTTP/2 get the same answers as over HTTP/1.1, and
 * none uses more than its share. Method: as in test_http2.c. */

#include "src/rpc/http2.h"

#include "src/modules/browser/cors_sites.h"
#include "src/net/access_gate.h"
#include "tests/lib/h2_site.h"
#include "tests/lib/http_cases.h"
#include "tests/lib/http_site.h"
#include "tests/lib/test.h"

FIXTURE(h2_site_setup, h2_site_teardown);

TEST(test_web_ui)
{
    static const char *const get[] = {":method",    "GET", ":path", "/a?b",
                                      ":authority", "x",   NULL};
    static const char *const put[] = {":method", "PUT",          ":path", "/a",
                                      "expect",  "100-continue", NULL};
    static const char *const head[] = {":method", "HEAD", ":path", "/a", NULL};
    static const char *const web[] = {
        ":method", "POST",         ":path",
        "/a",      "content-type", "application/grpc-web",
        NULL};
    static uint8_t body[HTTP_CASE_LIMIT + 1];

    open_client();
    struct h2_answer *a = h2_request(&client, get, NULL, 0, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "200");
    assert_string_equal(buf_cstr(&a->body), "GET /a?b 0");
    a = h2_request(&client, put, "12345", 5, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "200");
    assert_string_equal(buf_cstr(&a->body), "PUT /a 5");
    a = h2_request(&client, head, NULL, 0, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "200");
    assert_int_equal(a->body.len, 0);
    a = h2_request(&client, put, body, sizeof(body), true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "413");
    a = h2_request(&client, web, "", 0, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "415");
    h2_client_close(&client);
}

TEST(test_a_starting_node_says_why_it_refuses_http2)
{
    static bool is_starting = true;

    site_close();
    site.options.refuses_http2 = &is_starting;
    site_expect(HTTP2_PREFACE, "505");
    assert_contains(buf_cstr(&site.got), "has started and caught up");
    site_expect(LAST, "200");
}

/* Clients wait before they send the body, some of them forever [RFC 9110
 * 10.1.1]. */
TEST(test_expectations)
{
    static const char *const put[] = {":method", "PUT",          ":path", "/a",
                                      "expect",  "100-continue", NULL};
    static const char *const plain[] = {":method", "PUT", ":path", "/a", NULL};
    static const char *const other[] = {":method", "PUT", ":path", "/a",
                                        "expect",  "tea", NULL};
    char len[24];
    const char *const large[] = {
        ":method",        "PUT", ":path", "/a", "expect", "100-continue",
        "content-length", len,   NULL};

    (void)snprintf(len, sizeof(len), "%d", HTTP_CASE_LIMIT + 1);
    open_client();
    struct h2_answer *a = h2_request(&client, put, NULL, 0, false);
    while (a->n_informed == 0) {
        h2_turn(&client);
    }
    assert_string_equal(a->status, "100");
    h2_data(&client, a, "12345", 5, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "200");
    assert_string_equal(buf_cstr(&a->body), "PUT /a 5");
    assert_int_equal(a->n_informed, 1);
    a = h2_request(&client, plain, "1", 1, true);
    h2_until_closed(&client, a);
    assert_int_equal(a->n_informed, 0);
    /* A refusal is sent instead of the 100. */
    for (int i = 0; i < 2; i++) {
        a = h2_request(&client, i == 0 ? large : other, NULL, 0, false);
        while (a->status[0] == '\0') {
            h2_turn(&client);
        }
        assert_string_equal(a->status, i == 0 ? "413" : "417");
        assert_int_equal(a->n_informed, 0);
    }
    h2_client_close(&client);
}

static const char *const get_page[] = {":method", "GET", ":path", "/a", NULL};

/* A page without a length ends, is aborted, or is cancelled by its client. */
TEST(test_page_in_pieces)
{
    struct h2_answer *a[3];

    site.hold = true;
    open_client();
    for_each_row (i, a) {
        a[i] = h2_request(&client, get_page, NULL, 0, true);
        http_stream_begin(site.held[i], 200, "X-A: b\r\n");
        http_stream_write(site.held[i], text_bytes("hello"));
        while (a[i]->body.len < 5) {
            h2_turn(&client);
        }
    }
    http_stream_end(site.held[0], HTTP_NO_LIMIT);
    http_stream_abort(site.held[1]);
    h2_until_closed(&client, a[0]);
    assert_int_equal(a[0]->code, NGHTTP2_NO_ERROR);
    assert_string_equal(buf_cstr(&a[0]->body), "hello");
    h2_until_closed(&client, a[1]);
    assert_int_equal(a[1]->code, NGHTTP2_INTERNAL_ERROR);
    assert_int_equal(site.n_aborted, 0);
    h2_reset(&client, a[2]);
    while (site.n_aborted == 0) {
        h2_turn(&client);
    }
    h2_client_close(&client);
}

/* As with calls, further pages are made only when there is room. */
TEST(test_pages_that_nobody_reads)
{
    const size_t len = 1000000;
    struct h2_answer *a[40];

    site.answer_bytes = len;
    site.ask_room = true;
    open_client();
    client.is_patient = true;
    for (size_t i = 0; i < ARRAY_LEN(a); i++) {
        a[i] = h2_request(&client, get_page, NULL, 0, true);
    }
    assert_true(site.n_waits > 20);
    assert_int_equal(site.n_rooms, 0);
    for_each_row (i, a) {
        h2_open_window(&client, a[i], (int32_t)len);
        h2_until_closed(&client, a[i]);
        assert_int_equal(a[i]->body.len, len);
    }
    h2_client_close(&client);
}

/* A page that is sent in pieces has room again when half of it was sent. */
TEST(test_page_that_is_read_slowly)
{
    static const uint8_t piece[200000];

    site.hold = true;
    open_client();
    client.is_patient = true; /* its window has 65535 bytes */
    struct h2_answer *a = h2_request(&client, get_page, NULL, 0, true);
    http_stream_begin(site.held[0], 200, NULL);
    http_stream_write(site.held[0], (struct bytes){piece, sizeof(piece)});
    assert_false(http_stream_has_room(site.held[0], sizeof(piece) / 4));
    h2_turn(&client);
    assert_int_equal(site.n_rooms, 0);
    h2_open_window(&client, a, sizeof(piece));
    while (site.n_rooms == 0) {
        h2_turn(&client);
    }
    assert_true(http_stream_has_room(site.held[0], sizeof(piece) / 4));
    h2_client_close(&client);
}

/* Requests for pages of other sites are refused, as over HTTP/1.1. Calls are
 * not, because browsers cannot send them, and their clients send an :authority
 * of their own. */
TEST(test_sites)
{
    static const char *const foreign[] = {":method", "PUT",        ":path",
                                          "/a",      ":authority", "127.0.0.1",
                                          "origin",  "http://b.c", NULL};
    static const char *const misnamed[] = {":method",    "GET",        ":path",
                                           "/a",         ":authority", "b.c",
                                           "user-agent", "Mozilla/5",  NULL};
    static const char *const listed[] = {":method", "PUT",        ":path",
                                         "/a",      ":authority", "127.0.0.1",
                                         "origin",  "http://a",   NULL};
    struct sites *s = sites_new("http://a", NULL);
    struct http_gate gate = {.sites = NULL};

    site_close();
    sites_fill_gate(s, &gate);
    site.options.gate = &gate;
    site_open();
    open_client();
    struct h2_answer *a = h2_request(&client, foreign, NULL, 0, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "403");
    a = h2_request(&client, misnamed, NULL, 0, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "421");
    assert_int_equal(site.n_requests, 0);
    a = h2_request(&client, listed, NULL, 0, true);
    h2_until_closed(&client, a);
    assert_string_equal(a->status, "200");
    expect_call(h2_call(&client, "/a.Test/Echo", "x", 1), "0", "");
    h2_client_close(&client);
    site_close();
    sites_free(s);
}

/* Handlers must not get a target that HTTP/1.1 would refuse. */
TEST(test_bad_targets)
{
    static char path[HTTP_REQUEST_LINE_MAX];
    const char *const fields[] = {":method", "PUT", ":path", path, NULL};
    static const struct {
        size_t len;
        char last;
        const char *status;
    } cases[] = {
        /* The limit includes "PUT " before the target and " HTTP/1.1" after
         * it. */
        {HTTP_REQUEST_LINE_MAX - 13, 'a', "200"},
        {HTTP_REQUEST_LINE_MAX - 12, 'a', "414"},
        {3, '~', "200"},
        {3, '\xff', "200"},
        {3, ' ', "400"},
        {3, '\t', "400"},
        {3, '\x7f', "400"},
    };

    open_client();
    for_each_row (i, cases) {
        struct h2_answer *a;

        memset(path, 'a', sizeof(path));
        path[0] = '/';
        path[cases[i].len - 1] = cases[i].last;
        path[cases[i].len] = '\0';
        a = h2_request(&client, fields, NULL, 0, true);
        h2_until_closed(&client, a);
        assert_string_equal(a->status, cases[i].status);
    }
    h2_client_close(&client);
}
