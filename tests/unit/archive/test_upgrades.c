/* Goal: a run continues from one form of files to the other, unless their
 * changes differ. Method: imagined machines write the files directly. */

#include "src/archive/legacy_format.h"

#include "tests/unit/archive/machines.h"

TEST(test_an_old_archive_is_continued)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    write_old(old, "ar/" SHOP "/1");
    struct process *p = upgrade(old, 20);

    put(p, 30, "2");
    finish(p, 40);
    /* Another member still has the earlier release. */
    put(old, 30, "2");
    put(old, 50, "3");
    for (int i = 0; i < 2; i++) {
        expect("ar", 15, "1");
        expect("ar", 35, "2");
        expect("ar", LAST, i == 0 ? "2" : "3");
        assert_int_equal(got.notes.len, 0);
        assert_true(i == 1 || has_anna());
        write_old(old, i == 0 ? "ar/" SHOP "/2" : "elsewhere");
    }
}

TEST(test_a_machine_that_was_set_back_before_its_upgrade)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    struct process *p = upgrade(old, 100);

    put(old, 20, "lost");
    put(old, 30, "lost");
    write_old(old, "ar/" SHOP "/1");
    write_base(p, 100);
    put(p, 110, "2");
    finish(p, 120);
    refuse("ar", LAST, 2);
    follow_choices();
    expect(p->dir, LAST, "2");
    expect("ar", 25, "lost");
}

/* A member is upgraded, writes `first`, and returns to the earlier release.
 * That has the value "2" at this revision, and goes on. Then it is upgraded
 * again. */
static void upgrade_twice(const char *first, bool has_overlap)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    struct process *p = upgrade(old, 15);

    write_base(p, 16);
    put(p, 20, first);
    finish(p, 22);
    put(old, strcmp(first, "2") == 0 ? 20 : 30, "2");
    put(old, 40, "3");
    put(old, 45, "4");
    p = upgrade(old, 50);
    write_base(p, 51);
    put(p, 60, "5");
    put(p, 70, "6");
    finish(p, 80);
    if (has_overlap) {
        put(old, 60, "5");
    }
    write_old(old, "ar/" SHOP "/1");
}

TEST(test_a_downgrade_between_two_upgrades)
{
    for (int i = 0; i < 2; i++) {
        tear_down(state);
        set_up(state);
        upgrade_twice("2", i == 1);
        expect("ar", LAST, "6");
        expect("ar", 21, "2");
        expect("ar", 42, "3");
        expect("ar", 65, "5");
    }
}

TEST(test_a_disk_that_was_set_back_between_two_upgrades)
{
    for (int i = 0; i < 2; i++) {
        tear_down(state);
        set_up(state);
        upgrade_twice("lost", i == 1);
        refuse("ar", 21, 2);
        expect("ar/" SHOP "/1", 35, "2");
        refuse("ar", LAST, 2);
        follow_choices();
        expect(processes[2].dir, LAST, "6");
    }
}
