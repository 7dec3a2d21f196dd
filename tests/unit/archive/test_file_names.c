/* Goal: names show whether files lead back to a base, and never change. Method:
 * imagined machines write the files directly. */

#include "src/archive/file_names.h"

#include "tests/unit/archive/machines.h"

static bool has_base(struct point p)
{
    struct objstore_listing l;
    struct archive_files files;
    struct objstore *d;

    assert_int_equal(objstore_open("ar", sim_vfs_base(disk), NULL, &d, &em), 0);
    assert_int_equal(objstore_list(d, "", &l, &em), 0);
    archive_files_parse(&l, &files);
    bool has = archive_files_have_base(&files, p);

    archive_files_release(&files);
    objstore_listing_release(&l);
    objstore_close(d);
    return has;
}

TEST(test_names_lead_to_a_base)
{
    struct process *p = found();

    assert_true(has_base(p->at));
    assert_false(has_base((struct point){p->at.revision, 7}));
    delete_last(p);
    put(p, 20, "2");
    finish(p, 30);
    assert_false(has_base(p->at));
    put(p, 40, "3");
    write_base(p, 41);
    put(p, 42, "4");
    finish(p, 50);
    assert_true(has_base(p->at));
}

/* The base is at the last revision of a file, but after a later step. */
TEST(test_a_base_after_a_file_is_not_within_it)
{
    struct process *p = found();

    delete_last(p);
    put(p, 20, "2");
    finish(p, 30);
    struct point before = p->at;

    change_user(p, 31, AUTH_USER_ADD);
    write_base(p, 32);
    put(p, 33, "3");
    finish(p, 40);
    assert_true(has_base(p->at));
    assert_false(has_base(before));
}

/* The same, but the step is in a file that repeats the earlier changes. */
TEST(test_a_base_in_a_rewritten_file_is_not_in_the_first_one)
{
    struct process *p = found();

    delete_last(p);
    put(p, 20, "2");
    write_file(p, 30);
    struct point before = p->at;

    change_user(p, 31, AUTH_USER_ADD);
    write_base(p, 32);
    put(p, 33, "3");
    finish(p, 40);
    assert_true(has_base(p->at));
    assert_false(has_base(before));
}

/* The base is between two steps, and further files have the same revision. */
TEST(test_a_base_among_steps)
{
    struct process *p = found();

    delete_last(p);
    put(p, 20, "2");
    write_base(p, 21);
    change_user(p, 21, AUTH_USER_ADD);
    finish(p, 22);
    change_user(p, 23, AUTH_USER_DELETE);
    finish(p, 24);
    put(p, 25, "3");
    finish(p, 26);
    assert_true(has_base(p->at));
}

/* A step is missing between the base and the file, at the same revision. */
TEST(test_a_base_before_a_gap_leads_nowhere)
{
    struct process *p = found();

    write_base(p, 13);
    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 21);
    delete_last(p);
    put(p, 30, "2");
    finish(p, 31);
    assert_false(has_base(p->at));
}

/* The same, but no file ends at the base. Its name has the time of its upload,
 * which may be after the step. */
TEST(test_a_base_is_not_within_a_later_file)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    write_base(p, 22);
    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 21);
    delete_last(p);
    put(p, 30, "2");
    finish(p, 31);
    assert_false(has_base(p->at));
}

/* Archives that users have must open in all later releases. */
TEST(test_names_and_checksums_never_change)
{
    struct process *p = found();

    assert_string_equal(
        p->path + strlen(p->dir),
        "/changes-00000002-1-0000000000000001-2-1ff772ad5e4285c9-"
        "20261222T140001Z-20261222T140012Z.gz");
    assert_int_equal(point_of_restore(1000).sum, UINT64_C(0x3c1eba8b4dccc149));
    assert_int_equal(step_sum(1, text_bytes("users")),
                     UINT64_C(0x4abb2a9457c069));
}
