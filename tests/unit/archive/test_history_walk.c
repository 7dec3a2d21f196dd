/* Goal: `changes`, `undo` and `view` follow a cluster back across restores, and
 * notice each gap. Method: imagined machines write the files directly. */

#include "src/archive/history_walk.h"

#include "tests/unit/archive/machines.h"

/* Return the revision that `shown` has for a time, or 0 if it is uncertain. */
static uint64_t shown_at(int64_t second)
{
    struct revision_times_moment at =
        revision_times_at(&shown.origins, (uint64_t)(BEGIN + second));

    return at.first != at.last ? 0
           : at.first == NULL  ? kvstore_revision(shown.store)
                               : at.first->revision - 1;
}

/* The parent has lost a change. No time after it leads to a wrong state. */
TEST(test_the_timeline_of_a_restored_cluster)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    put(p, 20, "lost");
    finish(p, 30);
    finish(child, 100);
    put(child, 110, "2");
    finish(child, 120);
    expect("ar", LAST, "2");
    show("ar");
    assert_int_equal(shown.second, BEGIN + 120);
    for (int64_t s = 2; s <= 110; s++) {
        assert_int_equal(shown_at(s) == 0, s > 20 && s <= 100);
    }
}

TEST(test_the_timeline_of_a_cluster_whose_parent_runs_on)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    finish(child, 20);
    put(child, 30, "2");
    put(child, 40, "3");
    finish(child, 60);
    finish(p, 50);
    expect(child->dir, LAST, "3");
    show("ar");
    assert_int_equal(shown_at(35), 1001);
    assert_int_equal(shown_at(45), 1002);
}

/* The base was uploaded some time after its snapshot. */
TEST(test_the_timeline_after_a_late_base)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    p = start(SHOP, p);
    write_base(p, 50);
    put(p, 20, "2");
    put(p, 30, "3");
    put(p, 40, "4");
    finish(p, 60);
    expect("ar", LAST, "4");
    show("ar");
    assert_int_equal(shown_at(25), 3);
    assert_int_equal(shown_at(45), 5);
}

static void append_value(void *values, const struct kv_change *c,
                         int64_t second, struct bytes by)
{
    assert_int_equal(buf_append(values, c->pair.value.data, c->pair.value.len),
                     0);
}

/* Check the values that were written in the history of `dir`. */
static void expect_changes(const char *dir, const char *expected)
{
    struct buf values;
    struct archive_query q = {
        .dir = dir, .since.second = BEGIN, .cb = append_value, .arg = &values};

    buf_init(&values, BUF_UNLIMITED);
    assert_int_equal(read_query(q, LAST), 0);
    assert_string_equal(buf_cstr(&values), expected);
    assert_null(strstr(buf_cstr(&got.notes), "missing"));
    buf_release(&values);
}

TEST(test_changes_of_the_second_of_a_restore)
{
    struct process *old = found();

    put(old, 20, "2");
    struct process *next = restore(BANK, old, 1000);

    put(old, 20, "3");
    put(old, 21, "4");
    finish(old, 22);
    put(next, 20, "5");
    finish(next, 30);
    expect_changes("ar/" BANK, "125");
}

TEST(test_changes_before_a_restore_with_a_slow_clock)
{
    struct process *old = found();

    put(old, 20, "2");
    finish(old, 22);
    struct process *next = restore(BANK, old, 1000);

    put(next, 15, "3");
    finish(next, 30);
    expect_changes("ar/" BANK, "123");
}

/* Read the changes of `p` since a time, as `undo --from` does. */
static int read_for_undo(const struct process *p, int64_t since)
{
    struct buf values = {0};

    int rc = read_query((struct archive_query){.dir = "ar",
                                               .since.second = BEGIN + since,
                                               .cb = append_value,
                                               .arg = &values,
                                               .refuses_lost = true,
                                               .needs_times = true,
                                               .allows_gaps = true,
                                               .own = {p->head.cluster, p->at}},
                        LAST);

    buf_release(&values);
    return rc;
}

/* Only the step shows that the change is older than some moments. */
TEST(test_no_undo_of_a_change_without_a_time)
{
    struct process *p = found();

    put(p, -BEGIN, "2");
    change_user(p, 30, AUTH_USER_ADD);
    put(p, 40, "3");
    finish(p, 42);
    assert_int_equal(read_for_undo(p, 20), ERR_NOT_FOUND);
    assert_true(got.is_uncertain);
    assert_int_equal(read_for_undo(p, 35), 0);
}

TEST(test_no_undo_to_a_gap_of_the_parent)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    put(p, 20, "lost");
    finish(p, 22);
    delete_last(p);
    put(p, 30, "lost, too");
    finish(p, 32);
    put(child, 110, "2");
    finish(child, 120);
    assert_int_equal(read_for_undo(child, 11), 0);
    assert_int_equal(read_for_undo(child, 25), ERR_NOT_FOUND);
}

TEST(test_no_undo_across_the_lost_beginning_of_a_child)
{
    struct process *child = restore(BANK, found(), 1000);

    put(child, 110, "2");
    finish(child, 112);
    delete_last(child);
    write_base(child, 115);
    put(child, 120, "3");
    finish(child, 122);
    assert_int_equal(read_for_undo(child, 118), 0);
    assert_int_equal(got.missing, 0);
    assert_int_equal(read_for_undo(child, 11), 0);
    assert_int_equal(got.missing, 1001);
}

/* The only file that shows the fork is lost. */
TEST(test_no_undo_with_the_changes_of_a_copy)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "original");
    finish(p, 22);
    delete_last(p);
    change_user(p, 23, AUTH_USER_ADD);
    finish(p, 24);
    put(copy, 30, "copy");
    put(copy, 31, "more");
    finish(copy, 32);
    assert_int_equal(read_for_undo(p, 11), 0);
    assert_true(got.is_partial);
    assert_int_equal(got.missing, p->at.revision);
}

TEST(test_the_parent_is_no_fork_that_had_the_state_only_later)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "2");
    struct process *child = restore(BANK, p, 1000);

    put(p, 21, "lost");
    finish(p, 22);
    put(child, 30, "3");
    finish(child, 90);
    put(back, 60, "2");
    put(back, 61, "other");
    put(back, 62, "longer");
    finish(back, 63);
    expect(child->dir, LAST, "3");
    show(child->dir);
    assert_int_equal(shown_at(40), 1001);
}

TEST(test_a_fast_clock_of_the_parent_shifts_no_time_of_its_child)
{
    struct process *p = found();

    put(p, 35, "2");
    finish(p, 36);
    p = restore(BANK, p, 1000);
    finish(p, 20);
    put(p, 30, "3");
    put(p, 32, "4");
    finish(p, 60);
    expect(p->dir, LAST, "4");
    show(p->dir);
    assert_int_equal(shown_at(31), 1001);
    assert_int_equal(shown_at(33), 1002);
}
