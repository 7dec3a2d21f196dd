/* Goal: if several timelines may be meant, a reader is asked, and the question
 * offers only those that matter. Method: imagined machines write the files
 * directly. */

#include "tests/unit/archive/machines.h"

/* Let the machine of `p` write, set it back, and let it write again. */
static void roll_back(struct process *p)
{
    struct process *back = start(p->head.cluster, p);

    put(p, 300, "secret");
    finish(p, 302);
    put(back, 310, "other secret");
    finish(back, 312);
}

/* The question goes to stderr, and so into logs. */
TEST(test_the_question_has_no_values)
{
    roll_back(found());
    refuse("ar", LAST, 2);
    for (size_t i = 0; i < got.n_choices; i++) {
        assert_null(strstr(got.choices[i].text, "secret"));
    }
    assert_contains(got.choices[0].text, "\"/a\" at 2026-12-22T14:05:00Z");
    assert_contains(got.choices[1].text, "\"/a\" at 2026-12-22T14:05:10Z");
}
