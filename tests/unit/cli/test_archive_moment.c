/* Goal: a moment is given as a revision or a time; without either it is the
 * last state. Method: a table. */

#include "src/cli/archive_moment.h"

#include "tests/lib/test.h"

TEST(test_moments)
{
    static const struct {
        const char *text;
        struct archive_moment want;
    } cases[] = {
        {NULL, {0, 0}},
        {"", {0, 0}},
        {"17", {0, 17}},
        {"2026-12-22T14:00:00Z", {1797948000, 0}},
        {"2026-12-22 14:00:00Z", {1797948000, 0}},
    };

    for_each_row (i, cases) {
        struct archive_moment got = archive_moment_of(cases[i].text);

        assert_int_equal(got.second, cases[i].want.second);
        assert_int_equal(got.revision, cases[i].want.revision);
    }
}
