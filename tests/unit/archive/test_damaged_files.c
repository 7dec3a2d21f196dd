/* Goal: a damaged or unpacked file is replaced by another one, or reported.
 * Method: imagined machines write the files directly. */

#include "src/archive/point_in_time.h"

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
        if (i < len) {
            refuse("ar", 25, 1);
            expect_damage("ar", "1");
        } else {
            expect("ar", LAST, "2");
        }
        assert_int_equal(has_anna(), i >= len);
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
    expect_damage("ar", "1");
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
    expect_damage("ar", "1");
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
    expect_damage("ar", "1");
}

/* --- lists of changes --- */

static void count_change(void *n, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    ++*(size_t *)n;
}

/* Return the number of changes after the revision `since`, or an error. */
static int list(uint64_t since, struct archive_moment until)
{
    size_t n = 0;
    int rc = read_query((struct archive_query){.dir = "ar",
                                               .since.revision = since,
                                               .until = until,
                                               .cb = count_change,
                                               .arg = &n},
                        LAST);

    return rc < 0 ? rc : (int)n;
}

static const struct archive_moment no_end;

/* Revision 3 is lost in the file that is cut or deleted. */
TEST(test_a_list_with_a_hole_fails)
{
    for (int is_cut = 0; is_cut <= 1; is_cut++) {
        tear_down(state);
        set_up(state);
        struct process *p = found();

        put(p, 20, "2");
        finish(p, 22);
        if (is_cut) {
            sim_vfs_cut(disk, p->path, 9);
        } else {
            delete_last(p);
        }
        write_base(p, 25);
        put(p, 30, "3");
        finish(p, 32);
        expect("ar", LAST, "3");
        assert_int_equal(list(1, no_end), ERR_NOT_FOUND);
        assert_contains(em.text, "--until 2");
        assert_int_equal(got.n_choices, 1);
        assert_int_equal(list(got.choices[0].at.revision, no_end), 1);
        assert_true(list(1, (struct archive_moment){.revision = 2}) > 0);
        assert_true(list(1, (struct archive_moment){.second = BEGIN + 12}) > 0);
        assert_int_equal(list(1, (struct archive_moment){.second = BEGIN + 21}),
                         ERR_NOT_FOUND);
    }
}

TEST(test_a_list_without_its_end_fails)
{
    struct process *p = found();

    put(p, 20, "2");
    finish(p, 22);
    sim_vfs_cut(disk, p->path, 9);
    assert_int_equal(list(1, no_end), ERR_NOT_FOUND);
    assert_contains(em.text, "--until 2");
    assert_int_equal(list(1, (struct archive_moment){.revision = 2}), 1);
}

/* --- archives that are being written --- */

TEST(test_a_base_may_come_before_its_changes)
{
    struct process *p = found();

    put(p, 20, "2");
    write_base(p, 21);
    expect("ar", LAST, "2");
    assert_int_equal(list(1, no_end), 1);
    finish(p, 22);
    assert_int_equal(list(1, no_end), 2);
}

/* A new member writes its first file before an old one writes its last. */
TEST(test_a_fresh_gap_may_be_filled)
{
    struct process *p = found();

    put(p, 20, "2");
    struct process *next = start(SHOP, p);

    put(next, 21, "3");
    finish(next, 22);
    for (int64_t now = 23; now < 100; now += 60) {
        struct archive_query q = {.dir = "ar", .now = BEGIN + now};

        assert_int_equal(read_query(q, LAST), ERR_NOT_FOUND);
        assert_int_equal(got.may_be_filled, now == 23);
    }
    finish(p, 23);
    expect("ar", LAST, "3");
}
