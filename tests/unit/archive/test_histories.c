/* Goal: after member 3 was replaced by member 4, the URLs in an archive are
 * listed with the ids of their members, which are not their positions. */

#include "src/archive/histories.h"

#include "src/base/buf.h"
#include "tests/lib/test.h"

static struct history_folder folder(size_t history, uint64_t id, char *url)
{
    return (struct history_folder){.history = history,
                                   .about = {.member = id, .urls = url}};
}

TEST(test_members_have_ids)
{
    static char a[] = "http://a:1";
    static char b[] = "http://b:1";
    static char d[] = "http://a:12";
    static char old[] = "http://old:1";
    struct history_folder folders[] = {
        folder(0, 4, d), folder(0, 1, a),   folder(1, 3, old),
        folder(0, 2, b), folder(0, 2, old), folder(0, 5, NULL),
    };
    struct histories all = {.folders = folders,
                            .n_folders = ARRAY_LEN(folders)};
    struct buf text;

    buf_init(&text, BUF_UNLIMITED);
    histories_print_members(&all, 0, &text);
    assert_string_equal(buf_cstr(&text),
                        " 1=http://a:1,2=http://b:1,4=http://a:12");
    buf_reset(&text);
    histories_print_members(&all, 2, &text);
    assert_int_equal(text.len, 0);
    buf_release(&text);
}
