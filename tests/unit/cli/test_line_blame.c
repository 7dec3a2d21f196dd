/* Goal: the writer of each line is found, and JSON is spread over lines as on
 * the page of the keys. Method: the cases in tests/lib/samples/blame, which the
 * page passes, too. */

#include "src/cli/history/line_blame.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

#define VERSIONS_MAX 9

static char *read_cases(const char *path)
{
    static char text[20000];
    FILE *f = fopen(path, "r");
    size_t n;

    assert_non_null(f);
    n = fread(text, 1, sizeof(text) - 1, f);
    assert_int_equal(fclose(f), 0);
    text[n] = '\0';
    return text;
}

/* Cut *rest at the next `end`, and return the part before it, or NULL. */
static char *cut(char **rest, const char *end)
{
    char *part = *rest;
    char *at = part == NULL ? NULL : strstr(part, end);

    *rest = at == NULL ? NULL : at + strlen(end);
    if (at != NULL) {
        *at = '\0';
    }
    return part;
}

static void check_writers(char *versions, const char *want)
{
    struct bytes texts[VERSIONS_MAX];
    struct line_blame b;
    struct buf got = {0};
    size_t n = 0;

    for (char *text; (text = cut(&versions, " | ")) != NULL; n++) {
        assert_true(n < VERSIONS_MAX);
        for (char *p = text; (p = strchr(p, ' ')) != NULL;) {
            *p = '\n';
        }
        texts[n] = text_bytes(strcmp(text, "-") == 0 ? "" : text);
    }
    line_blame_init(&b, texts[n - 1]);
    for (size_t i = n - 1; i > 0; i--) {
        line_blame_compare(&b, texts[i - 1], i + 1);
    }
    for (size_t i = 0; i < b.n; i++) {
        buf_printf(&got, "%s%zu", i == 0 ? "" : " ",
                   b.writers[i] == 0 ? 1 : b.writers[i]);
    }
    assert_string_equal(buf_cstr(&got), want);
    buf_release(&got);
    line_blame_release(&b);
}

TEST(test_writers_of_lines)
{
    char *rest = read_cases("tests/lib/samples/blame/lines");
    size_t n = 0;

    for (char *row; (row = cut(&rest, "\n")) != NULL;) {
        char *versions = cut(&row, " => ");

        if (row != NULL && versions[0] != '#') {
            check_writers(versions, row);
            n++;
        }
    }
    assert_true(n > 10);
}

TEST(test_spread_json)
{
    char *rest = read_cases("tests/lib/samples/blame/spread");
    struct buf b = {0};

    for (char *want; (want = cut(&rest, "\n\n")) != NULL;) {
        const char *text = cut(&want, "\n");
        size_t len = strlen(want);

        want[len - (want[len - 1] == '\n')] = '\0';
        buf_reset(&b);
        line_blame_spread_json(&b, text_bytes(text));
        assert_string_equal(buf_cstr(&b), want);
    }
    buf_release(&b);
}
