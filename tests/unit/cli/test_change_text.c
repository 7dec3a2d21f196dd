/* Goal: people can read who changed what, and no part of a value reaches the
 * terminal as a control sequence. Method: lines as nodes send them, in pieces
 * of any size, and the text made from them. */

#include "src/cli/common/change_text.h"

#include <stdlib.h>
#include <time.h>

#include "src/base/text.h"
#include "src/cli/common/change_line.h"
#include "src/client/line_splitter.h"
#include "src/os/time_text.h"
#include "tests/lib/property.h"

static void setup(void **state)
{
    (void)setenv("TZ", "CET-1", 1);
    tzset();
}

FIXTURE(setup, NULL);

static void check(const char *json, const char *text)
{
    struct change_line l;
    struct buf b = {0};

    change_line_init(&l);
    assert_true(change_line_read(&l, text_bytes(json)));
    if (l.is_kept) {
        change_text_put_kept(&b, &l);
    } else {
        change_text_put(&b, &l, &(struct change_time){0});
    }
    assert_string_equal(buf_cstr(&b), text);
    buf_release(&b);
    change_line_release(&l);
}

#define T "2026-12-22 14:02:07  "
#define J "{\"time\":\"2026-12-22T13:02:07Z\",\"revision\":7,"

TEST(test_changes_as_text)
{
    check(J "\"by\":\"anna\",\"key\":\"/a\",\"before\":\"1\",\"value\":\"2\"}",
          T "anna    /a  1 -> 2\n");
    check(J "\"key\":\"/a\",\"value\":\"\"}", T "-       /a  new: (empty)\n");
    check(J "\"key\":\"/a\",\"before\":\"1\"}", T "-       /a  deleted: 1\n");
    check(J "\"key\":\"/a\",\"before\":\"1\",\"expired\":true}",
          T "-       /a  expired: 1\n");
    check(J "\"key\":\"/a\",\"before\":\"\",\"value\":\"2\"}",
          T "-       /a  (empty) -> 2\n");
    check(J "\"key\":\"/a\",\"before\":\"1\\n\",\"value\":\"1\\n\"}",
          T "-       /a  the same value\n");
    check("{\"revision\":7,\"key\":\"/a\",\"value\":\"1\"}",
          "revision 7           -       /a  new: 1\n");
    check(J "\"key\":\"/a\",\"before\":\"a\\nb\\nc\",\"value\":\"a\\nx\\nc\"}",
          T "-       /a\n      a\n    - b\n    + x\n      c\n");
    check(J "\"key\":\"/a\",\"value\":\"a\\nb\\n\"}",
          T "-       /a  new:\n    + a\n    + b\n");
    check(J "\"key\":\"/a\",\"before\":\"a\\nb\\n\"}",
          T "-       /a  deleted:\n    - a\n    - b\n");
}

#define CHANGE(before, after)                                                  \
    J "\"key\":\"/a\",\"before\":\"" before "\",\"value\":\"" after "\"}"
#define NO_END "    \\ no line feed at the end\n"

TEST(test_changes_that_are_hard_to_see)
{
    check(CHANGE("a\\n", "a"), T "-       /a\n    - a\n    + a\n" NO_END);
    check(CHANGE("a\\nb", "a\\nb\\n"),
          T "-       /a\n      a\n    - b\n" NO_END "    + b\n");
    check(CHANGE("a", "a\\nb"), T "-       /a\n      a\n    + b\n");
    check(CHANGE("a\\r\\n", "a\\n"), T "-       /a\n    - a\\r\n    + a\n");
    check(CHANGE("a\\nb \\n", "a  \\nb \\n"),
          T "-       /a\n    - a\n    + a \\x20\n      b \n");
    check(CHANGE("1", "1 "), T "-       /a  1 -> 1\\x20\n");
}

TEST(test_keys_that_an_undo_keeps)
{
    check(J "\"by\":\"ben\",\"key\":\"/a\",\"value\":\"1\",\"kept\":true}",
          "kept: /a was written by ben at 2026-12-22 14:02:07\n");
    check("{\"revision\":7,\"key\":\"/a\",\"kept\":true}",
          "kept: /a was deleted by - at revision 7\n");
}

TEST(test_values_that_are_no_text)
{
    check(J "\"key_base64\":\"/w==\",\"value_base64\":\"/w==\"}",
          T "-       \\xff  new: 1 B\n");
    check(J "\"key\":\"/a\",\"before_base64\":\"/w==\"}",
          T "-       /a  deleted: 1 B\n");
    check(J "\"key\":\"/a\",\"before_base64\":\"/w==\",\"value_base64\":"
            "\"/w==\"}",
          T "-       /a  the same value\n");
    check(J "\"key\":\"/a\",\"before_base64\":\"/w==\",\"value\":\"ab\"}",
          T "-       /a  1 B -> 2 B\n");
    check(J "\"by\":\"a\\u001b[2J\",\"key\":\"/\\u009b\",\"value\":\"\\u001b"
            "\\r\\\"\\\\\\u202e\"}",
          T "a\\x1b[2J  /\\u009b  new: \\x1b\\r\"\\\\u202e\n");
    check(J "\"key\":\"/a\",\"value\":\"\\u001b\\n\"}",
          T "-       /a  new:\n    + \\x1b\n");
}

/* Only the part that differs is shown, and no character is cut in two. */
TEST(test_long_lines)
{
    char json[2000];
    char value[400];

    for (size_t i = 0; i < 300; i += 2) {
        memcpy(value + i, "\xc3\xa4", 3);
    }
    (void)snprintf(json, sizeof(json),
                   J "\"key\":\"/a\",\"before\":\"%sx%s\",\"value\":\"%sy%s\"}",
                   value, value, value, value);
#define TEN                                                                    \
    "\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4" \
    "\xc3\xa4"
    check(json, T "-       /a\n    - ..." TEN "x" TEN "...\n    + ..." TEN
                  "y" TEN "...\n");
    (void)snprintf(json, sizeof(json), J "\"key\":\"/a\",\"value\":\"%s\"}",
                   value);
    struct change_line l;
    struct buf b = {0};
    change_line_init(&l);
    assert_true(change_line_read(&l, text_bytes(json)));
    change_text_put(&b, &l, &(struct change_time){0});
    assert_contains(buf_cstr(&b), "... (300 bytes)\n");
    assert_true(text_is_utf8(buf_bytes(&b)));
    buf_release(&b);
    change_line_release(&l);
}

TEST(test_long_diffs_are_cut)
{
    struct change_line l;
    struct buf b = {0};

    change_line_init(&l);
    assert_true(change_line_read(&l, text_bytes(J "\"key\":\"/a\"}")));
    l.has_value = true;
    for (int i = 0; i < 100; i++) {
        buf_printf(&l.value, "%d\n", i);
    }
    change_text_put(&b, &l, &(struct change_time){0});
    assert_contains(buf_cstr(&b), "+ 59\n    ... 40 more lines");
    buf_release(&b);
    change_line_release(&l);
}

TEST(test_lines_that_are_none)
{
    static const char *const bad[] = {"",
                                      "{}",
                                      "[]",
                                      "{\"key\":3}",
                                      "{\"value\":\"a\"}",
                                      "{\"key_base64\":\"?\"}",
                                      "{\"key\":\"a\",\"key\":\"b\"}",
                                      "{\"key\":\"a\",\"ttl\":-1}",
                                      "{\"key\":\"a\"",
                                      "{\"folder\":\"a\"}"};
    struct change_line l;

    change_line_init(&l);
    for_each_row (i, bad) {
        assert_false(change_line_read(&l, text_bytes(bad[i])));
    }
    assert_true(change_line_read(
        &l, text_bytes("{\"key\":\"a\",\"value\":\"v\",\"created\":2,"
                       "\"ttl\":30,\"keys\":\"other\",\"more\":[1]}")));
    assert_int_equal(l.ttl, 30);
    change_line_release(&l);
}

/* --- lines --- */

static int collect(void *ctx, struct bytes line, struct errmsg *em)
{
    buf_append_byte(ctx, '<');
    buf_append(ctx, line.data, line.len);
    return text_is(line, "stop") ? ERR_STOPPED : 0;
}

PROPERTY(test_lines_in_pieces)
{
    static const char text[] = "a\n\nbcd\ne";
    struct bytes rest = text_bytes(text);
    struct line_splitter l;
    struct buf b = {0};

    line_splitter_init(&l, collect, &b);
    while (rest.len > 0) {
        size_t n = property_between(p, 1, rest.len);

        PROPERTY_OK(p,
                    line_splitter_add(&l, (struct bytes){rest.data, n}, NULL));
        rest = (struct bytes){rest.data + n, rest.len - n};
    }
    PROPERTY_OK(p, line_splitter_end(&l, NULL));
    PROPERTY_OK(p, line_splitter_end(&l, NULL));
    assert_string_equal(buf_cstr(&b), "<a<<bcd<e");
    line_splitter_release(&l);
    buf_release(&b);
}

TEST(test_line_that_ends_the_text)
{
    struct line_splitter l;
    struct buf b = {0};

    line_splitter_init(&l, collect, &b);
    assert_int_equal(line_splitter_add(&l, text_bytes("a\nstop\nb\n"), NULL),
                     ERR_STOPPED);
    assert_string_equal(buf_cstr(&b), "<a<stop");
    line_splitter_release(&l);
    buf_release(&b);
}

TEST(test_each_time_of_a_year_can_be_typed_back)
{
    static const char *const zones[] = {"CET-1CEST,M3.5.0,M10.5.0/3",
                                        "NST3:30NDT,M3.2.0,M11.1.0",
                                        "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"};
    const int64_t now = 1798034550;
    struct buf b = {0};

    for_each_row (i, zones) {
        (void)setenv("TZ", zones[i], 1);
        tzset();
        for (int64_t t = now - INT64_C(365) * 86400; t < now; t += 1200) {
            int64_t parsed;

            buf_reset(&b);
            change_text_put_time(&b, t);
            assert_true(time_text_parse(buf_bytes(&b), now, &parsed));
            assert_int_equal(parsed, t);
        }
    }
    buf_release(&b);
}

TEST(test_times_in_one_list)
{
    static const char *const lines[] = {
        J "\"key\":\"/a\"}",
        J "\"key\":\"/b\"}",
        "{\"revision\":8,\"key\":\"/c\"}",
        "{\"time\":\"2026-12-22T13:02:08Z\",\"revision\":9,\"key\":\"/d\"}",
    };
    struct change_time last = {0};
    struct change_line l;
    struct buf b = {0};

    change_line_init(&l);
    for_each_row (i, lines) {
        assert_true(change_line_read(&l, text_bytes(lines[i])));
        change_text_put(&b, &l, &last);
    }
    assert_string_equal(buf_cstr(&b),
                        "2026-12-22 14:02:07  -       /a  deleted\n"
                        "2026-12-22 14:02:07  -       /b  deleted\n"
                        "revision 8           -       /c  deleted\n"
                        "2026-12-22 14:02:08  -       /d  deleted\n");
    buf_release(&b);
    change_line_release(&l);
}
