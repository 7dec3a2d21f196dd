/* Goal: a diff turns one text into the other, is as short as possible, and
 * shows the lines around each change. Method: a table, and random texts whose
 * diffs are applied. */

#include "src/cli/common/line_diff.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "tests/lib/property.h"

static void print(void *arg, enum line_diff_kind kind, struct bytes line)
{
    struct buf *b = arg;

    buf_append_byte(b, (uint8_t)kind);
    buf_append(b, line.data, line.len);
}

TEST(test_diffs)
{
    static const struct {
        const char *before;
        const char *after;
        const char *diff;
    } cases[] = {
        {"", "", ""},
        {"a\n", "a\n", ""},
        {"", "a\nb", "+a\n+b"},
        {"a\nb", "", "-a\n-b"},
        {"a\n", "a", "-a\n+a"},
        {"a\nb\nc\n", "a\nx\nc\n", " a\n-b\n+x\n c\n"},
        {"1\n2\n3\n4\n5\n6\n", "0\n1\n2\n3\n4\n5\n", "+0\n 1\n@ 5\n-6\n"},
        {"1\n2\n3\n4\n", "x\n2\n3\ny\n", "-1\n+x\n 2\n 3\n-4\n+y\n"},
        {"1\n2\n3\n4\n5\n", "1\n2\nx\n4\n5\n", " 2\n-3\n+x\n 4\n"},
        {"a\nb\nc\nd\n", "b\nd\ne\n", "-a\n b\n-c\n d\n+e\n"},
    };
    struct buf b = {0};

    for_each_row (i, cases) {
        buf_reset(&b);
        line_diff(text_bytes(cases[i].before), text_bytes(cases[i].after), 1,
                  print, &b);
        assert_string_equal(buf_cstr(&b), cases[i].diff);
    }
    buf_release(&b);
}

struct result {
    struct buf before;
    struct buf after;
    size_t n_same;
};

static void apply(void *arg, enum line_diff_kind kind, struct bytes line)
{
    struct result *r = arg;

    assert_true(kind != LINE_GAP);
    if (kind != LINE_NEW) {
        buf_append(&r->before, line.data, line.len);
    }
    if (kind != LINE_OLD) {
        buf_append(&r->after, line.data, line.len);
    }
    r->n_same += kind == LINE_SAME;
}

static struct buf random_text(struct property *p, size_t n)
{
    struct buf b = {0};

    while (n-- > 0) {
        buf_printf(&b, "%d\n", (int)property_below(p, 4));
    }
    return b;
}

/* Return the length of the longest common subsequence, by its definition. */
static size_t longest(const char *a, const char *b)
{
    size_t x;
    size_t y;

    if (*a == '\0' || *b == '\0') {
        return 0;
    }
    if (*a == *b) {
        return 1 + longest(a + 2, b + 2);
    }
    x = longest(a + 2, b);
    y = longest(a, b + 2);
    return x > y ? x : y;
}

PROPERTY(test_diff_is_right_and_shortest)
{
    struct buf a = random_text(p, property_below(p, 9));
    struct buf b = random_text(p, property_below(p, 9));
    struct result r = {.n_same = 0};

    buf_init(&r.before, BUF_UNLIMITED);
    buf_init(&r.after, BUF_UNLIMITED);
    line_diff(buf_bytes(&a), buf_bytes(&b), SIZE_MAX, apply, &r);
    if (strcmp(buf_cstr(&a), buf_cstr(&b)) != 0) {
        assert_string_equal(buf_cstr(&r.before), buf_cstr(&a));
        assert_string_equal(buf_cstr(&r.after), buf_cstr(&b));
        PROPERTY_EQ(p, r.n_same, longest(buf_cstr(&a), buf_cstr(&b)));
    }
    buf_release(&r.before);
    buf_release(&r.after);
    buf_release(&a);
    buf_release(&b);
}

/* The search must not read beyond the lines of the texts. Only AddressSanitizer
 * notices that. */
TEST(test_many_lines_are_inserted)
{
    struct result r = {.n_same = 0};
    struct buf b = {0};

    buf_init(&r.before, BUF_UNLIMITED);
    buf_init(&r.after, BUF_UNLIMITED);
    for (int i = 0; i < 50; i++) {
        buf_append_str(&b, "2\n1\n");
    }
    line_diff(text_bytes("1\n2\n"), buf_bytes(&b), SIZE_MAX, apply, &r);
    assert_int_equal(r.n_same, 2);
    assert_string_equal(buf_cstr(&r.before), "1\n2\n");
    assert_string_equal(buf_cstr(&r.after), buf_cstr(&b));
    buf_release(&r.before);
    buf_release(&r.after);
    buf_release(&b);
}

/* A diff of long texts must not need a table of gigabytes. */
TEST(test_long_texts)
{
    struct result r = {.n_same = 0};
    struct buf a = {0};
    struct buf b = {0};

    buf_init(&r.before, BUF_UNLIMITED);
    buf_init(&r.after, BUF_UNLIMITED);
    for (int i = 0; i < 100000; i++) {
        buf_printf(&a, "%d\n", i);
        buf_printf(&b, "%d\n", i + 1);
    }
    line_diff(buf_bytes(&a), buf_bytes(&b), SIZE_MAX, apply, &r);
    assert_int_equal(r.before.len, a.len);
    assert_int_equal(r.after.len, b.len);
    buf_release(&r.before);
    buf_release(&r.after);
    buf_release(&a);
    buf_release(&b);
}
