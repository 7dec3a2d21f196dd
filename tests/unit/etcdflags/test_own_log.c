/* Goal: the log of this program is never below DATA/member, which is renamed.
 * Method: real directories. */

#include "src/modules/etcdflags/member_dir.h"

#include "src/base/alloc.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"

static char *data;

static void setup(void **state)
{
    vfs_dir_set_up(state);
    data = vfs_dir_path("data");
}

static void teardown(void **state)
{
    xfree(data);
    vfs_dir_tear_down(state);
}

FIXTURE(setup, teardown);

static void make(const char *name)
{
    char *path = vfs_join(data, name);

    assert_int_equal(vfs_make_dirs(vfs_posix(), path, NULL), 0);
    xfree(path);
}

static bool has(const char *name)
{
    char *path = vfs_join(data, name);
    bool found = vfs_exists(vfs_posix(), path);

    xfree(path);
    return found;
}

static void remove_dir(const char *name)
{
    char *path = vfs_join(data, name);

    assert_int_equal(vfs_rmdir(vfs_posix(), path), 0);
    xfree(path);
}

static void assert_in_member(const char *name, bool expected)
{
    char *path = vfs_join(data, name);

    assert_int_equal(own_log_is_in_member(data, path), expected);
    xfree(path);
}

TEST(test_directories_in_member)
{
    for (int i = 0; i < 2; i++) {
        assert_in_member("member/wal", true);
        assert_in_member("member//wal/", true);
        assert_in_member("member/", true);
        assert_in_member("member/a/b", true);
        assert_in_member("member.etcd/wal", false);
        assert_in_member("my-member/wal", false);
        assert_in_member("wal/member", false);
        assert_in_member("wal", false);
        if (i == 0) { /* repeat this with an existing directory */
            make("");
        } else {
            assert_in_member("../data/member/wal", true);
        }
    }
    assert_true(own_log_is_in_member("a.etcd", "a.etcd/member/wal"));
    assert_false(own_log_is_in_member("a.etcd", "b.etcd/member/wal"));
    assert_false(own_log_is_in_member("a.etcd", "/"));
    remove_dir("");
}

TEST(test_log_of_release_0_4_is_moved)
{
    assert_int_equal(own_log_repair(vfs_posix(), data, NULL), 0);
    make("member/wal/raftexample-1");
    assert_int_equal(own_log_repair(vfs_posix(), data, NULL), 0);
    assert_true(has("raftexample-1"));
    assert_false(has("member"));

    make("member.etcd/wal/raftexample-2");
    make("member.etcd/snap");
    make("member.etcd/wal/raftexample-1"); /* exists already */
    assert_int_equal(own_log_repair(vfs_posix(), data, NULL), 0);
    assert_true(has("raftexample-2"));
    assert_true(has("member.etcd/wal/raftexample-1"));

    static const char *const dirs[] = {"member.etcd/wal/raftexample-1",
                                       "member.etcd/wal",
                                       "member.etcd/snap",
                                       "member.etcd",
                                       "raftexample-1",
                                       "raftexample-2",
                                       ""};
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        remove_dir(dirs[i]);
    }
}
