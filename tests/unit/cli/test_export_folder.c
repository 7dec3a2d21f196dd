/* Goal: wherever an export fails or crashes, each file is whole, and the next
 * export leaves exactly its own keys and the user's files. Method: stop an
 * export at each of its changes in turn, in a real folder, which we read back
 * as `import` does. */

#include "src/cli/transfer/export_folder.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/transfer/folder_names.h"
#include "src/cli/transfer/import_folder.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"

/* A version is a list of NAME=VALUE; in the order of an import. From OLD to
 * NEW, `a` turns into a folder, and `b` into a file. */
#define OLD   "a=1;b/c=2;changed=old;gone=3;same=4;"
#define NEW   "a/d=5;b=6;changed=new;new=7;same=4;"
#define THIRD "third=8;"
#define USERS "users=9;"

static char dir[200];
static atomic_int n_changes_left;

static int fail_change(void)
{
    return n_changes_left-- == 0 ? -ENOSPC : 0;
}

static int crash_at_change(void)
{
    if (n_changes_left-- == 0) {
        _exit(1);
    }
    return 0;
}

static int export(const char *version, int (*before_change)(void))
{
    struct export_folder f;
    int rc = export_folder_open(&f, dir, "/p/", NULL);

    for (struct bytes rest = text_bytes(version); rest.len > 0;) {
        struct bytes name = text_cut(&rest, '=');

        folder_tree_add_key(&f.tree, name, text_cut(&rest, ';'));
    }
    f.before_change = before_change;
    rc = rc < 0 ? rc : export_folder_write(&f, NULL);
    export_folder_close(&f);
    return rc;
}

static void write_file(const char *name, const char *content)
{
    char *path = vfs_join(dir, name);
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    assert_true(fputs(content, f) >= 0);
    assert_int_equal(fclose(f), 0);
    xfree(path);
}

/* Append a file to `all`, and check that it is that of some version. */
static int take_file(void *all, const struct import_entry *e, struct errmsg *)
{
    if (e->name.data[e->name.len - 1] == '/') {
        return 0;
    }
    char *pair = xasprintf(";%.*s=%.*s;", (int)e->name.len, e->name.data,
                           (int)e->content.len, e->content.data);

    assert_non_null(strstr(";" OLD NEW THIRD USERS, pair));
    buf_append_str(all, pair + 1);
    xfree(pair);
    return 0;
}

/* If `expected` is NULL, any mix of whole files will do. */
static void check_files(const char *expected)
{
    struct buf all = {0};

    assert_int_equal(import_folder_read(dir, take_file, &all, NULL), 0);
    if (expected != NULL) {
        assert_string_equal(buf_cstr(&all), expected);
    }
    buf_release(&all);
}

static void check_next_export(void)
{
    struct vfs_names names;

    check_files(NULL);
    assert_int_equal(export(THIRD, NULL), 0);
    check_files(THIRD USERS);
    assert_int_equal(vfs_list_sorted(vfs_posix(), dir, &names), 0);
    assert_int_equal(names.n, 3);
    assert_string_equal(names.names[0], FOLDER_LIST);
    vfs_names_release(&names);
}

/* Each export syncs several times, so we prefer a volume in memory. */
static void set_up(void **state)
{
    vfs_dir_make_in_memory(dir, sizeof(dir));
    write_file("users", "9");
}

static void tear_down(void **state)
{
    assert_int_equal(vfs_dir_remove(vfs_posix(), dir), 0);
}

FIXTURE(set_up, tear_down);

TEST(test_export_recovers_from_each_failure)
{
    n_changes_left = -1;
    for (int k = 0; n_changes_left < 0; k++) {
        assert_int_equal(export(OLD, NULL), 0);
        n_changes_left = k;
        int rc = export(NEW, fail_change);

        assert_true(rc == 0 || rc == -ENOSPC);
        check_files(rc == 0 ? NEW USERS : NULL);
        check_next_export();
    }
}

/* So many files are synced by several threads. An export first makes three
 * changes for each file: it creates it, writes it and sets its mode. Then come
 * the syncs. */
TEST(test_any_failed_sync_of_many_files_changes_nothing)
{
    constexpr int N_FILES = 200;
    AUTO_FREE char *first = vfs_join(dir, "000");
    AUTO_BUF many = {};

    for (int i = 0; i < N_FILES; i++) {
        buf_printf(&many, "%03d=1;", i);
    }
    /* Writing the list takes a few changes first. */
    for (int k = 3 * N_FILES + 20; k < 4 * N_FILES; k += 20) {
        n_changes_left = k;
        assert_int_equal(export(buf_cstr(&many), fail_change), -ENOSPC);
        check_files(USERS);
    }
    assert_int_equal(export(buf_cstr(&many), nullptr), 0);
    assert_int_equal(access(first, F_OK), 0);
}

/* Go from OLD to NEW, and crash at the change `k`. Returns false if the export
 * has ended before that. */
static bool crash_export(int k)
{
    int status;

    assert_int_equal(export(OLD, NULL), 0);
    n_changes_left = k;
    pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        _exit(export(NEW, crash_at_change) == 0 ? 0 : 2);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
    return status != 0;
}

TEST(test_export_recovers_from_each_crash)
{
    int k;

    for (k = 0; crash_export(k); k++) {
        check_next_export();
    }
    check_next_export();
    assert_true(k > 20);
}

TEST(test_file_that_appears_after_a_crash_is_not_ours)
{
    char *path = vfs_join(dir, "new");

    for (int k = 0; crash_export(k) && access(path, F_OK) < 0; k++) {
        write_file("new", "9");
        assert_int_equal(export(NEW, NULL), ERR_REFUSED);
        assert_int_equal(export(THIRD, NULL), 0);
        assert_int_equal(unlink(path), 0);
    }
    check_next_export();
    xfree(path);
}

static int create_users_file(void)
{
    write_file("new", "9");
    return 0;
}

TEST(test_file_that_appears_during_an_export_is_not_ours)
{
    assert_int_equal(export("new=7;", create_users_file), -EEXIST);
    assert_int_equal(export("new=7;", NULL), ERR_REFUSED);
}

TEST(test_list_cannot_name_files_outside)
{
    write_file(FOLDER_LIST, "{\"key\":\"/p/\"}\n{\"key\":\"../x\"}\n");
    assert_int_equal(export(THIRD, NULL), ERR_DAMAGED);
    check_files(USERS);
}

static int change_folder(void *name, const struct import_entry *,
                         struct errmsg *)
{
    write_file(name, "longer");
    return 0;
}

TEST(test_import_notices_a_folder_that_changes)
{
    char names[][8] = {"users", "added"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_int_equal(import_folder_read(dir, change_folder, names[i], NULL),
                         ERR_CHANGED);
    }
}
