/* Goal: a moment is given as a revision or a time; without either it is the
 * last state. A suggested command can be copied into a shell, and differs from
 * the typed one only in the archive, the moment and the member. */

#include "src/cli/common/archive_moment.h"

#include "src/cli/command_line.h"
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

static void expect(struct archive_moment at, uint64_t id, const char *want)
{
    static char archive[] = "ar";
    char *argv[] = {"raftexample", "restore", archive,     "--at=10m",
                    "--id",        "1",       "--cluster", "http://a:1",
                    "--data-dir",  "ar",      "it's"};
    const struct command_line c = {.command =
                                       &(struct cli_command){.name = "restore"},
                                   .argv = argv,
                                   .argc = ARRAY_LEN(argv),
                                   .words = {archive}};
    struct buf b = {0};

    archive_moment_suggest(&c, "ar/my cluster", at, id, &b);
    assert_string_equal(buf_cstr(&b), want);
    buf_release(&b);
}

/* With RAFTEXAMPLE_URL, `export cluster` would have two meanings. */
TEST(test_a_folder_of_the_working_directory_keeps_the_dot)
{
    static char archive[] = ".";
    char *argv[] = {"raftexample", "export", archive};
    const struct command_line c = {.command =
                                       &(struct cli_command){.name = "export"},
                                   .argv = argv,
                                   .argc = ARRAY_LEN(argv),
                                   .words = {archive}};
    AUTO_BUF b = {};

    archive_moment_suggest(&c, "cluster", (struct archive_moment){}, 0, &b);
    assert_string_equal(buf_cstr(&b), "  raftexample export ./cluster\n");
}

TEST(test_a_command_for_another_member)
{
    expect(
        (struct archive_moment){.second = 1797948000}, 2,
        "  raftexample restore 'ar/my cluster' --at 2026-12-22T14:00:00Z --id "
        "2 --cluster http://a:1 --data-dir ar 'it'\\''s'\n");
    expect((struct archive_moment){.revision = 7}, 0,
           "  raftexample restore 'ar/my cluster' --at 7 --id 1 --cluster "
           "http://a:1 --data-dir ar 'it'\\''s'\n");
    expect((struct archive_moment){0}, 0,
           "  raftexample restore 'ar/my cluster' --id 1 --cluster http://a:1 "
           "--data-dir ar 'it'\\''s'\n");
}
