/* Goal: a typo leads to the name that was meant, and another word to none.
 * Method: a table of typed words, compared with one list of names. */

#include "src/server/typo.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

TEST(test_typos_and_other_words)
{
    static const char *const names[] = {"ls", "changes", "token", "tokens",
                                        "data-dir"};
    static const struct {
        const char *typed;
        const char *meant; /* "": none */
    } cases[] = {
        {"chnages", "changes"},
        {"change", "changes"},
        {"cahngez", "changes"},
        {"DATA_DIR", "data-dir"},
        {"datadir", "data-dir"},
        {"toknes", "tokens"},
        {"token", "token"},
        {"sl", "ls"},
        {"l", ""},
        {"", ""},
        {"cp", ""},
        {"charges!!", ""},
        {"changes-changes-changes-changes-changes-changes-changes-changes-"
         "changes",
         ""},
    };

    for_each_row (i, cases) {
        struct typo t = {.typed = text_bytes(cases[i].typed)};

        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
            typo_compare(&t, names[k]);
        }
        assert_string_equal(t.meant == NULL ? "" : t.meant, cases[i].meant);
    }
}
