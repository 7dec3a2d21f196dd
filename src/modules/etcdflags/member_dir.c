/* Moves etcd's directory out of the way (see member_dir.h). We only ever rename
 * files, and never copy or delete them, so a crash cannot lose any. */

#include "src/modules/etcdflags/member_dir.h"

#include <errno.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/server/options.h"
#include "wal/inspect.h"

#define ASIDE_DIR  ETCD_MEMBER_DIR ".etcd"
#define MOVING_DIR ETCD_MEMBER_DIR ".moving"

/* --- renaming DATA/member --- */

/* Move a directory file by file. It is safe to call this again after an
 * interruption. */
static int put_aside_files(struct vfs *fs, const char *from, const char *to)
{
    struct vfs_names names = {};
    enum vfs_kind kind = VFS_OTHER;
    int rc = vfs_stat(fs, from, &kind);

    if (rc < 0 || kind != VFS_DIR) {
        return rc < 0 ? rc : vfs_rename(fs, from, to);
    }
    rc = vfs_make_dirs(fs, to, nullptr);
    rc = rc < 0 ? rc : vfs_list_sorted(fs, from, &names);
    for (size_t i = 0; i < names.n && rc == 0; i++) {
        AUTO_FREE char *old = vfs_join(from, names.names[i]);
        AUTO_FREE char *new = vfs_join(to, names.names[i]);

        rc = put_aside_files(fs, old, new);
    }
    vfs_names_release(&names);
    rc = rc < 0 ? rc : vfs_sync_dir(fs, to);
    return rc < 0 ? rc : vfs_rmdir(fs, from);
}

/* Rename `from` to member.etcd. If that name is taken, try member.etcd-2,
 * member.etcd-3 and so on. The new path is written to *where. */
static int rename_to_free(struct vfs *fs, const char *data_dir,
                          const char *from, struct buf *where)
{
    AUTO_FREE char *old = vfs_join(data_dir, from);
    int rc;

    buf_printf(where, "%s/" ASIDE_DIR, data_dir);
    for (int n = 2; (rc = vfs_probe(fs, buf_cstr(where))) > 0; n++) {
        buf_reset(where);
        buf_printf(where, "%s/" ASIDE_DIR "-%d", data_dir, n);
    }
    return rc < 0 ? rc : vfs_rename(fs, old, buf_cstr(where));
}

static int move_files(struct vfs *fs, const char *data_dir, struct buf *where)
{
    AUTO_FREE char *old = vfs_join(data_dir, ETCD_MEMBER_DIR);
    AUTO_FREE char *moving = vfs_join(data_dir, MOVING_DIR);
    int rc = vfs_exists(fs, old) ? put_aside_files(fs, old, moving) : 0;

    if (rc == 0) {
        buf_reset(where);
        rc = rename_to_free(fs, data_dir, MOVING_DIR, where);
    }
    return rc;
}

int put_aside(struct vfs *fs, const char *data_dir, struct buf *where,
              struct errmsg *em)
{
    int rc = rename_to_free(fs, data_dir, ETCD_MEMBER_DIR, where);

    if (rc == -EXDEV) {
        rc = move_files(fs, data_dir, where);
    }
    return rc < 0 ? errmsg_set(em, rc, "rename %s/" ETCD_MEMBER_DIR, data_dir)
                  : vfs_sync_names(fs, data_dir, em);
}

int put_aside_rest(struct vfs *fs, const char *data_dir, struct errmsg *em)
{
    AUTO_FREE char *moving = vfs_join(data_dir, MOVING_DIR);
    AUTO_BUF where = {};
    int rc = vfs_probe(fs, moving);

    if (rc < 0) {
        (void)errmsg_set(em, rc, "read %s", data_dir);
    } else if (rc > 0) {
        rc = move_files(fs, data_dir, &where);
        rc = rc < 0 ? errmsg_set(em, rc, "rename %s", moving)
                    : vfs_sync_names(fs, data_dir, em);
    }
    return rc;
}

/* --- where our own log is stored --- */

/* Return whether both paths lead to the same directory. */
static bool is_same_dir(const char *a, const char *b)
{
    char *real_a = realpath(a, nullptr);
    char *real_b = realpath(b, nullptr);
    bool is_same = real_a != nullptr && real_b != nullptr
                       ? strcmp(real_a, real_b) == 0
                       : strcmp(a, b) == 0;

    free(real_a);
    free(real_b);
    return is_same;
}

static bool ends_in(const char *path, const char *name)
{
    size_t len = strlen(path);
    size_t n = strlen(name);

    while (len > 0 && path[len - 1] == '/') {
        len--;
    }
    return len >= n && memcmp(path + len - n, name, n) == 0 &&
           (len == n || path[len - n - 1] == '/');
}

bool own_log_is_in_member(const char *data_dir, const char *path)
{
    AUTO_FREE char *at = xstrdup(path);
    AUTO_FREE char *parent = vfs_parent(at);
    bool found = false;

    while (!found && strcmp(at, parent) != 0) {
        found = ends_in(at, ETCD_MEMBER_DIR) && is_same_dir(parent, data_dir);
        xfree(at);
        at = parent;
        parent = vfs_parent(at);
    }
    return found;
}

/* --- the log of release 0.4 --- */

/* Move our log directories from DATA/`from` to DATA, and count them in
 * *n_moved. We skip a log if a running process uses it, or if its name already
 * exists in DATA. */
static int move_logs(struct vfs *fs, const char *data_dir, const char *from,
                     size_t *n_moved)
{
    struct vfs_names names = {};
    AUTO_FREE char *dir = vfs_join(data_dir, from);
    int rc = vfs_list_sorted(fs, dir, &names);

    for (size_t i = 0; i < names.n && rc == 0; i++) {
        bool is_snap;
        AUTO_FREE char *old = vfs_join(dir, names.names[i]);
        AUTO_FREE char *new = vfs_join(data_dir, names.names[i]);

        if (options_dir_id(names.names[i], &is_snap) != 0 && !is_snap &&
            !recovery_is_in_use(fs, old)) {
            int has = vfs_probe(fs, new);

            rc = has < 0 ? has : has > 0 ? 0 : vfs_rename(fs, old, new);
            *n_moved += has == 0;
        }
    }
    vfs_names_release(&names);
    return rc == -ENOENT ? 0 : rc;
}

static void remove_empty(struct vfs *fs, const char *data_dir, const char *name)
{
    AUTO_FREE char *path = vfs_join(data_dir, name);

    (void)vfs_rmdir(fs, path);
}

int own_log_repair(struct vfs *fs, const char *data_dir, struct errmsg *em)
{
    size_t n_moved = 0;
    int rc = move_logs(fs, data_dir, ETCD_MEMBER_DIR "/wal", &n_moved);

    rc = rc < 0 ? rc : move_logs(fs, data_dir, ASIDE_DIR "/wal", &n_moved);
    if (rc < 0) {
        return errmsg_set(em, rc, "move the log to %s", data_dir);
    }
    if (n_moved == 0) {
        return 0;
    }
    remove_empty(fs, data_dir, ETCD_MEMBER_DIR "/wal");
    remove_empty(fs, data_dir, ETCD_MEMBER_DIR);
    return vfs_sync_names(fs, data_dir, em);
}
