/* Goal: a proposed command can be copied into a shell, and differs from the
 * typed one only in the archive, the moment and the member. */

#include "src/cli/suggest.h"

#include "src/cli/command_line.h"
#include "tests/lib/test.h"

static void expect(struct archive_moment at, uint64_t id, const char *want)
{
    static char archive[] = "ar";
    char *argv[] = {"raftexample", "restore", archive,     "--at=10m",
                    "--id",        "1",       "--cluster", "http://a:1",
                    "--data-dir",  "ar",      "it's"};
    const struct command_line c = {
        .argv = argv, .argc = ARRAY_LEN(argv), .words = {archive}};
    struct suggest t = {&c, "at"};
    struct buf b;

    buf_init(&b, BUF_UNLIMITED);
    suggest_print(&t, "ar/my cluster", &at, id, &b);
    assert_string_equal(buf_cstr(&b), want);
    buf_release(&b);
}

TEST(test_a_command_for_another_member)
{
    expect((struct archive_moment){.second = 1797948000}, 2,
           "raftexample restore 'ar/my cluster' --at 2026-12-22T14:00:00Z --id "
           "2 --cluster http://a:1 --data-dir ar 'it'\\''s'");
    expect((struct archive_moment){.revision = 7}, 0,
           "raftexample restore 'ar/my cluster' --at 7 --id 1 --cluster "
           "http://a:1 --data-dir ar 'it'\\''s'");
    expect((struct archive_moment){0}, 0,
           "raftexample restore 'ar/my cluster' --id 1 --cluster http://a:1 "
           "--data-dir ar 'it'\\''s'");
}
