/* Goal: each target has the spellings that common programs send for the same
 * key, and no others. Method: tables. tests/fuzz/spellings.c tests the general
 * rule. */

#include "httpapi/url_spellings.h"

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

/* Append all spellings in order, with a star before the name of a new key. */
static void print(const char *target, struct buf *out)
{
    struct spellings s;

    if (!spellings_init(&s, text_bytes(target))) {
        return;
    }
    for (size_t i = 0; i < s.n; i++) {
        buf_append_str(out, i == 0 ? "" : " ");
        buf_append_str(out, i == s.plain ? "*" : "");
        buf_append(out, s.items[i].data, s.items[i].len);
    }
    spellings_release(&s);
}

TEST(test_url_spellings)
{
    static const struct {
        const char *target;
        const char *want;
    } cases[] = {
        /* Nearly all keys have only one spelling. */
        {"/", ""},
        {"/config/web-1/max_conns.v2~", ""},
        {"/a?b=c&d=%20+%2B", ""},

        /* curl, Python and etcdctl send these. */
        {"/%c3%9f", "/%c3%9f */\xc3\x9f /%C3%9F"},
        {"/%C3%9F", "/%C3%9F */\xc3\x9f /%c3%9f"},
        {"/\xc3\x9f", "*/\xc3\x9f /%c3%9f /%C3%9F"},
        {"/%f0%9f%98%80", "/%f0%9f%98%80 */\xf0\x9f\x98\x80 /%F0%9F%98%80"},

        /* These letters and digits need no escape. */
        {"/%61", "/%61 */a"},
        {"/%7Eanna", "/%7Eanna */~anna"},

        /* Only some programs escape these characters. */
        {"/a:b", "*/a:b /a%3Ab"},
        {"/a%3Ab", "/a%3Ab */a:b"},
        {"/(a)", "*/(a) /%28a%29"},
        {"/{a}", "*/{a} /%7Ba%7D"},
        {"/a+b=(c)", "*/a+b=(c) /a+b=%28c%29 /a%2Bb%3D(c) /a%2Bb%3D%28c%29"},

        /* A space is a space for etcd's clients. */
        {"/a%20b", "/a%20b */a b"},
        {"/my%20keys/%c3%bc%2F",
         "/my%20keys/%c3%bc%2F /my%20keys/\xc3\xbc%2F /my%20keys/%C3%BC%2F "
         "*/my keys/\xc3\xbc%2F"},

        /* Other characters that no URL may contain stay escaped. etcd's clients
         * have stored them without escapes. */
        {"/a%20%23", "/a%20%23 /a # */a %23"},
        {"/a%20%25", "/a%20%25 /a % */a %25"},
        {"/a%20%0a", "/a%20%0a /a%20%0A /a \n */a %0A"},
        {"/a%23b", "*/a%23b /a#b"},
        {"/a%0ab", "/a%0ab */a%0Ab /a\nb"},
        {"/a#b", "*/a#b /a%23b"},
        {"/100%25", "*/100%25 /100%"},
        {"/100%", "*/100% /100%25"},
        {"/%ff", "/%ff */%FF /\xff"},
        {"/\xff", "*/\xff /%FF /%ff"},
        {"/#%20", "/#%20 /%23%20 /#  */%23 "},     /* partly unescaped */
        {"/%c2%85", "/%c2%85 */%C2%85 /\xc2\x85"}, /* a control character */

        /* These would be other keys: with a slash, with a query, and with a new
         * escape. */
        {"/a%2Fb", ""},
        {"/a%2fb", "/a%2fb */a%2Fb"},
        {"/a%3Fb", ""},
        {"/a%2541", ""},
        {"/%%34%31", "/%%34%31 */%2541"},

        /* After the ?, only non-ASCII characters have several spellings. */
        {"/a?%c3%9f=%41", "/a?%c3%9f=%41 */a?\xc3\x9f=%41 /a?%C3%9F=%41"},
        {"/a?b:c", ""},

        /* These are no escapes. */
        {"/%4", "*/%4 /%254"},
        {"/%zz", "*/%zz /%25zz"},
    };
    struct buf got = {0};

    for_each_row (i, cases) {
        buf_reset(&got);
        print(cases[i].target, &got);
        if (strcmp(buf_cstr(&got), cases[i].want) != 0) {
            fail_msg("%s: %s, not %s", cases[i].target, buf_cstr(&got),
                     cases[i].want);
        }
    }
    buf_release(&got);
}

/* A target that could become longer than a request line has no other
 * spellings. */
TEST(test_long_target)
{
    static char target[KEY_SIZE_MAX + 1];
    struct spellings s;

    memset(target, ':', KEY_SIZE_MAX);
    target[0] = '/';
    assert_false(spellings_init(&s, text_bytes(target)));
    target[KEY_SIZE_MAX / 3] = '\0';
    assert_true(spellings_init(&s, text_bytes(target)));
    assert_int_equal(s.n, 2);
    spellings_release(&s);
}
