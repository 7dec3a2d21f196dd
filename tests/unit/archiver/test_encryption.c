/* Goal: a key can be introduced and replaced without losing a moment, and what
 * does not fit the key is refused. Method: one node in virtual time. */

#include "src/archive/encryption.h"

#include <errno.h>

#include "src/archive/encrypted_names.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/lib/archive_rig.h"
#include "tests/lib/test_keys.h"

static struct rng rng;
static struct age_keys *old_key;
static struct age_keys *new_key;
static struct age_keys *both_keys;
static struct archive_rig *r;

static void run_with(const struct age_keys *keys)
{
    r->keys = keys;
    archive_rig_restart(r, false);
    archive_rig_pass(r, 15, 2);
}

/* Write a plain archive, and continue it with the old key. */
static void set_up(void **state)
{
    rng_seed(&rng, 1);
    old_key = test_keys_new(KEY_A, &rng);
    new_key = test_keys_new(KEY_B, &rng);
    both_keys = test_keys_new(KEY_B "\n" KEY_A, &rng);
    r = archive_rig_begin(1, 0);
    archive_rig_pass(r, 10, 2);
    run_with(old_key);
    archive_rig_settle(r);
}

static void tear_down(void **state)
{
    archive_rig_end();
    age_keys_free(old_key);
    age_keys_free(new_key);
    age_keys_free(both_keys);
}

FIXTURE(set_up, tear_down);

/* Read the last state. `text` must be in the error, or in the notes if
 * there is none or it is about damage. */
static void expect(const char *dir, const struct age_keys *keys, int rc,
                   const char *text)
{
    const struct archive_query q = {
        .fs = sim_vfs_base(r->disk), .keys = keys, .dir = dir};
    struct archive_state got;
    struct errmsg em = {""};
    int result = archive_read(&q, &got, &em);
    const char *said =
        result < 0 && !got.is_damaged ? em.text : buf_cstr(&got.notes);

    if (result != rc || strstr(said, text) == NULL) {
        fail_msg("%d: %s", result, said);
    }
    archive_state_release(&got);
}

/* Return the stored path of the last file that has changes, owned by the
 * caller. */
static char *last_path(void)
{
    char *last = NULL;
    const char *path;

    for (size_t i = 0; (path = archive_rig_file(r, false, i)) != NULL; i++) {
        struct archive_file f;

        if (archive_file_parse(path, &f) && !point_equal(f.from, f.to)) {
            xfree(last);
            last = keyed_other_path(r->keys, path);
        }
    }
    assert_non_null(last);
    return last;
}

TEST(test_all_moments_survive_a_first_and_a_second_key)
{
    assert_non_null(archive_rig_file(r, true, 0));
    run_with(both_keys);
    archive_rig_settle(r);
    assert_non_null(archive_rig_file(r, true, 0));
    archive_rig_expect_all(r);
    expect("archive", both_keys, 0, "are not encrypted");
    expect("archive", old_key, ERR_ARCHIVE_KEY, "lacks the key");
    expect("archive", new_key, 0, "lacks the key");
    expect("archive", NULL, ERR_ARCHIVE_KEY, "--archive-key FILE is missing");
}

TEST(test_the_old_key_is_needless_without_its_folders)
{
    char *folder = vfs_join("archive", r->a.folder);

    run_with(both_keys);
    archive_rig_settle(r);
    sim_vfs_move(r->disk, folder, "aside");
    r->keys = new_key;
    assert_int_equal(archive_rig_check(r, r->n - 5, r->n, false), 5);
    xfree(folder);
}

/* Let seconds pass in which nobody writes, after a jump of the clocks. */
static void idle(int64_t skipped)
{
    archive_rig_skip(r, skipped);
    archive_rig_pass(r, 25, 0);
}

static size_t count_files(const struct age_keys *keys, bool is_plain)
{
    struct catalog c;
    size_t n = 0;

    assert_int_equal(
        catalog_open(sim_vfs_base(r->disk), NULL, keys, "archive", &c, NULL),
        0);
    for (size_t i = 0; i < c.n_files; i++) {
        n += c.files[i].folder->is_plain;
    }
    n = is_plain ? n : c.hidden.n;
    catalog_release(&c);
    return n;
}

TEST(test_a_rotation_ends_although_nobody_writes)
{
    const struct age_keys *steps[] = {old_key, both_keys};

    r = archive_rig_begin(1, 0);
    r->a.o.keep_s = r->a.head.keep_s = r->keep_s = 100;
    archive_rig_pass(r, 10, 2);
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        r->keys = steps[i];
        archive_rig_restart(r, false);
        idle(0);
    }
    assert_true(count_files(new_key, true) > 0);
    assert_true(count_files(new_key, false) > 0);
    idle(200);
    assert_int_equal(count_files(new_key, true), 0);
    assert_int_equal(count_files(new_key, false), 0);
    expect("archive", new_key, 0, "");
}

TEST(test_a_lost_old_key_stops_neither_writer_nor_reader)
{
    run_with(both_keys);
    r->keep_s = 100;
    run_with(new_key);
    assert_true(archive_is_ok(&r->a));
    archive_rig_settle(r);
    assert_int_equal(r->a.n_lost, 0);
    assert_int_equal(archive_rig_check(r, r->n - 5, r->n, false), 5);
    expect("archive", new_key, 0, "lacks the key");

    /* Files with the new key still expire. */
    idle(86400);
    archive_rig_pass(r, 5, 2);
    char *path = last_path();

    idle(86400);
    idle(200);
    assert_true(sim_vfs_size(r->disk, path) < 0);
    expect("archive", new_key, 0, "lacks the key");
    xfree(path);
}

TEST(test_archiving_resumes_when_the_only_key_is_lost)
{
    run_with(new_key);
    assert_false(archive_is_ok(&r->a));
    expect("archive", new_key, ERR_ARCHIVE_KEY, "lacks the key");
    idle(2 * RUN_SILENCE_S);
    archive_rig_settle(r);
    assert_int_equal(r->a.n_lost, 0);
    expect("archive", new_key, 0, "lacks the key");
    expect("archive", old_key, ERR_ARCHIVE_KEY, "lacks the key");
}

TEST(test_a_node_without_the_key_changes_nothing)
{
    const struct age_keys *wrong[] = {NULL, new_key};

    r->keep_s = 1;
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        run_with(wrong[i]);
        uint64_t used = sim_vfs_used(r->disk);

        archive_rig_pass(r, 30, 2);
        assert_null(archive_rig_file(r, false, 0));
        assert_int_equal(sim_vfs_used(r->disk), used);
        assert_non_null(strstr(archive_problem(&r->a), "--archive-key"));
    }
    r->keep_s = 0;
    run_with(old_key);
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

TEST(test_a_failed_listing_does_not_pass_for_a_plain_archive)
{
    struct archive_io s = {.cluster = "new", .fs = sim_vfs_base(r->disk)};
    struct objstore_listing l;

    assert_int_equal(
        archive_objstore_open("archive", s.fs, NULL, NULL, &s.objstore, NULL),
        0);
    for (uint64_t k = 0; k < 3; k++) {
        sim_vfs_fail(
            r->disk,
            (struct sim_fault){.ops = SIM_CALL_LIST, .after = k, .rc = -EIO});
        assert_true(archive_io_list(&s, &l, NULL) < 0);
        sim_vfs_heal(r->disk);
    }
    objstore_close(s.objstore);
}

TEST(test_names_have_no_real_checksum)
{
    char *stored = last_path();
    char *ordinary = keyed_other_path(old_key, stored);
    struct archive_file masked;
    struct archive_file real;

    assert_true(sim_vfs_size(r->disk, stored) > 0);
    assert_true(archive_file_parse(stored, &masked));
    assert_true(archive_file_parse(ordinary, &real));
    assert_int_not_equal(masked.from.sum, real.from.sum);
    assert_int_not_equal(masked.to.sum, real.to.sum);
    assert_int_not_equal(masked.from.sum ^ masked.to.sum,
                         real.from.sum ^ real.to.sum);
    expect(stored, old_key, 0, "are not encrypted");
    xfree(stored);
    xfree(ordinary);
}

TEST(test_damage_is_reported_under_the_stored_name)
{
    char *path = last_path();

    sim_vfs_flip(r->disk, path, 200, 1);
    expect("archive", old_key, ERR_NOT_FOUND, path);
    xfree(path);
}

TEST(test_a_replaced_file_is_refused)
{
    char *path = last_path();
    char *first = keyed_other_path(old_key, archive_rig_file(r, false, 0));
    struct buf plain = {0};
    size_t len;
    uint8_t *other = sim_vfs_get(r->disk, first, &len);

    sim_vfs_put(r->disk, path, (struct bytes){other, len});
    expect("archive", old_key, ERR_ARCHIVE_KEY,
           "not encrypted under this name");
    assert_int_equal(
        test_keys_decrypt(old_key, (struct bytes){other, len}, &plain), 0);
    sim_vfs_put(r->disk, path, buf_bytes(&plain));
    expect("archive", old_key, ERR_ARCHIVE_KEY, "although its folder is");
    buf_release(&plain);
    xfree(other);
    xfree(first);
    xfree(path);
}

TEST(test_newer_plain_files_are_read_only_by_their_folder)
{
    char *encrypted = vfs_join("archive", r->a.folder);

    run_with(NULL);
    sim_vfs_move(r->disk, encrypted, "aside");
    run_with(NULL);
    archive_rig_settle(r);
    char *plain = vfs_join("archive", r->a.folder);

    sim_vfs_move(r->disk, "aside", encrypted);
    expect("archive", old_key, ERR_NOT_FOUND, plain);
    expect(plain, old_key, 0, "are not encrypted");

    /* The running node stops writing once it has listed the encrypted files. */
    archive_rig_pass(r, 15, 2);
    uint64_t used = sim_vfs_used(r->disk);

    archive_rig_pass(r, 15, 2);
    assert_int_equal(sim_vfs_used(r->disk), used);
    assert_false(archive_is_ok(&r->a));
    xfree(encrypted);
    xfree(plain);
}
