/* Goal: a file gets the values that systemd gives to a service, and we notice
 * each line that may be meant otherwise. Method: a table of files, whose values
 * are those of systemd 252. */

#include "src/client/systemd_env.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

TEST(test_values_and_doubts)
{
    static const struct {
        const char *text;
        const char *value; /* of the first assignment, which is to A */
        const char *doubt;
    } cases[] = {
        {"A=\"made/up+secret\"", "made/up+secret", nullptr},
        {" A = one two \r\n", "one two", nullptr},
        {"A=\"\\\"\\\\\\$\\n\"", "\"\\$\\n", nullptr},
        {"A=a\\ b\\\\\\ ", "a b\\ ", nullptr},
        {"A=a=1,\\\n  b=2, c=3", "a=1,  b=2, c=3", nullptr},
        {"A=\"a,\\\nb\nc\"", "a,b\nc", nullptr},
        {"A=a,\\\r\nb\r\n", "a,", nullptr},
        {"A='$a\\b; # \"' ", "$a\\b; # \"", nullptr},
        {"A=#a#b~", "#a#b~", nullptr},
        {"#A=2\n ;A=3\nA=", "", nullptr},
        {"#B=1,\\\n#  2\nA=1", "1", nullptr},
        {"# a\\\n\nA=1", "1", nullptr},
        {"# a\\\nA=1", "1", "ends with a backslash"},
        {"A=one # two", "one # two", "has a comment"},
        {"A= # none", "# none", "has a comment"},
        {"A='one' # it's", "one# it's", "has a comment"},
        {"A=it's \"so\"", "it's \"so\"", "has quotes"},
        {"A='a\\b' \"c\"d", "a\\bcd", "has quotes"},
        {"A='a\nB=1", "a\nB=1", "has quotes"},
        {"A=$HOME", "$HOME", "would expand"},
        {"A=\"`b`\"", "`b`", "would expand"},
        {"A=~/a", "~/a", "would expand"},
        {"A=1 B=2", "1 B=2", "another variable"},
        {"A=1;", "1;", "another variable"},
        {"A=\xfc", "\xfc", "not in UTF-8"},
    };

    for_each_row (i, cases) {
        struct systemd_env e = {.rest = text_bytes(cases[i].text)};

        assert_true(systemd_env_next(&e));
        assert_string_equal(buf_cstr(&e.name), "A");
        assert_string_equal(buf_cstr(&e.value), cases[i].value);
        assert_int_equal(e.doubt != nullptr, cases[i].doubt != nullptr);
        if (e.doubt != nullptr) {
            assert_contains(e.doubt, cases[i].doubt);
        }
        systemd_env_release(&e);
    }
}

TEST(test_names_and_line_numbers)
{
    static const struct {
        size_t line;
        const char *name;
        bool is_exported;
    } lines[] = {
        {2, "A", true}, {4, "export", false}, {5, "", false},
        {6, "", false}, {8, "", false},       {9, "b_2", false},
    };
    struct systemd_env e = {
        .rest = text_bytes("\nexport\tA='1\n'\nexport=1\nword\na.b=1\\\nC=2\n"
                           "2b=1\nb_2=1\n# end\\\n")};

    for_each_row (i, lines) {
        assert_true(systemd_env_next(&e));
        assert_int_equal(e.line, lines[i].line);
        assert_string_equal(buf_cstr(&e.name), lines[i].name);
        assert_int_equal(e.is_exported, lines[i].is_exported);
        assert_int_equal(e.doubt != nullptr, e.name.len == 0);
    }
    assert_false(systemd_env_next(&e));
    systemd_env_release(&e);
}
