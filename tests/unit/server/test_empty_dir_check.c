/* Goal: a start with a wrong --id or an unmounted volume is refused or causes a
 * warning, but clusters can share a directory. Method: logs on a disk in
 * memory, and tables of volumes. */

#include "src/server/empty_dir_check.h"

#include <stdlib.h>
#include <unistd.h>

#include "src/server/options.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"
#include "wal/wal.h"

struct said {
    const char *warning;
    const char *refusal;
};

static const struct said wrong_id = {"check --id", "data of member 1"};
static const struct said wrong_dir = {"check --data-dir",
                                      "is the log of a member"};
static const struct said *said = &wrong_id;

static void count_line(void *ctx, enum log_level level, const char *line)
{
    assert_int_equal(level, LOG_WARN);
    assert_contains(line, said->warning);
    ++*(size_t *)ctx;
}

/* Return the result of a start of member 2 with its log in `wal_dir`. Sets
 * *n_warnings. */
static int check_in(struct sim_vfs *disk, char *wal_dir, size_t n_cluster,
                    bool join, size_t *n_warnings)
{
    const struct options o = {
        .id = 2, .n_cluster = n_cluster, .join = join, .wal_dir = wal_dir};
    const struct logger lg = {LOG_INFO, count_line, n_warnings};
    struct errmsg em = {{0}};
    int rc;

    *n_warnings = 0;
    rc = empty_start_check(sim_vfs_base(disk), "/no/fstab", &o, &lg, &em);
    if (rc < 0) {
        assert_contains(em.text, said->refusal);
    }
    return rc;
}

static int check(struct sim_vfs *disk, size_t n_cluster, bool join,
                 size_t *n_warnings)
{
    static char wal_dir[] = "data/raftexample-2";

    said = &wrong_id;
    return check_in(disk, wal_dir, n_cluster, join, n_warnings);
}

static struct wal *create(struct sim_vfs *disk, const char *dir)
{
    const struct wal_options o = {.fs = sim_vfs_base(disk), .dir = dir};
    struct errmsg em = {{0}};
    struct wal *w;

    if (wal_create(&o, &w, &em) < 0) {
        fail_msg("%s", em.text);
    }
    return w;
}

TEST(test_data_of_another_member)
{
    struct sim_vfs *disk = sim_vfs_new();
    size_t n;

    assert_int_equal(check(disk, 1, false, &n), 0);
    assert_int_equal(vfs_mkdir(sim_vfs_base(disk), "data"), 0);
    struct wal *one = create(disk, "data/raftexample-1");
    /* Member 1 is running, so the two share the directory. */
    assert_int_equal(check(disk, 1, false, &n), 0);
    assert_int_equal(n, 0);
    assert_int_equal(wal_close(one, NULL), 0);
    assert_int_equal(check(disk, 1, false, &n), ERR_INVALID);
    assert_int_equal(check(disk, 1, true, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(check(disk, 3, false, &n), 0);
    assert_int_equal(n, 1);
    /* Member 2 has data of its own. */
    assert_int_equal(wal_close(create(disk, "data/raftexample-2"), NULL), 0);
    assert_int_equal(check(disk, 1, false, &n), 0);
    assert_int_equal(n, 0);
    sim_vfs_free(disk);
}

/* The user has copied the path from the log line of an earlier start. */
TEST(test_directory_of_the_log_itself)
{
    static char inside[] = "data/raftexample-1/raftexample-1";
    struct sim_vfs *disk = sim_vfs_new();
    size_t n;

    said = &wrong_dir;
    assert_int_equal(vfs_mkdir(sim_vfs_base(disk), "data"), 0);
    assert_int_equal(wal_close(create(disk, "data/raftexample-1"), NULL), 0);
    assert_int_equal(check_in(disk, inside, 1, false, &n), ERR_INVALID);
    assert_int_equal(check_in(disk, inside, 3, false, &n), ERR_INVALID);
    sim_vfs_free(disk);
}

TEST(test_data_of_an_etcd_server)
{
    static char wal_dir[] = "data/raftexample-2";
    static const struct said etcd = {"start raftexample etcd", ""};
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    struct vfs_file *file;
    size_t n;

    said = &etcd;
    assert_int_equal(vfs_make_dirs(sim_vfs_base(disk), "data/member/snap", &em),
                     0);
    assert_int_equal(check_in(disk, wal_dir, 1, false, &n), 0);
    assert_int_equal(n, 0);
    assert_int_equal(vfs_open(sim_vfs_base(disk), "data/member/snap/db",
                              VFS_WRITE | VFS_CREATE, &file),
                     0);
    assert_int_equal(vfs_close(file), 0);
    assert_int_equal(check_in(disk, wal_dir, 1, false, &n), 0);
    assert_int_equal(n, 1);
    sim_vfs_free(disk);
}

TEST(test_data_in_the_next_directory)
{
    static char misspelt[] = "srv/date/raftexample-2";
    static char of_another[] = "srv/date/raftexample-3";
    struct sim_vfs *disk = sim_vfs_new();
    struct vfs_file *file;
    size_t n;

    said = &wrong_dir;
    assert_int_equal(vfs_mkdir(sim_vfs_base(disk), "srv"), 0);
    assert_int_equal(
        vfs_open(sim_vfs_base(disk), "srv/file", VFS_WRITE | VFS_CREATE, &file),
        0);
    assert_int_equal(vfs_close(file), 0);
    assert_int_equal(check_in(disk, misspelt, 1, false, &n), 0);
    assert_int_equal(n, 0);
    assert_int_equal(vfs_mkdir(sim_vfs_base(disk), "srv/data"), 0);
    struct wal *two = create(disk, "srv/data/raftexample-2");
    /* A log that is in use cannot be this member's. */
    assert_int_equal(check_in(disk, misspelt, 1, false, &n), 0);
    assert_int_equal(n, 0);
    assert_int_equal(wal_close(two, NULL), 0);
    assert_int_equal(check_in(disk, misspelt, 1, false, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(check_in(disk, of_another, 1, false, &n), 0);
    assert_int_equal(n, 0);
    /* The directory may have been created before. */
    assert_int_equal(vfs_mkdir(sim_vfs_base(disk), "srv/date"), 0);
    assert_int_equal(check_in(disk, misspelt, 3, false, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(check_in(disk, misspelt, 3, true, &n), 0);
    assert_int_equal(n, 1);
    sim_vfs_free(disk);
}

/* The data was copied with cp -r into an existing directory, or --data-dir was
 * changed. */
TEST(test_data_one_level_away)
{
    static char above[] = "srv/raftexample-2";
    static char below[] = "srv/data/new/raftexample-2";
    struct sim_vfs *disk = sim_vfs_new();
    struct errmsg em = {{0}};
    size_t n;

    said = &wrong_dir;
    assert_int_equal(vfs_make_dirs(sim_vfs_base(disk), "srv/data", &em), 0);
    assert_int_equal(wal_close(create(disk, "srv/data/raftexample-2"), NULL),
                     0);
    assert_int_equal(check_in(disk, above, 1, false, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(check_in(disk, below, 1, false, &n), 0);
    assert_int_equal(n, 1);
    sim_vfs_free(disk);
}

/* Only Linux reports what is mounted. The root always is. */
TEST(test_volume_that_is_not_mounted)
{
    static const struct {
        const char *line;
        const char *wal_dir;
        bool is_missing;
    } cases[] = {
        {"/dev/sdb1 /usr/share ext4 defaults 0 2",
         "/usr/share/x/y/raftexample-2", true},
        {"/dev/sdb1 /usr/share ext4 nofail 0 2", "/usr/share/raftexample-2",
         true},
        {"/dev/sdb1 /usr/share ext4 noauto 0 2", "/usr/share/raftexample-2",
         false},
        {"/dev/sdb1 /usr/share/ ext4 defaults 0 2", "/usr/share/raftexample-2",
         true},
        {"tmpfs /usr/share tmpfs defaults 0 0", "/usr/share/raftexample-2",
         false},
        {"/dev/sdb1 /usr/sha ext4 defaults 0 2", "/usr/share/raftexample-2",
         false},
        {"/dev/sda1 / ext4 defaults 0 1", "/usr/share/raftexample-2", false},
        {"proc /proc proc defaults 0 0", "/proc/self/raftexample-2", false},
        {"# /dev/sdb1 /usr/share ext4", "/usr/share/raftexample-2", false},
    };
    char path[] = "/tmp/fstab-XXXXXX";
    int fd = mkstemp(path);

    assert_true(fd >= 0);
    for_each_row (i, cases) {
        const struct options o = {.id = 2,
                                  .n_cluster = 1,
                                  .wal_dir =
                                      (char *)(uintptr_t)cases[i].wal_dir};
        struct sim_vfs *disk = sim_vfs_new();
        struct errmsg em = {{0}};
        size_t len = strlen(cases[i].line);

        assert_int_equal(ftruncate(fd, 0), 0);
        assert_int_equal(pwrite(fd, cases[i].line, len, 0), len);
        int rc = empty_start_check(sim_vfs_base(disk), path, &o, NULL, &em);
#if defined(__linux__) && !defined(PORTABLE)
        assert_int_equal(rc, cases[i].is_missing ? ERR_INVALID : 0);
#else
        assert_int_equal(rc, 0);
#endif
        sim_vfs_free(disk);
    }
    (void)close(fd);
    (void)unlink(path);
}
