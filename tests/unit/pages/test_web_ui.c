/* Goal: a page is found by its path, and browsers run the scripts in it.
 * Method: a few paths, and the hashes in the pages' policies. */

#include "src/modules/pages/web_ui.h"

#include <openssl/sha.h>

#include "src/base/buf.h"
#include "tests/lib/test.h"

TEST(test_a_page_may_have_a_query)
{
    assert_true(page_is_at(text_bytes("/metrics"), "/metrics"));
    assert_true(page_is_at(text_bytes("/metrics?x=1"), "/metrics"));
    assert_false(page_is_at(text_bytes("/metricsx"), "/metrics"));
    assert_false(page_is_at(text_bytes("/"), "/metrics"));
}

/* Return the bytes between two texts, or no bytes if a text is missing. */
static struct bytes between(struct bytes all, const char *begin,
                            const char *end)
{
    const uint8_t *stop = all.data + all.len;
    const uint8_t *from = memmem(all.data, all.len, begin, strlen(begin));
    const uint8_t *to;

    if (from == NULL) {
        return (struct bytes){0};
    }
    from += strlen(begin);
    to = memmem(from, (size_t)(stop - from), end, strlen(end));
    return to == NULL ? (struct bytes){0}
                      : (struct bytes){from, (size_t)(to - from)};
}

/* Check the hash of a script or style in the page's policy. Browsers ignore
 * content with a wrong hash. */
static void check_policy(struct bytes page, const char *tag, const char *end,
                         const char *rule)
{
    struct bytes content = between(page, tag, end);
    struct bytes hash = between(page, rule, "'");
    const uint8_t *begin = memchr(content.data, '>', content.len);
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct buf want = {0}, got = {0};

    assert_non_null(begin);
    begin++;
    (void)SHA256(begin, content.len - (size_t)(begin - content.data), digest);
    text_put_base64(&want, (struct bytes){digest, sizeof(digest)});
    buf_append(&got, hash.data, hash.len);
    assert_string_equal(buf_cstr(&got), buf_cstr(&want));
    buf_release(&got);
    buf_release(&want);
}

TEST(test_policies_allow_the_scripts)
{
    const struct bytes pages[] = {live_page(), keys_page()};

    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        check_policy(pages[i], "<script", "</script>", "script-src 'sha256-");
        check_policy(pages[i], "<style", "</style>", "style-src 'sha256-");
    }
}
