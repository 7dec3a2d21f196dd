/* Goal: if several timelines may be meant, a reader is asked, and the question
 * offers only those that matter. Method: imagined machines write the files
 * directly. */

#include "tests/unit/archive/machines.h"

#define THIRD "c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2"

/* The original writes "1", "2" and "3". It is restored twice to the state "1".
 * The first restored cluster writes "B", and the second, which we return,
 * "C". */
static struct process *restore_twice(void)
{
    struct process *a = found();
    struct process *b = restore(BANK, a, 1000);
    struct process *c = restore(THIRD, a, 2000);

    put(a, 20, "2");
    put(a, 30, "3");
    finish(a, 32);
    finish(b, 100);
    put(b, 110, "B");
    finish(b, 120);
    finish(c, 200);
    put(c, 210, "C");
    finish(c, 220);
    return c;
}

/* Let the machine of `p` write, set it back, and let it write again. */
static void roll_back(struct process *p)
{
    struct process *back = start(p->head.cluster, p);

    put(p, 300, "secret");
    finish(p, 302);
    put(back, 310, "other secret");
    finish(back, 312);
}

struct listing {
    struct archive_moment until;
    struct buf values;
};

static void list_value(void *arg, const struct kv_change *c, int64_t second,
                       struct bytes)
{
    struct listing *l = arg;

    if (moment_is_last(&l->until) || second < l->until.second ||
        c->revision <= l->until.revision) {
        buf_append(&l->values, c->pair.value.data, c->pair.value.len);
    }
}

static struct archive_moment at_second(int64_t second)
{
    return (struct archive_moment){.second = BEGIN + second};
}

static struct archive_moment at_revision(uint64_t revision)
{
    return (struct archive_moment){.revision = revision};
}

static constexpr struct archive_moment END = {};

/* Check the values that `changes` lists. NULL means that it asks instead. */
static void expect_list(const char *dir, struct archive_moment since,
                        struct archive_moment until, const char *values)
{
    struct listing l = {.until = until};
    const struct archive_query q = {.dir = dir,
                                    .since = since,
                                    .until = until,
                                    .cb = list_value,
                                    .arg = &l};

    test_row("%s lists %s", dir, values == nullptr ? "nothing" : values);
    int rc = read_query(q, LAST);

    assert_string_equal(buf_cstr(&l.values), values == nullptr ? "" : values);
    assert_int_equal(rc, values == nullptr ? ERR_NOT_FOUND : 0);
    assert_int_equal(got.is_ambiguous, values == nullptr);
    buf_release(&l.values);
}

static bool is_marked(size_t choice)
{
    return strstr(got.choices[choice].text, "replaced by a restore") != nullptr;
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

TEST(test_a_period_of_one_timeline_needs_no_question)
{
    (void)restore_twice();
    expect_list("ar", at_second(105), at_second(115), "B");
    expect_list("ar", at_revision(1000), at_revision(1001), "B");
    expect_list("ar", at_second(5), at_second(50), "123");
    expect_list("ar", at_revision(2), at_revision(4), "23");
    expect_list("ar", at_second(150), END, "C");
    expect_list("ar", at_revision(2000), END, "C");
}

TEST(test_a_period_with_discarded_changes_is_a_question)
{
    (void)restore_twice();
    expect_list("ar", at_second(5), at_second(115), nullptr);
    assert_int_equal(got.n_choices, 2);
    expect_list("ar", at_revision(1), END, nullptr);
    expect_list("ar", at_second(5), END, nullptr);
    assert_int_equal(got.n_choices, 3);
}

TEST(test_a_list_has_the_changes_of_one_timeline)
{
    (void)restore_twice();
    expect_list("ar/" SHOP, at_second(5), END, "123");
    expect_list("ar/" BANK, at_second(5), END, "1B");
    expect_list("ar/" THIRD, at_second(5), END, "1C");
    assert_contains(buf_cstr(&got.notes),
                    "made from revision 2 of ar/" SHOP "\n");
}

TEST(test_a_restore_of_the_last_state_continues_the_list)
{
    struct process *p = restore(BANK, found(), 1000);

    put(p, 110, "B");
    finish(p, 120);
    expect_list("ar", at_second(5), END, "1B");
}

TEST(test_replaced_timelines_are_offered_only_for_their_changes)
{
    roll_back(restore_twice());
    refuse("ar", LAST, 2);
    follow_choices();
    expect_list("ar", at_second(290), END, nullptr);
    assert_int_equal(got.n_choices, 2);
    expect_list("ar", at_second(105), END, nullptr);
    assert_int_equal(got.n_choices, 3);
    assert_string_equal(got.choices[0].dir, "ar/" BANK);
    assert_true(is_marked(0));
    assert_false(is_marked(1));
    assert_false(is_marked(2));
}

/* No wait would help, because the cluster never writes to that directory. */
TEST(test_an_undo_from_the_parent_is_sent_to_the_whole_archive)
{
    struct process *p = restore_twice();
    struct listing l = {};
    struct archive_query q = {.dir = "ar/" SHOP,
                              .since = at_revision(2),
                              .cb = list_value,
                              .arg = &l,
                              .own = {THIRD, p->at}};

    assert_int_equal(read_query(q, LAST), ERR_NOT_FOUND);
    assert_false(got.is_behind);
    assert_int_equal(got.n_choices, 1);
    assert_string_equal(got.choices[0].dir, "ar");
    assert_int_equal(got.choices[0].at.revision, 2);
    q.dir = "ar";
    assert_int_equal(read_query(q, LAST), 0);
    assert_string_equal(buf_cstr(&l.values), "C");
    buf_release(&l.values);
}
