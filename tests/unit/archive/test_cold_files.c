/* Goal: a query reads few files, and only those that it needs can stop it.
 * Method: imagined machines write the files directly. */

#include "src/archive/point_in_time.h"

#include "tests/unit/archive/cold_storage.h"

/* Two members end their files at different points, and one of them restarts. A
 * base follows at the second 100. */
static void write_two_members(void)
{
    struct process *a = found();
    struct process *b = found();

    put(a, 20, "2");
    finish(a, 21);
    put(b, 20, "2");
    put(b, 30, "3");
    finish(b, 31);
    b = start(SHOP, b);
    write_base(b, 100);
    put(b, 110, "4");
    finish(b, 120);
}

TEST(test_cold_files_before_the_base_are_not_needed)
{
    write_two_members();
    for (int64_t second = 0; second < 100; second += 5) {
        freeze_until(second);
        expect("ar", LAST, "4");
        assert_int_equal(got.notes.len, 0);
        expect("ar", 105, "3");
    }
}

TEST(test_a_cold_file_that_is_needed_is_the_error)
{
    const struct archive_query q = {.dir = "ar"};

    write_two_members();
    freeze_until(50);
    assert_int_equal(read_query(q, 25), -EREMOTE);
    freeze_until(100);
    assert_int_equal(read_query(q, LAST), -EREMOTE);
}

/* Only the cold heads show that these clusters are a family. */
TEST(test_cold_ancestors_are_not_needed)
{
    struct process *p = restore(BANK, found(), 1000);

    put(p, 20, "2");
    finish(p, 22);
    p = restore("c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2", p, 2000);
    write_base(p, 100);
    put(p, 110, "3");
    finish(p, 120);
    freeze_until(50);
    expect("ar", LAST, "3");
}

static const int lasting_errors[] = {-EACCES, -EIO, -EBADMSG, -ESTALE};

TEST(test_old_files_with_any_lasting_error_are_not_needed)
{
    write_two_members();
    for (size_t i = 0; i < ARRAY_LEN(lasting_errors); i++) {
        for (int64_t second = 0; second < 100; second += 5) {
            spoil(0, second, lasting_errors[i]);
            expect("ar", LAST, "4");
        }
    }
}

TEST(test_new_files_with_a_lasting_error_give_no_older_state)
{
    struct process *p = restore(BANK, found(), 1000);

    write_base(p, 15);
    put(p, 20, "2");
    finish(p, 22);
    for (size_t i = 0; i < ARRAY_LEN(lasting_errors); i++) {
        for (int64_t second = 0; second < 22; second++) {
            spoil(second, 100, lasting_errors[i]);
            assert_int_equal(
                read_query((struct archive_query){.dir = "ar"}, LAST),
                lasting_errors[i]);
        }
    }
}

/* Nothing shows that the first and the last cluster are related. */
TEST(test_an_unreadable_parent_leads_to_a_question)
{
    struct process *p = restore(BANK, found(), 1000);

    put(p, 20, "2");
    finish(p, 22);
    p = restore("c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2", p, 2000);
    write_base(p, 100);
    put(p, 110, "3");
    finish(p, 120);
    spoil(15, 50, -EACCES);
    refuse("ar", LAST, 2);
    expect(p->dir, LAST, "3");
}

TEST(test_a_cold_file_hides_no_newer_fork)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "abandoned");
    put(p, 21, "abandoned");
    finish(p, 22);
    write_base(p, 60);
    finish(p, 70);
    put(back, 100, "in use");
    finish(back, 110);
    freeze_until(50);
    assert_int_equal(read_query((struct archive_query){.dir = "ar"}, LAST),
                     -EREMOTE);
}

TEST(test_a_plan_reads_only_the_head)
{
    const struct archive_query q = {.fs = sim_vfs_base(disk), .dir = "ar"};
    struct process *p = found();
    struct archive_plan plan;

    for (int64_t second = 20; second < 120; second++) {
        put(p, second, "before a base");
        write_base(p, second);
        put(p, second, "after it");
        finish(p, second);
    }
    freeze_until(0);
    assert_int_equal(archive_plan(&q, &plan, &em), 0);
    assert_true(point_equal(plan.last, p->at));
    assert_int_equal(n_read, 1);
}
