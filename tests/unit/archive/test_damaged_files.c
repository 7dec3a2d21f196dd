/* Goal: a damaged or unpacked file is replaced by another one, or reported.
 * Method: imagined machines write the files directly. */

#include "src/archive/query.h"

#include "tests/unit/archive/machines.h"

/* A file is cut at each length. Only a second member can replace it. */
TEST(test_a_shortened_file)
{
    struct process *p = found();
    struct process *other = start(SHOP, p);
    uint8_t *whole;
    size_t len;

    put(p, 20, "2");
    change_user(p, 21, AUTH_USER_ADD);
    finish(p, 30);
    assert_int_equal(
        vfs_read_file(sim_vfs_base(disk), p->path, 4096, &whole, &len, &em), 0);
    for (size_t i = 0; i < 2 * len; i += 1) {
        if (i == len) {
            put(other, 20, "2");
            change_user(other, 21, AUTH_USER_ADD);
            finish(other, 25);
        }
        sim_vfs_put(disk, p->path, (struct bytes){whole, i % len});
        expect("ar", LAST, i < len ? "1" : "2");
        assert_int_equal(got.is_damaged, i < len);
        assert_int_equal(has_anna(), i >= len);
        if (i < len) {
            refuse("ar", 25, 1);
        }
    }
    xfree(whole);
}

TEST(test_a_refusal_offers_no_damaged_moments)
{
    struct process *p = found();

    put(p, 20, "2");
    finish(p, 22);
    sim_vfs_cut(disk, p->path, 9);
    put(p, 30, "3");
    finish(p, 32);
    write_base(p, 40);
    finish(p, 50);
    refuse("ar", 31, 1);
    assert_non_null(strstr(em.text, "to 2026-12-22T14:00:12Z, "
                                    "2026-12-22T14:00:41Z to "));
    expect("ar", 12, "1");
    expect("ar", 41, "3");
}

/* Do to the name of a file what gunzip does, with or without --keep. */
static void unpack(const char *path, bool keeps)
{
    char *plain = xasprintf("%.*s", (int)(strlen(path) - strlen(".gz")), path);

    sim_vfs_put(disk, plain, text_bytes("{}"));
    if (!keeps) {
        sim_vfs_remove(disk, path);
    }
    xfree(plain);
}

TEST(test_an_unpacked_file_is_missed)
{
    struct process *p = found();
    struct process *other = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 22);
    unpack(p->path, true);
    expect("ar", LAST, "2");
    assert_int_equal(got.notes.len, 0);

    unpack(p->path, false);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
    assert_non_null(strstr(buf_cstr(&got.notes), "was unpacked"));

    put(other, 20, "2");
    finish(other, 23);
    expect("ar", LAST, "2");
    assert_false(got.is_damaged);
}

TEST(test_an_unpacked_file_without_new_revisions)
{
    struct process *p = found();

    finish(p, 15);
    unpack(p->path, false);
    expect("ar", LAST, "1");
    assert_false(got.is_damaged);

    change_user(p, 21, AUTH_USER_ADD);
    finish(p, 22);
    unpack(p->path, false);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
}

TEST(test_a_file_with_other_content_than_its_name)
{
    struct process *p = found();

    put(p, 20, "2");
    p->at.sum++;
    finish(p, 30);
    assert_int_equal(read_query((struct archive_query){.dir = "ar"}, LAST),
                     ERR_DAMAGED);
}

TEST(test_an_unpacked_file_of_the_old_form)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    write_old(old, "ar/" SHOP "/1");
    unpack("ar/" SHOP "/1/changes-00000000000000000002.gz", true);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
}
