/* Goal: a file is deleted once its period has passed, and no history needs it.
 * Method: imagined machines write an archive, and are copied or restored. */

#include "src/archive/retention.h"

#include "tests/unit/archive/cold_storage.h"

static size_t delete_listed(struct objstore *d,
                            const struct objstore_listing *l)
{
    for (size_t i = 0; i < l->n; i++) {
        assert_int_equal(objstore_delete(d, l->items[i].name, &em), 0);
    }
    return l->n;
}

/* Delete what `p` may delete at this time, and return the number of files. */
static size_t delete_expired(const struct process *p, int64_t now)
{
    struct expired_files expired;
    struct objstore *d;

    assert_int_equal(objstore_open("ar", sim_vfs_base(disk), NULL, &d, &em), 0);
    assert_int_equal(archive_expired_files(d, p->dir + strlen("ar/"),
                                           p->head.keep_s, BEGIN + now,
                                           &expired, &em),
                     0);
    size_t n =
        delete_listed(d, &expired.own) + delete_listed(d, &expired.leftovers);

    expired_files_release(&expired);
    objstore_close(d);
    return n;
}

TEST(test_files_stay_for_the_period_of_their_writer)
{
    struct process *parent = start(SHOP, NULL);

    parent->head.keep_s = 1000;
    put(parent, 10, "1");
    finish(parent, 20);
    struct process *p = restore(BANK, parent, 1000);
    struct process *stranger = start("0123456789abcdef0123456789abcdef", NULL);

    p->head.keep_s = stranger->head.keep_s = 70;
    finish(stranger, 30);
    write_base(p, 100);
    put(p, 110, "2");
    finish(p, 112);
    put(p, 120, "3");
    write_base(p, 130);
    finish(p, 200);
    assert_int_equal(delete_expired(p, 200), 0);
    assert_int_equal(delete_expired(p, 201), 2);
    expect(p->dir, 131, "3");
    assert_int_equal(delete_expired(p, 1020), 0);
    expect("ar/" SHOP, LAST, "1");
    assert_int_equal(delete_expired(p, 1021), 1);
    assert_int_equal(delete_expired(p, 1000000), 0);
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
    assert_int_equal(delete_expired(p, 80), 0);
    assert_int_equal(delete_expired(p, 90), 1);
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
    (void)delete_expired(p, 200);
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
    assert_int_equal(delete_expired(p, 300), 1);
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
    assert_int_equal(delete_expired(p, 90), 0);
    expect("ar", 14, "1");
    assert_int_equal(delete_expired(p, 100), 3);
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
    assert_int_equal(delete_expired(p, 60), 0);
    finish(original, 72);
    assert_int_equal(delete_expired(p, 100), 0);
    expect("ar", 14, "1");
}

/* Return a process with two files that have expired at the second 1000. */
static struct process *with_aged_file(void)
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
    struct process *p = with_aged_file();

    freeze_until(23);
    assert_int_equal(delete_expired(p, 1000), 0);
    freeze_until(0);
    assert_int_equal(delete_expired(p, 1000), 2);
}

TEST(test_a_parent_stays_while_the_base_of_its_child_cannot_be_read)
{
    struct process *parent = with_aged_file();
    struct process *p = restore(BANK, parent, 1000);

    write_base(p, 30);
    finish(p, 2000);
    freeze_until(30);
    assert_int_equal(delete_expired(p, 2000), 0);
    freeze_until(0);
    assert_int_equal(delete_expired(p, 2000), 4);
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
    assert_int_equal(delete_expired(p, 230), 2);
    expect("ar", LAST, "in use");
    assert_int_equal(delete_expired(p, 400), 2);
    expect("ar", LAST, "in use");
}

TEST(test_an_abandoned_fork_expires)
{
    struct process *lost = with_aged_file();
    struct process *p = start(SHOP, lost);

    put(lost, 960, "abandoned");
    finish(lost, 961);
    put(p, 970, "in use");
    finish(p, 1000);
    assert_int_equal(delete_expired(p, 1000), 2);
    refuse("ar", LAST, 2);
    assert_int_equal(delete_expired(p, 1100), 1);
    expect("ar", LAST, "in use");
}

/* --- stores without writes --- */

TEST(test_files_expire_although_nothing_changes)
{
    struct process *p = with_aged_file();

    write_base(p, 960);
    finish(p, 1000);
    assert_int_equal(delete_expired(p, 1060), 2);
    expect("ar", 500, "2");
    assert_int_equal(delete_expired(p, 1061), 2);
    expect("ar", 961, "2");
    assert_int_equal(delete_expired(p, 1000000), 0);
}

/* The time of a base is that of its upload, so a later step can seem older. */
TEST(test_only_the_steps_before_a_base_expire)
{
    struct process *p = with_aged_file();

    change_user(p, 951, AUTH_USER_ADD);
    finish(p, 952);
    change_user(p, 953, AUTH_USER_DELETE);
    finish(p, 954);
    write_base(p, 960);
    change_user(p, 955, AUTH_USER_ADD);
    finish(p, 956);
    finish(p, 2000);
    assert_int_equal(delete_expired(p, 2000), 6);
    expect("ar", LAST, "2");
    assert_true(has_anna());
}

TEST(test_a_base_that_ends_its_folder_expires_later)
{
    struct process *p = with_aged_file();

    write_base(p, 960);
    p = start(SHOP, p);
    finish(p, 2000);
    assert_int_equal(delete_expired(p, 2000), 3);
    write_base(p, 2010);
    finish(p, 3000);
    assert_int_equal(delete_expired(p, 3000), 3);
    expect("ar", LAST, "2");
}

/* --- attempts and trials --- */

#define OTHER "c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2"
#define THIRD "d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3"

/* Restore a cluster that writes a base, and ends five seconds later. */
static struct process *attempt(const char *cluster, const struct process *from,
                               uint64_t revision, int64_t second)
{
    struct process *p = restore(cluster, from, revision);

    finish(p, second);
    write_base(p, second + 1);
    finish(p, second + 5);
    return p;
}

static bool has_files(const struct process *p)
{
    bool has = false;

    find_runs("ar");
    for (size_t i = 0; i < catalog.n_folders; i++) {
        has |= text_ends_in(p->dir, catalog.folders[i].name);
    }
    return has;
}

static void expire_attempt(const char *cluster, uint64_t revision)
{
    struct process *lost = with_aged_file();
    struct process *first = attempt(cluster, lost, revision, 1000);

    put(first, 1006, "abandoned");
    finish(first, 1010);
    struct process *p = attempt(BANK, lost, 5000, 1020);

    (void)delete_expired(p, 1110);
    assert_true(has_files(first));
    (void)delete_expired(p, 1111);
    assert_false(has_files(first));
    (void)delete_expired(p, 1112);
    assert_false(has_files(lost));
    expect("ar", LAST, "2");
}

TEST(test_an_attempt_with_another_id_expires)
{
    expire_attempt(OTHER, 1000);
}

TEST(test_an_attempt_with_lower_revisions_expires)
{
    expire_attempt(BANK, 1000);
}

TEST(test_an_attempt_with_higher_revisions_expires)
{
    expire_attempt(BANK, 9000);
}

TEST(test_a_running_sibling_keeps_all_its_files)
{
    struct process *lost = with_aged_file();
    struct process *sibling = attempt(OTHER, lost, 1000, 1000);
    struct process *p = attempt(BANK, lost, 5000, 1020);

    put(sibling, 1030, "3");
    write_base(sibling, 1040);
    finish(sibling, 2000);
    (void)delete_expired(p, 2000);
    expect(sibling->dir, 1003, "2");
}

/* Its writes are nowhere else, and its parent may be the one that is stale. */
TEST(test_a_child_expires_only_without_writes)
{
    struct process *p = with_aged_file();
    struct process *trial = attempt(BANK, p, 1000, 1000);
    struct process *used = attempt(OTHER, p, 5000, 1000);

    change_user(trial, 1010, AUTH_CLOSE);
    finish(trial, 1011);
    put(used, 1010, "3");
    finish(used, 1011);
    finish(p, 2000);
    (void)delete_expired(p, 2000);
    assert_false(has_files(trial));
    expect(used->dir, LAST, "3");
}

TEST(test_a_trial_that_outlasts_its_parent_blocks_no_restore)
{
    struct process *first = with_aged_file();
    struct process *trial = restore(OTHER, first, 1000);

    trial->head.keep_s = 10000;
    finish(trial, 1000);
    struct process *second = attempt(BANK, first, 2000, 1010);
    struct process *p = attempt(THIRD, second, 3000, 1020);

    put(p, 1030, "in use");
    finish(p, 2000);
    assert_true(delete_expired(p, 2000) > 0);
    expect("ar", LAST, "in use");
    (void)delete_expired(p, 11001);
    (void)delete_expired(p, 11002);
    find_runs("ar");
    assert_int_equal(catalog.n_folders, 1);
}

TEST(test_a_grandparent_that_outlasts_the_parent_blocks_no_restore)
{
    struct process *first = found();
    struct process *second = restore(BANK, first, 2000);

    second->head.keep_s = 100;
    put(second, 1000, "2");
    finish(second, 1002);
    put(second, 1003, "3");
    finish(second, 1004);
    struct process *p = attempt(THIRD, second, 3000, 1020);

    finish(p, 2000);
    assert_true(delete_expired(p, 2000) > 0);
    expect("ar", LAST, "3");
}

TEST(test_an_attempt_that_was_made_from_another_one_expires)
{
    struct process *lost = with_aged_file();
    struct process *first = attempt(OTHER, lost, 1000, 1000);
    struct process *second = attempt(THIRD, first, 2000, 1050);
    struct process *p = attempt(BANK, lost, 3000, 1060);

    put(p, 1070, "in use");
    finish(p, 1072);
    for (int64_t now = 1100; now < 1200; now += 10) {
        (void)delete_expired(p, now);
        expect("ar", LAST, "in use");
    }
    assert_false(has_files(first));
    assert_false(has_files(second));
}
