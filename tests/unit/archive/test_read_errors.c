/* Goal: a file that cannot be read now is not taken for one that is lost.
 * Method: each call of the disk fails in turn, or a file disappears after the
 * listing. The reader must give the whole result, or the cause. */

#include "src/archive/point_in_time.h"

#include <errno.h>

#include "tests/unit/archive/machines.h"

/* Let each call of a reader fail in turn. It must give the last state, or none.
 */
static void sweep_errors(int error, const char *value)
{
    for (uint64_t k = 1; k == 1 || sim_vfs_has_failed(disk); k++) {
        test_row("%s at call %d", err_str(error), (int)k);
        sim_vfs_fail_once(disk, k, error);
        if (read_query((struct archive_query){.dir = "ar"}, LAST) == 0) {
            expect_value(value);
        }
    }
    sim_vfs_heal(disk);
    expect("ar", LAST, value);
}

/* The error of a share may pass, so the file must not count as lost. */
TEST(test_an_error_of_the_disk_gives_no_older_state)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    write_old(p, "ar/" SHOP "/1");
    sweep_errors(-ESTALE, "1");
    sweep_errors(-EIO, "1");
    p = upgrade(p, 15);
    put(p, 20, "2");
    finish(p, 22);
    sweep_errors(-ESTALE, "2");
    sweep_errors(-EIO, "2");
    put(p, 30, "3");
    p = start(SHOP, p);
    write_base(p, 40);
    finish(p, 50);
    sweep_errors(-ETIMEDOUT, "3");
    sweep_errors(-EIO, "3");
}

/* Only the lines of the last files show that neither continues the other. */
TEST(test_an_error_of_the_disk_hides_no_fork)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "original");
    finish(p, 22);
    put(copy, 20, "copy");
    put(copy, 21, "more");
    finish(copy, 22);
    for (uint64_t k = 1; k == 1 || sim_vfs_has_failed(disk); k++) {
        test_row("call %d", (int)k);
        sim_vfs_fail_once(disk, k, -EIO);
        assert_true(read_query((struct archive_query){.dir = "ar"}, LAST) < 0);
    }
    sim_vfs_heal(disk);
}

/* Count each change, and its previous value. */
static void count_values(void *n, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    *(int *)n += 1 + c->has_before;
}

/* Let each call of the disk fail in turn. If the changes since that second are
 * listed, they must have `want` values. */
static void sweep_lists(int64_t since, int want)
{
    for (uint64_t k = 1; k == 1 || sim_vfs_has_failed(disk); k++) {
        int n = 0;
        struct archive_query q = {.dir = "ar",
                                  .since.second = BEGIN + since,
                                  .cb = count_values,
                                  .arg = &n};

        sim_vfs_fail_once(disk, k, -EIO);
        if (read_query(q, LAST) == 0 || !sim_vfs_has_failed(disk)) {
            test_row("call %d: %s", (int)k, buf_cstr(&got.notes));
            assert_int_equal(n, want);
        }
    }
    sim_vfs_heal(disk);
}

/* After a base, the last state is right even if earlier files are skipped. */
TEST(test_an_error_of_the_disk_leaves_no_gap_in_a_list)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    write_old(p, "ar/" SHOP "/1");
    p = upgrade(p, 15);
    put(p, 20, "2");
    finish(p, 22);
    write_base(p, 25);
    sweep_lists(0, 3);
}

TEST(test_an_error_of_the_disk_hides_no_change_of_a_parent)
{
    struct process *p = found();

    put(p, 20, "of the parent");
    finish(p, 22);
    struct process *child = restore(BANK, p, 100);

    finish(child, 30);
    write_base(child, 30);
    put(child, 40, "2");
    finish(child, 42);
    sweep_lists(0, 5);
}

TEST(test_an_error_of_the_disk_hides_no_previous_value)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    p = start(SHOP, p);
    write_base(p, 15);
    put(p, 20, "2");
    finish(p, 22);
    sweep_lists(18, 2);
    put(p, 30, "not archived");
    p = start(SHOP, p);
    write_base(p, 35);
    put(p, 40, "3");
    finish(p, 42);
    write_base(p, 45);
    sweep_lists(18, 4);
}

static void delete_at_first_change(void *process, const struct kv_change *c,
                                   int64_t second, struct bytes by)
{
    if (c->revision == 2) {
        delete_last(process);
    }
}

/* A member deletes the parts of a joined file while a pager holds the reader.
 */
TEST(test_a_file_that_disappears_gives_no_older_state)
{
    struct process *p = found();
    struct archive_query q = {.dir = "ar",
                              .since.second = BEGIN,
                              .cb = delete_at_first_change,
                              .arg = p};

    put(p, 20, "2");
    finish(p, 22);
    assert_int_equal(read_query(q, LAST), ERR_CHANGED);
    assert_non_null(strstr(em.text, "repeat the command"));
}

TEST(test_a_file_that_disappears_leaves_no_gap_in_a_list)
{
    struct process *p = found();
    struct archive_query q = {.dir = "ar",
                              .since.second = BEGIN,
                              .cb = delete_at_first_change,
                              .arg = p};

    put(p, 20, "2");
    finish(p, 22);
    write_base(p, 25);
    assert_int_equal(read_query(q, LAST), ERR_CHANGED);
}

TEST(test_another_member_replaces_a_file_on_a_bad_sector)
{
    struct sim_fault fault = {.ops = SIM_CALL_READ, .rc = -EIO};

    (void)found();
    (void)found();
    do {
        sim_vfs_fail(disk, fault);
        expect("ar", LAST, "1");
        fault.after++;
    } while (sim_vfs_has_failed(disk));
    assert_true(fault.after > 2);
    sim_vfs_heal(disk);
}

/* A machine that was set back repeats a change, and its file has a later time
 * for it. That file must not decide what the state was between the two. */
TEST(test_a_bad_sector_does_not_move_the_time_of_a_change)
{
    struct process *p = found();
    struct process *set_back = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 22);
    put(set_back, 30, "2");
    finish(set_back, 32);
    expect("ar", 25, "2");
    for (uint64_t k = 1; k == 1 || sim_vfs_has_failed(disk); k++) {
        test_row("call %d", (int)k);
        sim_vfs_fail_once(disk, k, -EIO);
        if (read_query((struct archive_query){.dir = "ar"}, 25) == 0) {
            expect_value("2");
        }
    }
    sim_vfs_heal(disk);
}

/* `view` shows as much of the history as it can. */
TEST(test_a_short_timeline_names_the_error)
{
    struct process *p = found();

    put(p, 20, "2");
    finish(p, 22);
    expect("ar", 11, "1");
    for (uint64_t k = 1; k == 1 || sim_vfs_has_failed(disk); k++) {
        test_row("call %d", (int)k);
        sim_vfs_fail_once(disk, k, -EIO);
        show("ar");
        if (shown.second != BEGIN + 22) {
            assert_non_null(strstr(buf_cstr(&shown.notes), err_str(-EIO)));
        }
    }
    sim_vfs_heal(disk);
}

static const struct vfs_ops *disk_ops;
static const char *forbidden; /* the folder that we may not list */

static int list_unless_forbidden(struct vfs *fs, const char *path,
                                 vfs_list_cb *cb, void *arg)
{
    return strcmp(path, forbidden) == 0 ? -EACCES
                                        : disk_ops->list(fs, path, cb, arg);
}

/* Give the next files of `p` a folder whose name has the time `second`. */
static void name_folder(struct process *p, int64_t second)
{
    xfree(p->dir);
    p->dir = archive_folder_name("ar/" SHOP, 1, BEGIN + second, 0);
}

TEST(test_a_forbidden_folder_only_matters_if_it_is_newer)
{
    static struct vfs_ops ops;
    struct process *old = start(SHOP, NULL);

    name_folder(old, 1);
    put(old, 10, "1");
    finish(old, 12);
    struct process *p = start(SHOP, old);

    name_folder(p, 20);
    write_base(p, 21);
    put(p, 30, "2");
    finish(p, 32);

    disk_ops = sim_vfs_base(disk)->ops;
    ops = *disk_ops;
    ops.list = list_unless_forbidden;
    sim_vfs_base(disk)->ops = &ops;
    forbidden = old->dir;
    expect("ar", LAST, "2");
    forbidden = p->dir;
    assert_int_equal(read_query((struct archive_query){.dir = "ar"}, LAST),
                     -EACCES);
    expect("ar", 11, "1");
}
