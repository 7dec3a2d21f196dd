/* Goal: times are converted to UTC before they are sent to a node, and only
 * lines of a history are printed. Method: texts, and lines of other kinds. */

#include "src/cli/history/changes.h"

#include <stdlib.h>
#include <time.h>

#include "src/base/text.h"
#include "src/client/http_call.h"
#include "tests/lib/test.h"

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
