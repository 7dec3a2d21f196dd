/* Helper functions that work with any implementation of the file system
 * interface (vfs.h). */

#include "src/os/vfs.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/io_pacer.h"

int vfs_read_file(struct vfs *fs, const char *path, size_t max, uint8_t **data,
                  size_t *len, struct errmsg *em)
{
    struct vfs_file *f;
    uint8_t *p;
    int64_t n;
    int rc = vfs_open(fs, path, VFS_READ, &f);

    if (rc < 0) {
        return errmsg_set(em, rc, "open %s", path);
    }
    n = vfs_size(f);
    if (n < 0) {
        rc = errmsg_set(em, (int)n, "size of %s", path);
        goto err_close;
    }
    if ((uint64_t)n > max) {
        rc = errmsg_set(em, ERR_TOO_LARGE, "read %s", path);
        goto err_close;
    }
    p = xmalloc((size_t)n);
    n = vfs_pread(f, p, (size_t)n, 0);
    if (n < 0) {
        rc = errmsg_set(em, (int)n, "read %s", path);
        xfree(p);
        goto err_close;
    }
    vfs_close(f);
    *data = p;
    *len = (size_t)n;
    return 0;

err_close:
    vfs_close(f);
    return rc;
}

int vfs_probe(struct vfs *fs, const char *path)
{
    enum vfs_kind kind;
    int rc = vfs_stat(fs, path, &kind);

    return rc == 0 ? 1 : rc == -ENOENT ? 0 : rc;
}

bool vfs_exists(struct vfs *fs, const char *path)
{
    return vfs_probe(fs, path) != 0;
}

char *vfs_join(const char *dir, const char *name)
{
    return xasprintf("%s/%s", dir, name);
}

char *vfs_parent(const char *path)
{
    size_t n = strlen(path);

    while (n > 1 && path[n - 1] == '/') {
        n--;
    }
    while (n > 0 && path[n - 1] != '/') {
        n--;
    }
    while (n > 1 && path[n - 1] == '/') {
        n--;
    }
    return n == 0 ? xstrdup(".") : xasprintf("%.*s", (int)n, path);
}

int vfs_sync_result(int rc)
{
    return rc == -EINVAL || rc == -ENOSYS || rc == -ENOTSUP ? 0 : rc;
}

int vfs_sync_names(struct vfs *fs, const char *dir, struct errmsg *em)
{
    int rc = vfs_sync_dir(fs, dir);

    return rc < 0 ? errmsg_set(em, rc, "sync directory %s", dir) : 0;
}

int vfs_sync_parent(struct vfs *fs, const char *path, struct errmsg *em)
{
    AUTO_FREE char *parent = vfs_parent(path);

    return vfs_sync_names(fs, parent, em);
}

int vfs_sync_found(struct vfs *fs, const char *path)
{
    int rc = vfs_sync_result(vfs_sync_parent(fs, path, nullptr));

    return rc == -EACCES || rc == -EPERM || rc == -EROFS ? 0 : rc;
}

int vfs_make_dirs(struct vfs *fs, const char *path, struct errmsg *em)
{
    int rc = vfs_probe(fs, path);
    char *parent;

    /* The path exists, or we cannot tell. We ignore an error here, because the
     * first use of the path will report it. */
    if (rc != 0) {
        rc = rc < 0 ? 0 : vfs_sync_found(fs, path);
        return rc < 0 ? errmsg_set(em, rc, "sync the parent of %s", path) : 0;
    }
    parent = vfs_parent(path);
    /* "." and "/" are their own parents and always exist. */
    rc = strcmp(parent, path) == 0 ? 0 : vfs_make_dirs(fs, parent, em);
    xfree(parent);
    if (rc < 0) {
        return rc;
    }
    rc = vfs_mkdir(fs, path);
    if (rc < 0 && rc != -EEXIST) { /* another node may have created it */
        return errmsg_set(em, rc, "make directory %s", path);
    }
    return vfs_sync_parent(fs, path, em);
}

struct collected {
    struct vfs_names *out;
    size_t cap;
};

static void vfs_collect(void *arg, const char *name)
{
    struct collected *c = arg;

    c->out->names =
        xgrow(c->out->names, &c->cap, c->out->n + 1, sizeof(*c->out->names));
    c->out->names[c->out->n++] = xstrdup(name);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int vfs_list_sorted(struct vfs *fs, const char *dir, struct vfs_names *out)
{
    struct collected c = {.out = out};
    int rc;

    *out = (struct vfs_names){};
    rc = vfs_list(fs, dir, vfs_collect, &c);
    if (rc < 0) {
        vfs_names_release(out);
        return rc;
    }
    if (out->n > 1) {
        qsort(out->names, out->n, sizeof(out->names[0]), compare_names);
    }
    return 0;
}

void vfs_names_release(struct vfs_names *names)
{
    for (size_t i = 0; i < names->n; i++) {
        xfree(names->names[i]);
    }
    xfree(names->names);
    *names = (struct vfs_names){};
}

int vfs_unlink_paced(struct vfs *fs, const char *path, struct pacer *pace)
{
    struct vfs_file *f;

    if (!pace_step(pace, 0) ||
        vfs_open(fs, path, VFS_READ | VFS_WRITE, &f) < 0) {
        return vfs_unlink(fs, path);
    }
    int64_t left = vfs_size(f);
    int rc = vfs_unlink(fs, path);

    if (rc == 0 && f->ops->is_orphan != nullptr && f->ops->is_orphan(f)) {
        /* Make the deletion durable first. Otherwise a crash could bring the
         * file back after we have truncated it. */
        rc = vfs_sync_parent(fs, path, nullptr);
        do {
            left -= (int64_t)PACE_PIECE_BYTES;
        } while (rc == 0 && left > 0 && vfs_truncate(f, (uint64_t)left) == 0 &&
                 pace_step(pace, PACE_PIECE_BYTES));
    }
    (void)vfs_close(f);
    return rc;
}

bool vfs_takes_memory(struct vfs *fs, const char *path)
{
    struct vfs_space space = {};

    if (vfs_exists(fs, path)) {
        return vfs_space(fs, path, &space) && space.takes_memory;
    }
    AUTO_FREE char *parent = vfs_parent(path);

    return strcmp(parent, path) != 0 && vfs_takes_memory(fs, parent);
}
