/* Goal: every code has its text, and long messages are cut. Method: the whole
 * table of codes, and messages of all lengths around the size of an errmsg. */

#include "src/base/err.h"

#include <errno.h>

#include "tests/lib/test.h"

TEST(test_codes_are_distinct_and_negative)
{
    static const int codes[] = {
#define X(name, text) name,
        ERR_MAP(X)
#undef X
    };
    for_each_row (i, codes) {
        assert_int_equal(codes[i], -10001 - (int)i);
    }
}

TEST(test_texts)
{
    static const struct {
        int rc;
        const char *want;
    } cases[] = {
#define X(name, text) {name, text},
        ERR_MAP(X)
#undef X
            {-ENOENT, "No such file or directory"},
        {-EPERM, "Operation not permitted"},
        {0, "no error"},
        {17, "no error"},
        {-5000, "unknown error"},
        {-1000000, "unknown error"},
    };

    for_each_row (i, cases) {
        assert_string_equal(err_str(cases[i].rc), cases[i].want);
    }
}

TEST(test_set_text_prefix)
{
    struct errmsg em;

    assert_int_equal(errmsg_set(&em, ERR_CRC_MISMATCH, "offset %d", 4096),
                     ERR_CRC_MISMATCH);
    assert_string_equal(em.text, "offset 4096: crc mismatch");
    assert_int_equal(errmsg_prefix(&em, ERR_DAMAGED, "wal/%d.wal", 7),
                     ERR_DAMAGED);
    assert_string_equal(em.text, "wal/7.wal: offset 4096: crc mismatch");
    assert_int_equal(errmsg_text(&em, -EIO, "as it is"), -EIO);
    assert_string_equal(em.text, "as it is");
}

TEST(test_null_is_accepted)
{
    assert_int_equal(errmsg_set(NULL, -EIO, "x"), -EIO);
    assert_int_equal(errmsg_text(NULL, -EIO, "x"), -EIO);
    assert_int_equal(errmsg_prefix(NULL, -EIO, "x"), -EIO);
}

TEST(test_own_text_as_argument)
{
    struct errmsg em;

    (void)errmsg_text(&em, -EIO, "inner");
    (void)errmsg_set(&em, ERR_EOF, "outer (%s)", em.text);
    assert_string_equal(em.text, "outer (inner): end of data");
}

TEST(test_long_texts_are_cut)
{
    char context[600];
    struct errmsg em;

    for (size_t len = 480; len < sizeof(context); len++) {
        memset(context, 'a', len);
        context[len] = '\0';
        (void)errmsg_set(&em, ERR_EOF, "%s", context);
        size_t full = len + strlen(": end of data");
        size_t want = full < sizeof(em.text) ? full : sizeof(em.text) - 1;
        assert_int_equal(strlen(em.text), want);

        (void)errmsg_prefix(&em, ERR_EOF, "p");
        assert_memory_equal(em.text, "p: aaa", 6);
        want = want + 3 < sizeof(em.text) ? want + 3 : sizeof(em.text) - 1;
        assert_int_equal(strlen(em.text), want);
    }
}

TEST(test_advice_stays_whole)
{
    static const char advice[] = ": run raftexample recover /var/lib/db";
    char path[sizeof(struct errmsg)];

    for (size_t len = 0; len < 490; len++) {
        struct errmsg em;

        memset(path, 'p', len);
        path[len] = '\0';
        (void)errmsg_text(&em, 0, "open %s: damaged", path);
        bool fits = strlen(em.text) + strlen(advice) < sizeof(em.text);

        assert_int_equal(errmsg_add_advice(&em, -EIO, "%s", advice), -EIO);
        assert_memory_equal(em.text, "open ", 5);
        assert_contains(em.text,
                        ": damaged: run raftexample recover /var/lib/db");
        assert_int_equal(strstr(em.text, "...") == NULL, fits);
    }
}

TEST(test_advice_splits_no_character)
{
    for (int shift = 0; shift < 4; shift++) {
        struct errmsg em = {{0}};

        for (size_t i = 0; i < 250; i++) {
            memcpy(em.text + 2 * i, "\xc3\xa4", 2);
        }
        (void)errmsg_add_advice(&em, 0, "%*s", 100 + shift, "");
        assert_contains(em.text, "\xc3\xa4...\xc3\xa4");
    }
}
