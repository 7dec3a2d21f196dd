/* Goal: requests are refused if a browser sends them for a page of another
 * site, or under a name that is not the node's. Everything else passes. Method:
 * a table of requests for each rule, with verdicts from the standard or the
 * manual. */

#include "src/modules/browser/cors_sites.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/net/http.h"
#include "src/net/http_parser.h"
#include "tests/lib/test.h"

#define FIELDS_MAX 8

struct example {
    const char *method;
    const char *host;
    const char *fields; /* "Name: value" lines, each ending in "\n" */
    enum site_verdict verdict;
};

/* Return the verdict for a request. */
static enum site_verdict judge(const struct sites *s, const struct example *e,
                               struct site_request r)
{
    struct http_field fields[FIELDS_MAX];
    struct http_head h = {
        .method = text_bytes(e->method),
        .host = *e->host == '\0' ? (struct bytes){0} : text_bytes(e->host),
        .fields = fields,
    };
    const char *p = e->fields;

    while (*p != '\0') {
        size_t name = strcspn(p, ":");
        size_t line = strcspn(p, "\n");

        assert_true(name + 2 <= line && h.n_fields < FIELDS_MAX);
        fields[h.n_fields++] = (struct http_field){
            {(const uint8_t *)p, name},
            {(const uint8_t *)p + name + 2, line - name - 2}};
        h.is_for_page |=
            http_is_page_field((struct bytes){(const uint8_t *)p, name});
        p += line + 1;
    }
    r.head = &h;
    if (sites_is_plain(&h)) {
        assert_int_equal(sites_check(s, &r), SITE_GOOD);
    }
    return sites_check(s, &r);
}

static void check(const struct sites *s, const struct example *e, size_t n,
                  struct site_request r)
{
    for (size_t i = 0; i < n; i++) {
        enum site_verdict v = judge(s, &e[i], r);

        assert_int_equal(v, e[i].verdict);
    }
}

#define NODE "10.0.0.1:2379"
#define SITE(site, mode, dest)                                                 \
    "Sec-Fetch-Site: " site "\nSec-Fetch-Mode: " mode                          \
    "\nSec-Fetch-Dest: " dest "\n"

TEST(test_fetch_metadata)
{
    static const struct example EXAMPLES[] = {
        {"POST", NODE, "", SITE_GOOD},
        {"PUT", NODE, SITE("same-origin", "cors", "empty"), SITE_GOOD},
        {"GET", NODE, SITE("none", "navigate", "document"), SITE_GOOD},
        {"POST", NODE, SITE("cross-site", "no-cors", "empty"), SITE_FOREIGN},
        {"POST", NODE, SITE("same-site", "cors", "empty"), SITE_FOREIGN},
        {"POST", NODE, SITE("cross-site", "navigate", "document"),
         SITE_FOREIGN},
        {"GET", NODE, SITE("cross-site", "navigate", "document"), SITE_GOOD},
        {"HEAD", NODE, SITE("same-site", "navigate", "document"), SITE_GOOD},
        {"GET", NODE, SITE("cross-site", "navigate", "iframe"), SITE_FOREIGN},
        {"GET", NODE, SITE("cross-site", "no-cors", "script"), SITE_FOREIGN},
        {"GET", NODE, SITE("cross-site", "no-cors", "image"), SITE_FOREIGN},
        {"GET", NODE, SITE("cross-site", "cors", "empty"), SITE_FOREIGN},
        {"OPTIONS", NODE, SITE("cross-site", "cors", "empty"), SITE_FOREIGN},
        {"GET", NODE, "sec-fetch-site: Cross-Site\n", SITE_FOREIGN},
        {"GET", NODE, "Sec-Fetch-Site: something-new\n", SITE_FOREIGN},
        /* Sec-Fetch-Site takes precedence over Origin, which may not match the
         * host name behind a proxy. */
        {"PUT", NODE,
         "Origin: https://db.example\n" SITE("same-origin", "cors", "empty"),
         SITE_GOOD},
        {"PUT", NODE,
         "Origin: http://" NODE "\n" SITE("cross-site", "cors", "empty"),
         SITE_FOREIGN},
        /* Node.js sends Sec-Fetch-Mode, but is not a browser. */
        {"PUT", NODE, "Sec-Fetch-Mode: cors\n", SITE_GOOD},
        {"PUT", "store", "Accept-Language: *\nSec-Fetch-Mode: cors\n",
         SITE_GOOD},
    };
    struct sites *s = sites_new(NULL, NULL);

    check(s, EXAMPLES, ARRAY_LEN(EXAMPLES), (struct site_request){0});
    sites_free(s);
}

/* Browsers send no Sec-Fetch-Site over plain HTTP to another machine, so Origin
 * is compared with Host. */
TEST(test_origin_and_host)
{
    static const struct example EXAMPLES[] = {
        {"PUT", NODE, "Origin: http://" NODE "\n", SITE_GOOD},
        {"PUT", NODE, "Origin: http://10.0.0.1\n", SITE_FOREIGN},
        {"PUT", NODE, "Origin: http://10.0.0.1:9\n", SITE_FOREIGN},
        {"PUT", NODE, "Origin: http://10.0.0.12379\n", SITE_FOREIGN},
        {"POST", NODE, "Origin: http://evil.example\n", SITE_FOREIGN},
        {"DELETE", NODE, "Origin: null\n", SITE_FOREIGN},
        {"PATCH", NODE, "Origin: file://\n", SITE_FOREIGN},
        {"PUT", NODE, "Origin: \n", SITE_GOOD},
        {"GET", NODE, "Origin: http://evil.example\n", SITE_GOOD},
        {"HEAD", NODE, "Origin: null\n", SITE_GOOD},
        {"OPTIONS", NODE, "Origin: http://evil.example\n", SITE_GOOD},
        /* Default ports may be omitted. */
        {"PUT", "10.0.0.1", "Origin: http://10.0.0.1\n", SITE_GOOD},
        {"PUT", "10.0.0.1:80", "Origin: http://10.0.0.1\n", SITE_GOOD},
        {"PUT", "10.0.0.1", "Origin: http://10.0.0.1:80\n", SITE_GOOD},
        {"PUT", "10.0.0.1", "Origin: http://10.0.0.1:443\n", SITE_FOREIGN},
        {"PUT", "10.0.0.1", "Origin: https://10.0.0.1\n", SITE_GOOD},
        /* Letter case does not matter, and the host may be an IPv6 address. */
        {"PUT", "LocalHost:1", "ORIGIN: HTTP://localhost:1\n", SITE_GOOD},
        {"PUT", "[fd00::a]:1", "Origin: http://[FD00::A]:1\n", SITE_GOOD},
        {"PUT", "[fd00::a]:1", "Origin: http://[fd00::b]:1\n", SITE_FOREIGN},
        {"PUT", "[fd00::a]:1", "Origin: http://[fd00:\n", SITE_FOREIGN},
    };
    static const struct example TLS[] = {
        {"PUT", "db.example", "Origin: https://db.example\n", SITE_GOOD},
        {"PUT", "db.example", "Origin: http://db.example\n", SITE_FOREIGN},
    };
    struct sites *s = sites_new(NULL, NULL);

    check(s, EXAMPLES, ARRAY_LEN(EXAMPLES), (struct site_request){0});
    check(s, TLS, ARRAY_LEN(TLS), (struct site_request){.is_tls = true});
    sites_free(s);
}

#define CHROME "User-Agent: Mozilla/5.0 (X11; Linux x86_64)\n"

static bool is_db2(void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, "db2.example") == 0;
}

TEST(test_names)
{
    static const struct example EXAMPLES[] = {
        {"GET", NODE, CHROME, SITE_GOOD},
        {"GET", "[::1]:2379", CHROME, SITE_GOOD},
        {"GET", "", CHROME, SITE_GOOD},
        {"GET", "localhost:2379", CHROME, SITE_GOOD},
        {"GET", "app.LOCALHOST", CHROME, SITE_GOOD},
        {"GET", "db1.example:2379", CHROME, SITE_GOOD},
        {"GET", "DB1.example.:2379", CHROME, SITE_GOOD},
        {"GET", "db2.example", CHROME, SITE_GOOD}, /* found by the lookup */
        {"GET", "more.example", CHROME, SITE_GOOD},
        {"GET", "rebind.example:2379", CHROME, SITE_MISNAMED},
        {"GET", "localhost.evil.example", CHROME, SITE_MISNAMED},
        {"GET", "notlocalhost", CHROME, SITE_MISNAMED},
        {"GET", "1.2.3.4.evil.example", CHROME, SITE_MISNAMED},
        {"GET", "db1.example.evil.example", CHROME, SITE_MISNAMED},
        {"PUT", "rebind.example:1",
         "Origin: http://rebind.example:1\nUser-Agent: x\n", SITE_MISNAMED},
        {"GET", "rebind.example", "User-Agent: curl/8\nAccept-Language: \n",
         SITE_MISNAMED},
        {"GET", "rebind.localhost.example", "Sec-Fetch-Site: same-origin\n",
         SITE_MISNAMED},
        {"GET", "store.default.svc:2379", "User-Agent: curl/8.5.0\n",
         SITE_GOOD},
        {"PUT", "node1", "", SITE_GOOD},
    };
    const struct example rebind = {"GET", "rebind.example", CHROME, 0};
    struct sites *s = sites_new(NULL, "more.example");

    sites_add_name(s, "db1.example");
    sites_set_lookup(s, is_db2, NULL);
    check(s, EXAMPLES, ARRAY_LEN(EXAMPLES), (struct site_request){0});
    assert_int_equal(judge(s, &rebind, (struct site_request){0}),
                     SITE_MISNAMED);
    /* With TLS, the browser has already checked the name. */
    assert_int_equal(judge(s, &rebind, (struct site_request){.is_tls = true}),
                     SITE_GOOD);
    sites_free(s);

    s = sites_new(NULL, "a, *");
    assert_int_equal(judge(s, &rebind, (struct site_request){0}), SITE_GOOD);
    sites_free(s);
}

TEST(test_listed_origins)
{
    static const struct example EXAMPLES[] = {
        {"PUT", NODE,
         "Origin: https://app.example\n" SITE("cross-site", "cors", "empty"),
         SITE_GOOD},
        {"POST", NODE, "Origin: http://10.0.0.7:3000\n", SITE_GOOD},
        {"POST", NODE, "Origin: http://10.0.0.7:3001\n", SITE_FOREIGN},
        {"POST", NODE, "Origin: http://app.example\n", SITE_FOREIGN},
        {"POST", NODE, "Origin: https://app.example.evil.example\n",
         SITE_FOREIGN},
        {"POST", NODE, "Origin: null\n", SITE_FOREIGN},
        {"OPTIONS", NODE,
         "Origin: https://app.example\nAccess-Control-Request-Method: PUT\n",
         SITE_PREFLIGHT},
        {"OPTIONS", NODE, "Origin: https://app.example\n", SITE_GOOD},
        {"OPTIONS", NODE,
         "Origin: https://evil.example\nAccess-Control-Request-Method: PUT\n"
         "Sec-Fetch-Site: cross-site\n",
         SITE_FOREIGN},
        /* The page belongs to the site itself, behind a proxy that passes on
         * the host name. */
        {"GET", "app.example", CHROME, SITE_GOOD},
    };
    static const struct example ALL[] = {
        {"POST", NODE, "Origin: null\n", SITE_GOOD},
        {"POST", "rebind.example", CHROME "Sec-Fetch-Site: cross-site\n",
         SITE_GOOD},
        {"OPTIONS", NODE,
         "Origin: https://a.example\nAccess-Control-Request-Method: PUT\n",
         SITE_PREFLIGHT},
    };
    char out[SITES_FIELDS_MAX];
    struct sites *s =
        sites_new("https://app.example/, http://10.0.0.7:3000", NULL);

    check(s, EXAMPLES, ARRAY_LEN(EXAMPLES), (struct site_request){0});
    assert_string_equal(sites_fields(s, NULL, out), "Vary: Origin\r\n");
    assert_contains(sites_fields(s, "https://app.example", out),
                    "Access-Control-Allow-Origin: https://app.example\r\n");
    sites_free(s);

    s = sites_new("*", NULL);
    check(s, ALL, ARRAY_LEN(ALL), (struct site_request){0});
    assert_contains(sites_fields(s, NULL, out),
                    "Access-Control-Allow-Origin: *\r\n");
    sites_free(s);

    s = sites_new(NULL, NULL);
    assert_string_equal(sites_fields(s, NULL, out), "");
    sites_free(s);
}

TEST(test_lists)
{
    static const struct {
        const char *text;
        bool is_origins;
        bool is_hosts;
    } CASES[] = {
        {"*", true, true},
        {"https://app.example", true, false},
        {"https://app.example/, http://[::1]:3000,", true, false},
        {"chrome-extension://abcdef", true, false},
        {"https://app.example/path", false, false},
        {"https://app.example:x", false, false},
        {"https://app.example:70000", false, false},
        {"https://a b", false, false},
        {"https://", false, false},
        {"null", false, true},
        {"app.example, store", false, true},
        {"app.example:80", false, false},
        {"", false, false},
        {" , ", false, false},
    };

    for_each_row (i, CASES) {
        assert_int_equal(sites_is_origin_list(CASES[i].text),
                         CASES[i].is_origins);
        assert_int_equal(sites_is_host_list(CASES[i].text), CASES[i].is_hosts);
    }
}

TEST(test_shown_text)
{
    char out[SITES_SHOWN_MAX];
    char text[200];

    assert_string_equal(
        sites_show(text_bytes("http://a_b-C.example:80/[::1]"), out),
        "http://a_b-C.example:80/[::1]");
    assert_string_equal(sites_show(text_bytes("<b>\"\x1b[31m% \xff"), out),
                        "?b???[31m???");
    memset(text, 'a', sizeof(text));
    assert_int_equal(
        strlen(sites_show((struct bytes){(const uint8_t *)text, sizeof(text)},
                          out)),
        SITES_SHOWN_MAX - 1);
}
