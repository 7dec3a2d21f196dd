/* Goal: a message shows no checksum from the name of a file, and keeps all
 * else. Method: real names, whole and cut off at each byte. */

#include "src/archive/redact.h"

#include "src/archive/file_names.h"
#include "src/base/alloc.h"
#include "tests/lib/test.h"

static const struct archive_file changes = {.number = 7,
                                            .from = {41, 0xabababababababab},
                                            .to = {42, 0xfdfdfdfdfdfdfdfd},
                                            .since = 1797948000,
                                            .until = 1797948001};

TEST(test_sums_become_stars)
{
    struct archive_file base = changes;

    base.is_base = true;
    char *first = archive_file_name("x/y", &changes);
    char *second = archive_file_name("x/y", &base);
    char *text = xasprintf("read %s: denied; see %s", first, second);

    archive_hide_sums(text);
    assert_string_equal(text,
                        "read x/y/changes-00000007-41-*-42-*-20261222T140000Z-"
                        "20261222T140001Z.gz: denied; see "
                        "x/y/base-00000007-42-*-20261222T140001Z.gz");
    xfree(first);
    xfree(second);
    xfree(text);
}

TEST(test_names_that_are_cut_off)
{
    char *name = archive_file_name("x/y", &changes);

    for (int len = 0; name[len] != '\0'; len++) {
        char *text = xasprintf("%.*s", len, name);

        archive_hide_sums(text);
        assert_null(strstr(text, "-a"));
        assert_null(strstr(text, "-f"));
        xfree(text);
    }
    xfree(name);
}

TEST(test_other_text_stays)
{
    static const char same[] = "database-1/1/changes-12.gz base- changes-- "
                               "1/base-12-20261222T140001Z.gz";
    char *text = xstrdup(same);

    archive_hide_sums(text);
    assert_string_equal(text, same);
    xfree(text);
}
