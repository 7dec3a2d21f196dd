/* Goal: a file in a directory is whole and durable, or reported as failed.
 * Method: a disk in memory fails each call, and loses unsynced data. */

#include "src/objstore/objstore.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

static struct sim_vfs *disk;
static struct objstore *objstore;
static struct errmsg em;

static void set_up(void **state)
{
    disk = sim_vfs_new();
    assert_int_equal(
        objstore_open("mnt/share/", sim_vfs_base(disk), NULL, &objstore, &em),
        0);
}

static void tear_down(void **state)
{
    objstore_close(objstore);
    sim_vfs_free(disk);
}

FIXTURE(set_up, tear_down);

static int put(const char *name)
{
    return objstore_put(objstore, name, text_bytes("content"), &em);
}

static void expect_listing(const char *folder, const char *expected)
{
    struct objstore_listing l;
    struct buf text = {0};

    assert_int_equal(objstore_list(objstore, folder, &l, &em), 0);
    for (size_t i = 0; i < l.n; i++) {
        buf_printf(&text, "%s:%d ", l.items[i].name, (int)l.items[i].size);
    }
    assert_string_equal(buf_cstr(&text), expected);
    objstore_listing_release(&l);
    buf_release(&text);
}

TEST(test_file_is_durable_or_failed_whichever_call_fails)
{
    bool has_failed = true;

    for (uint64_t k = 1; has_failed; k++) {
        tear_down(state);
        set_up(state);
        sim_vfs_fail_once(disk, k, -ETIMEDOUT);
        int rc = objstore_make_folder(objstore, "a/b", &em);

        rc = rc < 0 ? rc : put("a/b/f");
        has_failed = sim_vfs_has_failed(disk);
        assert_int_equal(rc, has_failed ? -ETIMEDOUT : 0);
        if (has_failed) {
            assert_non_null(strstr(em.text, "mnt"));
            assert_int_equal(sim_vfs_size(disk, "mnt/share/a/b/f.part"), -1);
            assert_int_equal(objstore_make_folder(objstore, "a/b", &em), 0);
            assert_int_equal(put("a/b/f"), 0);
        }
        sim_vfs_crash(disk, SIM_CRASH_DROP, NULL);
        expect_listing("", "a/b/f:7 ");
    }
}

/* The first process is killed at its k-th call. */
TEST(test_folders_of_a_killed_process_become_durable)
{
    bool was_killed = true;

    for (uint64_t k = 1; was_killed; k++) {
        tear_down(state);
        set_up(state);
        sim_vfs_fail_from(disk, k, -EIO);
        was_killed = objstore_make_folder(objstore, "a/b", &em) < 0;
        sim_vfs_heal(disk);
        assert_int_equal(objstore_make_folder(objstore, "a/c", &em), 0);
        assert_int_equal(put("a/c/f"), 0);
        sim_vfs_crash(disk, SIM_CRASH_DROP, NULL);
        expect_listing("", "a/c/f:7 ");
    }
}

TEST(test_only_file_system_without_syncs_is_excused)
{
    static const int errors[] = {EINVAL, ENOSYS, ENOTSUP, ETIMEDOUT, EIO,
                                 ESTALE, EROFS,  EACCES,  ENOTCONN};

    assert_int_equal(objstore_make_folder(objstore, "", &em), 0);
    for (size_t i = 0; i < 2 * ARRAY_LEN(errors); i++) {
        sim_vfs_fail(disk, (struct sim_fault){.ops = i % 2 ? SIM_CALL_SYNC
                                                           : SIM_CALL_SYNC_DIR,
                                              .rc = -errors[i / 2]});
        assert_int_equal(put("f"), i / 2 < 3 ? 0 : -errors[i / 2]);
    }
}

TEST(test_file_that_has_become_shorter_fails)
{
    assert_int_equal(objstore_make_folder(objstore, "", &em), 0);
    struct objstore_upload *u = objstore_create(objstore, "f");

    assert_int_equal(vfs_pwrite(&u->file, "content", 7, 0), 0);
    sim_vfs_cut(disk, "mnt/share/f.part", 3);
    assert_int_equal(objstore_finish(u, &em), -EIO);
    assert_string_equal(em.text,
                        "write mnt/share/f: the file has 3 bytes instead of 7");
    expect_listing("", "");
}

TEST(test_nothing_is_written_below_mount_point_without_share)
{
    struct vfs *fs = sim_vfs_base(disk);

    assert_int_equal(objstore_make_folder(objstore, "a", &em), 0);
    assert_int_equal(put("a/f"), 0);
    sim_vfs_move(disk, "mnt/share", "mnt/away");
    assert_int_equal(vfs_mkdir(fs, "mnt/share"), 0);
    assert_int_equal(put("a/g"), -ENOENT);
    assert_int_equal(vfs_rmdir(fs, "mnt/share"), 0); /* it is still empty */
    assert_int_equal(
        objstore_list(objstore, "a", &(struct objstore_listing){0}, &em),
        -ENOENT);
    sim_vfs_move(disk, "mnt/away", "mnt/share");
    assert_int_equal(put("a/g"), 0);
    expect_listing("a", "a/f:7 a/g:7 ");
}

TEST(test_listing_hides_unfinished_files_and_sweep_deletes_them)
{
    sim_vfs_put(disk, "mnt/share/a/b/f", text_bytes("1"));
    sim_vfs_put(disk, "mnt/share/a/c/f.part", text_bytes("1"));
    sim_vfs_put(disk, "mnt/share/ab/f.part", text_bytes("1"));
    sim_vfs_put(disk, "mnt/share/ab/g", text_bytes(""));
    sim_vfs_put(disk, "mnt/share/lost+found/f", text_bytes("1"));
    expect_listing("", "a/b/f:1 ab/g:0 ");
    expect_listing("a", "a/b/f:1 ");
    expect_listing("none", "");
    assert_int_equal(objstore_sweep(objstore, "a", &em), 0);
    assert_int_equal(sim_vfs_size(disk, "mnt/share/a/c/f.part"), -1);
    assert_int_equal(sim_vfs_size(disk, "mnt/share/ab/f.part"), 1);
    assert_int_equal(objstore_delete(objstore, "a/b/f", &em), 0);
    assert_int_equal(objstore_delete(objstore, "a/b/f", &em), 0);
    assert_false(vfs_exists(sim_vfs_base(disk), "mnt/share/a"));
}

TEST(test_listing_reports_what_it_cannot_read)
{
    struct objstore_listing l;

    sim_vfs_put(disk, "mnt/share/a/f", text_bytes("1"));
    sim_vfs_fail(disk, (struct sim_fault){SIM_CALL_LIST, 1, .rc = -EACCES});
    expect_listing("", "a:-13 ");
    sim_vfs_fail(disk, (struct sim_fault){SIM_CALL_LIST, 1, .rc = -EIO});
    assert_int_equal(objstore_list(objstore, "", &l, &em), -EIO);
}

TEST(test_cancelled_upload_leaves_nothing)
{
    assert_int_equal(objstore_make_folder(objstore, "", &em), 0);
    struct objstore_upload *u = objstore_create(objstore, "f");

    assert_int_equal(vfs_pwrite(&u->file, "1", 1, 0), 0);
    objstore_cancel(objstore);
    assert_int_equal(objstore_finish(u, &em), ERR_STOPPED);
    assert_int_equal(vfs_rmdir(sim_vfs_base(disk), "mnt/share"), 0);
}
