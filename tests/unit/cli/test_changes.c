/* Goal: times are converted to UTC before they are sent to a node, and only
 * lines of a history are printed. A change in an archive means the same as one
 * that a node has sent. Method: texts, lines of other kinds, and random
 * changes. */

#include "src/cli/history/changes.h"

#include <stdlib.h>
#include <time.h>

#include "src/base/text.h"
#include "src/client/http_call.h"
#include "tests/lib/property.h"

/* As for an archive, times are by the clock of this machine. */
static const struct endpoint nowhere = {.url = NULL};

TEST(test_moments)
{
    static const struct {
        const char *text;
        const char *sent;
    } cases[] = {
        {"0", "0"},
        {"18446744073709551615", "18446744073709551615"},
        {"2026-12-21 14:02", "2026-12-21T14:02:00+01:00"},
        {"2026-12-21T14:02:30+03:00", "2026-12-21T14:02:30+03:00"},
        {"2026-12-21T14:02:30Z", "2026-12-21T14:02:30Z"},
    };
    char out[HISTORY_MOMENT_SIZE];

    (void)setenv("TZ", "CET-1", 1);
    tzset();
    for_each_row (i, cases) {
        struct errmsg em = {{0}};

        assert_int_equal(
            history_moment(&nowhere, "--to", cases[i].text, out, &em), 0);
        assert_string_equal(out, cases[i].sent);
    }
}

/* 10m is an age, not a time of day. */
TEST(test_ages_become_times)
{
    char out[HISTORY_MOMENT_SIZE];

    (void)setenv("TZ", "CET-1", 1);
    tzset();
    assert_int_equal(history_moment(&nowhere, "--since", "10m", out, NULL), 0);
    assert_int_equal(strlen(out), strlen("2026-12-21T14:02:00+01:00"));
    assert_int_equal(out[10], 'T');
}

TEST(test_lines_that_are_not_printed)
{
    struct history_printer p;
    struct errmsg em = {{0}};

    history_printer_init(&p, false, 0);
    assert_int_equal(history_print(&p, text_bytes("{}"), &em), ERR_MALFORMED);
    assert_int_equal(p.n, 0);
    assert_int_equal(
        history_print(&p, text_bytes("{\"key\":\"/a\",\"revision\":2}"), &em),
        0);
    assert_int_equal(p.n, 1);
    history_printer_release(&p);
}

static struct bytes random_text(struct property *p)
{
    static const char *const texts[] = {"", "a", "\"\n", "\xff"};

    return text_bytes(texts[property_below(p, ARRAY_LEN(texts))]);
}

static struct kv_pair random_pair(struct property *p)
{
    struct kv_pair pair = {.key = text_bytes("/a"), .value = random_text(p)};

    pair.ttl = property_below(p, 2);
    return pair;
}

/* Append all that the commands use of a line. */
static void describe(struct buf *b, const struct change_line *l)
{
    const struct buf *texts[] = {&l->key, &l->value, &l->before, &l->time,
                                 &l->by};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        text_put_quoted(b, buf_bytes(texts[i]));
    }
    buf_printf(b, " %d %d %d %d %d %d", l->has_value, l->has_before,
               l->is_expiry, l->is_kept, (int)l->revision, (int)l->ttl);
}

PROPERTY(test_a_change_of_an_archive_is_like_one_of_a_node)
{
    enum change_view view = (enum change_view)property_below(p, 3);
    struct revision_origin origin = {.author = random_text(p)};
    struct kv_change c = {.revision = 7, .pair = random_pair(p)};
    struct history_printer printer;
    struct buf json = {0};
    struct buf texts[2] = {{0}};

    origin.second = property_below(p, 2) == 0 ? 0 : 1797948000;
    origin.is_expiry = property_below(p, 2) == 0;
    c.before = random_pair(p);
    c.has_before = property_below(p, 2) == 0;
    c.is_deletion = property_below(p, 2) == 0;
    change_json_put(&json, NULL, &c, origin, view);
    history_printer_init(&printer, false, 0);
    assert_int_equal(history_print(&printer, buf_bytes(&json), NULL), 0);
    describe(&texts[0], &printer.line);
    assert_int_equal(history_print_change(&printer, &c, origin, view, NULL), 0);
    describe(&texts[1], &printer.line);
    assert_string_equal(buf_cstr(&texts[1]), buf_cstr(&texts[0]));
    history_printer_release(&printer);
    buf_release(&texts[0]);
    buf_release(&texts[1]);
    buf_release(&json);
}
