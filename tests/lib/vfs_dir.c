/* A temporary directory for tests with real files (see vfs_dir.h). */

#include "tests/lib/vfs_dir.h"

#include <sys/statvfs.h>
#include <unistd.h> /* mkdtemp, on macOS */

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "tests/lib/asserts.h"

static char root[64];

void vfs_dir_set_up(void **state)
{
    const char *base = getenv("TMPDIR");

    (void)state;
    assert_in_range(snprintf(root, sizeof(root), "%s/vfs-XXXXXX",
                             base != NULL && strlen(base) < 40 ? base : "/tmp"),
                    1, sizeof(root) - 1);
    assert_non_null(mkdtemp(root));
}

void vfs_dir_make_in_memory(char *path, size_t size)
{
    struct statvfs s;
    bool has_room = statvfs("/dev/shm", &s) == 0 &&
                    (uint64_t)s.f_bavail * s.f_frsize >= 1024 * MiB;

    (void)snprintf(path, size, "%s/vfs-XXXXXX", has_room ? "/dev/shm" : "/tmp");
    assert_non_null(mkdtemp(path));
}

void vfs_dir_tear_down(void **state)
{
    (void)state;
    assert_int_equal(vfs_dir_remove(vfs_posix(), root), 0);
}

char *vfs_dir_path(const char *name)
{
    return vfs_join(root, name);
}

struct vfs_file *vfs_dir_create(const char *path, int flags)
{
    struct vfs_file *f;

    assert_int_equal(
        vfs_open(vfs_posix(), path, VFS_WRITE | VFS_CREATE | flags, &f), 0);
    return f;
}

int vfs_dir_remove(struct vfs *fs, const char *dir)
{
    struct vfs_names names;
    int rc = vfs_list_sorted(fs, dir, &names);

    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < names.n && rc == 0; i++) {
        char *path = vfs_join(dir, names.names[i]);

        rc = vfs_unlink(fs, path) < 0 ? vfs_rmdir(fs, path) : 0;
        xfree(path);
    }
    vfs_names_release(&names);
    return rc < 0 ? rc : vfs_rmdir(fs, dir);
}
