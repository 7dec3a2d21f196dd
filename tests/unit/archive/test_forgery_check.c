/* Goal: with a key, a plain file never decides the result unless the user names
 * it. Method: imagined machines write plain files, and some are then encrypted
 * as a member would have done it. */

#include <inttypes.h>

#include "src/archive/encrypted_names.h"
#include "tests/lib/test_keys.h"
#include "tests/unit/archive/machines.h"

static struct rng rng;

static struct age_keys *new_keys(const char *text)
{
    rng_seed(&rng, 1);
    return test_keys_new(text, &rng);
}

/* Move the files of `p` to a folder that is encrypted with `key`. */
static void encrypt_folder(struct process *p, const char *key)
{
    struct age_keys *keys = new_keys(key);
    char *folder = keyed_folder_name(xstrdup(p->dir + strlen("ar/")), keys);
    struct vfs_names names;
    struct objstore *d;

    assert_int_equal(
        archive_objstore_open("ar", sim_vfs_base(disk), NULL, keys, &d, &em),
        0);
    assert_int_equal(objstore_make_folder(d, folder, &em), 0);
    assert_int_equal(vfs_list_sorted(sim_vfs_base(disk), p->dir, &names), 0);
    for (size_t i = 0; i < names.n; i++) {
        char *from = vfs_join(p->dir, names.names[i]);
        char *to = vfs_join(folder, names.names[i]);
        size_t len;
        uint8_t *content = sim_vfs_get(disk, from, &len);

        assert_int_equal(objstore_put(d, to, (struct bytes){content, len}, &em),
                         0);
        sim_vfs_remove(disk, from);
        xfree(content);
        xfree(from);
        xfree(to);
    }
    xfree(p->dir);
    p->dir = vfs_join("ar", folder);
    vfs_names_release(&names);
    objstore_close(d);
    xfree(folder);
    age_keys_free(keys);
}

static int read_keyed(struct archive_query q, int64_t second)
{
    struct age_keys *keys = new_keys(KEY_A);

    q.keys = keys;
    int rc = read_query(q, second);

    age_keys_free(keys);
    return rc;
}

static void expect_keyed(const char *dir, int64_t second, const char *value)
{
    if (read_keyed((struct archive_query){.dir = dir}, second) != 0) {
        fail_msg("%s", em.text);
    }
    expect_value(value);
}

static bool is_anybody(const void *members, const char *urls)
{
    return true;
}

static void forbid_change(void *arg, const struct kv_change *c, int64_t second,
                          struct bytes by)
{
    fail_msg("a change was passed");
}

/* Check that no reader of `dir` takes the plain history by itself, and that the
 * refusal has a path that leads to its value. */
static void expect_refusal(const char *dir, const char *value)
{
    const struct archive_query queries[] = {
        {.dir = dir, .cb = forbid_change},
        {.dir = dir, .is_member = is_anybody},
        {.dir = dir},
    };
    struct age_keys *keys = new_keys(KEY_A);
    struct archive_query q = {
        .fs = sim_vfs_base(disk), .keys = keys, .dir = dir};
    struct archive_plan plan;

    assert_int_equal(archive_plan(&q, &plan, &em), ERR_NOT_FOUND);
    age_keys_free(keys);
    for (size_t i = 0; i < ARRAY_LEN(queries); i++) {
        test_row("%s, query %zu", dir, i);
        assert_true(read_keyed(queries[i], LAST) < 0);
    }
    assert_true(got.is_plain);
    char *offered = xstrdup(got.choices[0].dir);

    expect_keyed(offered, LAST, value);
    xfree(offered);
    offered = xstrdup(got.dir); /* for the other members of a restore */
    expect_keyed(offered, LAST, value);
    xfree(offered);
}

/* Put a file that anybody could have made into an encrypted folder. Its number
 * has too few digits, so its checksums are not masked. */
static void add_junk(const char *folder, struct point at)
{
    char *path =
        xasprintf("%s/changes-9-%" PRIu64 "-%016" PRIx64 "-%" PRIu64
                  "-%016" PRIx64 "-20300101T000000Z-20300101T000000Z.gz",
                  folder, at.revision, at.sum, at.revision, at.sum);

    sim_vfs_put(disk, path, text_bytes("junk"));
    xfree(path);
}

TEST(test_a_plain_archive_is_refused_until_a_member_has_used_the_key)
{
    struct process *p = found();

    expect_refusal("ar", "1");
    expect_refusal("ar/" SHOP, "1");
    p = start(SHOP, p);
    finish(p, 20);
    encrypt_folder(p, KEY_A);
    expect_keyed("ar", LAST, "1");
    expect_keyed("ar", 11, "1");
}

TEST(test_plain_files_that_continue_an_encrypted_run_are_refused)
{
    struct process *p = found();
    struct process *forger = start(SHOP, p);

    encrypt_folder(p, KEY_A);
    finish(forger, 15);
    expect_keyed("ar", LAST, "1");
    put(forger, 20, "forged");
    finish(forger, 22);
    expect_refusal("ar", "forged");
    expect_refusal(p->dir, "forged");
    add_junk(p->dir, forger->at);
    expect_refusal("ar", "forged");
}

TEST(test_a_plain_change_of_users_is_refused)
{
    struct process *p = found();
    struct process *forger = start(SHOP, p);

    encrypt_folder(p, KEY_A);
    change_user(forger, 20, AUTH_USER_ADD);
    finish(forger, 22);
    expect_refusal("ar", "1");
}

TEST(test_a_plain_child_is_neither_restored_nor_shown)
{
    struct process *p = found();
    struct process *forger = restore(BANK, p, 1000);
    struct age_keys *keys = new_keys(KEY_A);

    encrypt_folder(p, KEY_A);
    put(forger, 20, "forged");
    finish(forger, 22);
    expect_refusal("ar", "forged");

    expect_keyed("ar", 11, "1");
    timeline_read(&(struct timeline_query){.fs = sim_vfs_base(disk),
                                           .keys = keys,
                                           .dir = "ar",
                                           .history = got.dir,
                                           .revision = got.revision,
                                           .sum = got.sum,
                                           .bytes_max = UINT64_MAX},
                  &shown);
    assert_int_equal(kvstore_revision(shown.store), p->at.revision);
    age_keys_free(keys);

    add_junk(p->dir, p->at);
    assert_true(read_keyed((struct archive_query){.dir = "ar"}, LAST) < 0);
}

/* The first point of a restored cluster follows from its revision. */
TEST(test_a_plain_base_does_not_replace_an_encrypted_one)
{
    struct process *parent = found();
    struct process *p = restore(BANK, parent, 1000);

    put(parent, 13, "forged");
    struct process *forger = restore(BANK, parent, 1000);

    write_base(p, 20);
    finish(p, 40);
    encrypt_folder(p, KEY_A);
    write_base(forger, 30);
    expect_keyed("ar/" BANK, LAST, "1");
}

/* --- a key that we lack --- */

TEST(test_an_ancestor_with_a_lost_key_is_not_needed)
{
    struct process *parent = restore(BANK, found(), 1000);

    put(parent, 20, "2");
    finish(parent, 22);
    struct process *p =
        restore("c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2", parent, 2000);

    write_base(p, 100);
    finish(p, 120);
    encrypt_folder(parent, KEY_B);
    encrypt_folder(p, KEY_A);
    /* Only its heads show that the first cluster is related to the last. */
    assert_int_equal(read_keyed((struct archive_query){.dir = "ar"}, LAST),
                     ERR_NOT_FOUND);
    assert_int_equal(got.n_choices, 2);
    char *offered = xstrdup(got.choices[1].dir);

    expect_keyed(offered, LAST, "2");
    assert_int_equal(read_keyed((struct archive_query){.dir = offered}, 21),
                     ERR_ARCHIVE_KEY);
    xfree(offered);
}

TEST(test_a_child_with_an_unknown_key_gives_no_older_state)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    put(child, 20, "2");
    finish(child, 22);
    encrypt_folder(p, KEY_A);
    encrypt_folder(child, KEY_B);
    assert_int_equal(read_keyed((struct archive_query){.dir = "ar"}, LAST),
                     ERR_ARCHIVE_KEY);
    assert_int_equal(got.choices[0].at.revision, p->at.revision);
    expect_keyed("ar/" SHOP, LAST, "1");
    expect_keyed("ar", 11, "1");
}

/* The machine was set back, so the newer files have lower revisions. */
TEST(test_a_fork_with_an_unknown_key_gives_no_older_state)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "abandoned");
    put(p, 21, "abandoned");
    finish(p, 22);
    put(back, 30, "in use");
    finish(back, 32);
    encrypt_folder(p, KEY_A);
    encrypt_folder(back, KEY_B);
    assert_int_equal(read_keyed((struct archive_query){.dir = "ar"}, LAST),
                     ERR_ARCHIVE_KEY);
}

/* With both keys, we would see the later write of its parent, and ask. */
TEST(test_a_trial_is_not_the_last_state_if_its_parent_is_hidden)
{
    struct process *parent = found();
    struct process *trial = restore(BANK, parent, 1000);

    put(parent, 20, "2");
    finish(parent, 30);
    write_base(trial, 100);
    finish(trial, 100);
    encrypt_folder(parent, KEY_B);
    encrypt_folder(trial, KEY_A);
    assert_int_equal(read_keyed((struct archive_query){.dir = "ar"}, LAST),
                     ERR_ARCHIVE_KEY);
    assert_int_equal(got.n_choices, 1);
    expect_keyed("ar/" BANK, LAST, "1");

    struct process *used = start(BANK, trial);

    put(used, 110, "3");
    finish(used, 120);
    encrypt_folder(used, KEY_A);
    expect_keyed("ar", LAST, "3");
}
