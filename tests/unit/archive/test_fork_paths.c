/* Goal: a path that is listed, suggested or named selects one fork, also if
 * files are lost. Method: imagined machines write the files directly. */

#include "src/archive/restorable_ranges.h"

#include "tests/unit/archive/machines.h"

/* The memory of a machine was copied, so two processes write one folder. */
TEST(test_a_choice_names_no_folder_that_has_both_forks)
{
    struct process *p = found();
    struct process *twin = start(SHOP, p);

    xfree(twin->dir);
    twin->dir = xstrdup(p->dir);
    put(p, 20, "original");
    finish(p, 40);
    put(twin, 20, "twin");
    finish(twin, 22);
    twin = start(SHOP, twin);
    put(twin, 30, "later");
    finish(twin, 40);
    refuse("ar", LAST, 2);
    follow_choices();
}

/* Only a base is left of the copy. It is the newest one, and leads nowhere. */
TEST(test_a_base_beside_whole_files_is_no_part_of_them)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(copy, 20, "copy");
    write_base(copy, 21);
    for (int second = 20; second <= 30; second += 10) {
        put(p, second, "original");
        finish(p, second + 5);
        refuse("ar", LAST, 2);
        expect(p->dir, LAST, "original");
    }
}

/* Two restores lead to the same revision. */
TEST(test_a_revision_of_two_clusters_is_a_choice)
{
    struct process *p = found();
    struct process *trial = restore(BANK, p, 1000);
    struct archive_query q = {.dir = "ar", .at.revision = 1000};

    put(p, 20, "2");
    finish(p, 21);
    finish(trial, 30);
    p = restore("c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2", p, 1000);
    put(p, 40, "3");
    finish(p, 50);
    assert_int_equal(read_query(q, LAST), ERR_NOT_FOUND);
    assert_int_equal(got.n_choices, 2);
    follow_choices();
}

/* The parent's files lead to the restored revision, but in another fork. */
TEST(test_the_first_state_is_not_listed_if_a_fork_has_it)
{
    struct process *p = found();
    struct process *again = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 21);
    put(again, 30, "lost");
    finish(again, 31);
    delete_last(again);
    p = restore(BANK, again, 1000);
    put(again, 40, "3");
    finish(again, 41);
    put(p, 50, "4");
    write_base(p, 51);
    finish(p, 60);
    expect_spans("ar/" BANK, "52-60");
}

/* At that second, the copy still had a state from the original's folder. */
TEST(test_a_choice_across_a_gap_selects_its_own_fork)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 15, "original");
    finish(p, 90);
    put(copy, 20, "copy");
    finish(copy, 22);
    put(copy, 30, "lost");
    struct process *later = start(SHOP, copy);

    later->file.since = 0;
    put(later, 40, "later");
    finish(later, 42);
    refuse(later->dir, 18, 2);
    assert_string_equal(got.choices[0].dir, copy->dir);
    follow_choices();
    expect(copy->dir, 18, "1");
}

/* The first run has lost its beginning, and two forks follow it after a gap. */
TEST(test_a_folder_without_a_state_leads_to_other_runs)
{
    struct process *p = start(SHOP, NULL);

    put(p, 5, "lost");
    finish(p, 6);
    delete_last(p);
    put(p, 10, "without a base");
    finish(p, 12);
    put(p, 15, "lost, too");
    struct process *later = start(SHOP, p);
    struct process *copy = start(SHOP, p);

    later->file.since = copy->file.since = BEGIN + 16;
    write_base(later, 20);
    put(later, 30, "original");
    finish(later, 31);
    write_base(copy, 20);
    put(copy, 30, "copy");
    finish(copy, 31);
    refuse(p->dir, 11, 2);
    follow_choices();
}

/* Write a folder that goes on after a gap, while a machine that was set back
 * continues the files before that gap. Returns the folder's process. */
static struct process *fork_before_gap(void)
{
    struct process *p = found();
    struct process *again = start(SHOP, p);

    put(p, 20, "deleted");
    finish(p, 21);
    delete_last(p);
    put(p, 30, "original");
    finish(p, 31);
    put(again, 50, "fork");
    finish(again, 60);
    return p;
}

TEST(test_a_folder_with_a_gap_is_not_continued_by_a_fork)
{
    struct process *p = fork_before_gap();
    struct archive_query q = {.dir = p->dir, .at.revision = p->at.revision - 1};

    write_base(p, 32);
    finish(p, 40);
    refuse(p->dir, 11, 2);
    follow_choices();
    expect(p->dir, 35, "original");
    expect(p->dir, LAST, "original");
    assert_int_equal(read_query(q, LAST), ERR_NOT_FOUND);
    follow_choices();
    for (int second = 25; second <= 55; second += 30) {
        refuse(p->dir, second, 2);
        follow_choices();
    }
}

TEST(test_a_folder_without_a_last_state_does_not_fall_back_to_a_fork)
{
    refuse(fork_before_gap()->dir, LAST, 1);
    assert_contains(em.text, "has a gap");
    follow_choices();
}

/* The gap and the later files have only changes of users. */
TEST(test_a_folder_with_a_gap_at_one_revision_is_not_continued_by_a_fork)
{
    struct process *p = found();
    struct process *again = start(SHOP, p);

    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 21);
    delete_last(p);
    write_base(p, 22);
    finish(p, 40);
    put(again, 50, "fork");
    finish(again, 60);
    refuse(p->dir, 55, 2);
    follow_choices();
    expect(p->dir, LAST, "1");
    assert_true(has_anna());
}

/* The copy has changed the key while the original was still quiet. */
TEST(test_a_folder_with_a_gap_gives_no_second_of_a_fork)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 21);
    finish(p, 40);
    put(p, 45, "deleted");
    finish(p, 46);
    delete_last(p);
    put(p, 50, "original");
    finish(p, 51);
    refuse(p->dir, 30, 1);
    assert_string_equal(got.choices[0].dir, copy->dir);
    expect(copy->dir, 11, "1");
}
