/* Goal: a file is deleted once its period has passed, and no history needs it.
 * Method: imagined machines write an archive, and are copied or restored. */

#include "src/archive/old_files.h"

#include "tests/unit/archive/cold_storage.h"

/* Delete what `p` may delete at this time, and return the number of files. */
static size_t delete_old(const struct process *p, int64_t now)
{
    struct depot_listing old;
    struct depot *d;

    assert_int_equal(depot_open("ar", sim_vfs_base(disk), NULL, &d, &em), 0);
    assert_int_equal(archive_old_files(d, p->dir + strlen("ar/"),
                                       p->head.keep_s, BEGIN + now, &old, &em),
                     0);
    size_t n = old.n;

    for (size_t i = 0; i < n; i++) {
        assert_int_equal(depot_delete(d, old.items[i].name, &em), 0);
    }
    depot_listing_release(&old);
    depot_close(d);
    return n;
}

TEST(test_files_stay_for_the_period_of_their_writer)
{
    struct process *parent = start(SHOP, NULL);

    parent->head.keep_s = 1000;
    put(parent, 10, "1");
    finish(parent, 20);
    struct process *p = restore(BANK, parent, 1000);
    struct process *sibling = restore(BANK, parent, 5000);
    struct process *stranger = start("0123456789abcdef0123456789abcdef", NULL);

    p->head.keep_s = sibling->head.keep_s = stranger->head.keep_s = 70;
    finish(sibling, 30);
    finish(stranger, 30);
    write_base(p, 100);
    put(p, 110, "2");
    finish(p, 112);
    put(p, 120, "3");
    write_base(p, 130);
    finish(p, 200);
    assert_int_equal(delete_old(p, 200), 0);
    assert_int_equal(delete_old(p, 201), 2);
    expect(p->dir, 131, "3");
    assert_int_equal(delete_old(p, 1020), 0);
    expect("ar/" SHOP, LAST, "1");
    assert_int_equal(delete_old(p, 1021), 1);
    assert_int_equal(delete_old(p, 1000000), 0);
    expect(p->dir, LAST, "3");
}

/* A quiet cluster writes only once a minute, also with a shorter period. */
TEST(test_a_quiet_parent_is_not_taken_for_ended)
{
    struct process *parent = start(SHOP, NULL);

    parent->head.keep_s = 20;
    put(parent, 10, "1");
    finish(parent, 20);
    struct process *p = restore(BANK, parent, 1000);

    write_base(p, 30);
    finish(p, 40);
    assert_int_equal(delete_old(p, 80), 0);
    assert_int_equal(delete_old(p, 90), 1);
}

TEST(test_files_stay_while_a_copy_needs_them)
{
    struct process *p = start(SHOP, NULL);

    p->head.keep_s = 50;
    put(p, 10, "1");
    finish(p, 12);
    struct process *copy = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 22);
    put(p, 30, "3");
    write_base(p, 31);
    finish(p, 200);
    put(copy, 190, "copy");
    finish(copy, 200);
    (void)delete_old(p, 200);
    expect(copy->dir, LAST, "copy");
}

/* The lost history has the first files that the running copy needs. */
TEST(test_files_stay_until_no_fork_needs_them)
{
    struct process *lost = start(SHOP, NULL);

    lost->head.keep_s = 50;
    put(lost, 10, "1");
    finish(lost, 12);
    struct process *p = start(SHOP, lost);

    put(lost, 20, "2");
    finish(lost, 22);
    struct process *copy = start(SHOP, lost);

    for (int i = 0; i < 3; i++) {
        put(lost, 30, "lost");
    }
    finish(lost, 32);
    put(p, 40, "own");
    write_base(p, 41);
    finish(p, 42);
    put(copy, 40, "copy");
    for (int64_t t = 100; t <= 300; t += 100) {
        finish(p, t);
        finish(copy, t);
    }
    assert_int_equal(delete_old(p, 300), 1);
    expect(copy->dir, LAST, "copy");
}

/* Its last file shows that the original has run beside its copy. */
TEST(test_a_quiet_original_is_not_taken_for_ended)
{
    struct process *original = start(SHOP, NULL);

    original->head.keep_s = 20;
    put(original, 10, "1");
    finish(original, 12);
    struct process *p = start(SHOP, original);

    put(p, 15, "2");
    finish(p, 16);
    put(p, 17, "3");
    write_base(p, 18);
    finish(original, 30);
    finish(p, 100);
    assert_int_equal(delete_old(p, 90), 0);
    expect("ar", 14, "1");
    assert_int_equal(delete_old(p, 100), 3);
}

/* Its next file is not due yet, so nothing shows whether the original runs. */
TEST(test_a_quiet_original_has_time_for_its_next_file)
{
    struct process *original = start(SHOP, NULL);

    original->head.keep_s = 20;
    put(original, 10, "1");
    finish(original, 12);
    struct process *p = start(SHOP, original);

    put(p, 15, "2");
    finish(p, 16);
    put(p, 17, "3");
    write_base(p, 18);
    finish(p, 60);
    assert_int_equal(delete_old(p, 60), 0);
    finish(original, 72);
    assert_int_equal(delete_old(p, 100), 0);
    expect("ar", 14, "1");
}

/* Return a process with one file that has expired at the second 1000. */
static struct process *with_old_file(void)
{
    struct process *p = start(SHOP, NULL);

    p->head.keep_s = 100;
    put(p, 10, "1");
    finish(p, 12);
    put(p, 20, "2");
    finish(p, 22);
    write_base(p, 23);
    finish(p, 950);
    return p;
}

TEST(test_a_base_that_cannot_be_read_replaces_no_files)
{
    struct process *p = with_old_file();

    freeze_until(23);
    assert_int_equal(delete_old(p, 1000), 0);
    freeze_until(0);
    assert_int_equal(delete_old(p, 1000), 1);
}

TEST(test_a_parent_stays_while_the_base_of_its_child_cannot_be_read)
{
    struct process *parent = with_old_file();
    struct process *p = restore(BANK, parent, 1000);

    write_base(p, 30);
    finish(p, 2000);
    freeze_until(30);
    assert_int_equal(delete_old(p, 2000), 0);
    freeze_until(0);
    assert_int_equal(delete_old(p, 2000), 4);
}

TEST(test_a_parent_expires_after_the_restored_point)
{
    struct process *parent = start(SHOP, NULL);

    parent->head.keep_s = 100;
    put(parent, 10, "1");
    finish(parent, 12);
    struct process *p = restore(BANK, parent, 1000);

    put(parent, 20, "bad");
    finish(parent, 22);
    put(parent, 30, "worse");
    write_base(parent, 31);
    finish(parent, 200);
    write_base(p, 210);
    put(p, 220, "in use");
    finish(p, 230);
    assert_int_equal(delete_old(p, 230), 2);
    expect("ar", LAST, "in use");
    assert_int_equal(delete_old(p, 400), 2);
    expect("ar", LAST, "in use");
}

TEST(test_an_abandoned_fork_expires)
{
    struct process *lost = with_old_file();
    struct process *p = start(SHOP, lost);

    put(lost, 960, "abandoned");
    finish(lost, 961);
    put(p, 970, "in use");
    finish(p, 1000);
    assert_int_equal(delete_old(p, 1000), 1);
    refuse("ar", LAST, 2);
    assert_int_equal(delete_old(p, 1100), 1);
    expect("ar", LAST, "in use");
}
