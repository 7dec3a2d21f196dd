/* Goal: a node's settings get the values that systemd gives to the service.
 * Method: tables of files, whose values are those of systemd 252. */

#include "src/client/systemd_env.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

/* Return the last value of the variable A, or NULL. */
static const char *value_of_a(const struct systemd_env *e)
{
    const char *found = NULL;

    for (struct bytes rest = buf_bytes(&e->pairs); rest.len > 0;) {
        bool is_a = text_is(text_cut(&rest, '\0'), "A");
        const char *value = (const char *)text_cut(&rest, '\0').data;

        found = is_a ? value : found;
    }
    return found;
}

TEST(test_values)
{
    static const char *const cases[][2] = {
        {"A=\"made/up+secret\"", "made/up+secret"},
        {" A = one two \r\n", "one two"},
        {"A=one # two", "one # two"},
        {"A=it's \"so\"", "it's \"so\""},
        {"A=$HOME;`b`", "$HOME;`b`"},
        {"A='a\\b' \"c\"d", "a\\bcd"},
        {"A=\"\\\"\\\\\\$\\n\"", "\"\\$\\n"},
        {"A=a\\ b\\\\\\ ", "a b\\ "},
        {"A=a,\\\n  b", "a,  b"},
        {"A=\"a,\\\nb\nc\"", "a,b\nc"},
        {"A=a,\\\r\nb\r\n", "a,"},
        {"A=1\n#A=2\n ;A=3\nexport A=4\nA\n", "1"},
        {"#B=1,\\\n#  2,\\\n  3\nA=1", "1"},
        {"A=1\nA=", ""},
    };

    for_each_row (i, cases) {
        struct systemd_env e;

        assert_int_equal(
            systemd_env_parse("f", text_bytes(cases[i][0]), &e, NULL), 0);
        assert_string_equal(value_of_a(&e), cases[i][1]);
        systemd_env_release(&e);
    }
}

TEST(test_ignored_lines_are_named)
{
    struct systemd_env e;

    assert_int_equal(systemd_env_parse("f",
                                       text_bytes("\xef\xbb\xbf"
                                                  "AWS_A=secret\n"
                                                  "export PATH=/bin\n"
                                                  "export AWS_B=secret\n"),
                                       &e, NULL),
                     0);
    assert_int_equal(e.pairs.len, 0);
    assert_string_equal(buf_cstr(&e.warnings),
                        "f: line 1 is ignored, as it is by systemd: save the "
                        "file without a byte order mark\n"
                        "f: line 3 is ignored, as it is by systemd: write "
                        "NAME=VALUE, without \"export\"\n");
    systemd_env_release(&e);
}

TEST(test_refused_files)
{
    static const struct {
        const char *text;
        size_t len;
        const char *says;
    } cases[] = {
        {"A=1\nB=\xfc", 7, "line 2 is not in UTF-8"},
        {"A\0=\0", 4, "a byte that is 0"},
        {"\n# a\\\nA=1", 9, "line 2 is a comment that ends with a backslash"},
    };

    for_each_row (i, cases) {
        struct bytes text = {(const uint8_t *)cases[i].text, cases[i].len};
        struct systemd_env e;
        struct errmsg em;

        assert_int_equal(systemd_env_parse("f", text, &e, &em), ERR_INVALID);
        assert_contains(em.text, cases[i].says);
        systemd_env_release(&e);
    }
}
