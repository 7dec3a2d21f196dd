/* Implements an objstore in a directory (see objstore.h).
 *
 * We write a file sequentially under the name NAME.part. We then sync, close
 * and rename it, and sync its folder. An error in any of these steps fails the
 * upload, even in the close. Network shares report write errors only at the
 * sync or the close, and `rclone mount` uploads a file only when it is
 * closed. */

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/objstore/objstore_ops.h"

#define PART ".part"

struct directory {
    struct objstore objstore;
    struct vfs *fs;
};

struct part {
    struct objstore_upload upload;
    struct vfs_file *file; /* NULL once it is closed */
    char *path;            /* final path */
    char *part_path;       /* path until the file is complete */
};

static struct vfs *fs_of(struct objstore *d)
{
    return container_of(d, struct directory, objstore)->fs;
}

/* Return the path of a file or folder, owned by the caller. */
static char *path_of(const struct objstore *d, const char *name)
{
    return name[0] == '\0' ? xstrdup(d->location) : vfs_join(d->location, name);
}

/* --- writing a file --- */

/* Create a directory and its missing parents. `is_list` is passed on to
 * vfs_share.
 *
 * Inside the objstore, we also sync the directories that already exist, because
 * another process may have only just created them. */
static int make_path(struct objstore *d, const char *path, bool is_list)
{
    bool is_inside = strlen(path) > strlen(d->location);
    enum vfs_kind kind;
    int rc = vfs_stat(fs_of(d), path, &kind);
    AUTO_FREE char *parent = vfs_parent(path);

    if ((rc == -ENOENT || (rc == 0 && is_inside)) &&
        strcmp(parent, path) != 0) {
        rc = make_path(d, parent, true);
        rc = rc < 0 ? rc : vfs_mkdir(fs_of(d), path);
        bool is_new = rc == 0;

        if (is_new && is_inside) {
            vfs_share(fs_of(d), path, is_list);
        }
        if (is_new || rc == -EEXIST) {
            rc = vfs_sync_result(vfs_sync_dir(fs_of(d), parent));
        }
        /* If the sync failed, remove the directory again. Otherwise the next
         * call would find it, and vfs_sync_found might ignore the same
         * error. */
        if (rc < 0 && is_new) {
            (void)vfs_rmdir(fs_of(d), path);
        }
    } else if (rc == 0) {
        rc = vfs_sync_found(fs_of(d), path);
    }
    return rc;
}

static int make_folder(struct objstore *d, const char *folder,
                       struct errmsg *em)
{
    AUTO_FREE char *path = path_of(d, folder);
    int rc = make_path(d, path, false);

    return rc < 0 ? errmsg_set(em, rc, "make directory %s", path) : 0;
}

static int part_result(struct part *p, int rc, const char *action)
{
    return rc < 0 ? errmsg_set(&p->upload.why, rc, "%s %s", action, p->path)
                  : 0;
}

static struct objstore_upload *create_part(struct objstore *d, const char *name)
{
    struct part *p = xcalloc(1, sizeof(*p));

    p->path = path_of(d, name);
    p->part_path = xasprintf("%s" PART, p->path);
    int rc = vfs_open(fs_of(d), p->part_path,
                      VFS_WRITE | VFS_CREATE | VFS_TRUNC | VFS_BULK, &p->file);
    if (rc == 0) {
        vfs_share(fs_of(d), p->part_path, false);
    }
    p->upload.rc = part_result(p, rc, "create");
    return &p->upload;
}

/* Return whether writing `len` more bytes would overfill a tmpfs. Such a volume
 * can accept data until the kernel kills us, so we have to check the space
 * ourselves. We do that at the start of a file, and after each MiB. */
static bool is_out_of_memory(const struct part *p, size_t len)
{
    uint64_t size = p->upload.size;
    struct vfs_space space = {};

    return (size == 0 || size / MiB != (size + len) / MiB) &&
           vfs_space(fs_of(p->upload.objstore), p->part_path, &space) &&
           space.takes_memory && space.free < len + MiB;
}

static int append_part(struct objstore_upload *u, struct bytes piece)
{
    struct part *p = container_of(u, struct part, upload);

    if (is_out_of_memory(p, piece.len)) {
        return errmsg_text(&u->why, -ENOSPC,
                           "write %s: files on a tmpfs have used up their half "
                           "of the container's memory: use a disk",
                           p->path);
    }
    return part_result(p, vfs_pwrite(p->file, piece.data, piece.len, u->size),
                       "write");
}

/* Return the size of a file, or -errno. */
static int64_t size_at(struct vfs *fs, const char *path)
{
    struct vfs_file *f;
    int64_t size = vfs_open(fs, path, VFS_READ, &f);

    if (size == 0) {
        size = vfs_size(f);
        (void)vfs_close(f);
    }
    return size;
}

static int commit_part(struct objstore_upload *u)
{
    struct part *p = container_of(u, struct part, upload);
    struct vfs *fs = fs_of(u->objstore);
    int rc = part_result(p, vfs_sync_result(vfs_datasync(p->file)), "sync");
    int closed = vfs_close(p->file);

    p->file = nullptr;
    rc = rc < 0 ? rc : part_result(p, closed, "close");
    if (rc < 0) {
        return rc;
    }
    int64_t size = size_at(fs, p->part_path);

    if (size != (int64_t)u->size) {
        return size < 0 ? part_result(p, (int)size, "check")
                        : errmsg_text(&u->why, -EIO,
                                      "write %s: the file has %" PRId64
                                      " bytes instead of %" PRIu64,
                                      p->path, size, u->size);
    }
    rc = part_result(p, vfs_rename(fs, p->part_path, p->path), "rename");
    return rc < 0 ? rc : vfs_sync_result(vfs_sync_parent(fs, p->path, &u->why));
}

static void release_part(struct objstore_upload *u)
{
    AUTO_FREE struct part *p = container_of(u, struct part, upload);

    (void)vfs_close(p->file);
    if (u->rc < 0) {
        (void)vfs_unlink(fs_of(u->objstore), p->part_path);
    }
    xfree(p->path);
    xfree(p->part_path);
}

/* --- reading, listing and deleting files --- */

static int open_file(struct objstore *d, const char *name,
                     struct vfs_file **out, struct errmsg *em)
{
    AUTO_FREE char *path = path_of(d, name);
    int rc = vfs_open(fs_of(d), path, VFS_READ, out);

    return rc < 0 ? errmsg_set(em, rc, "open %s", path) : 0;
}

struct walk {
    struct objstore *objstore;
    bool finds_parts; /* list the unfinished files, not the finished ones */
    struct objstore_listing *out;
    struct errmsg *em;
};

/* Add the file `name` to the listing, or descend into it if it is a folder.
 * `depth` says how far we are below the folder where the walk began. */
static int visit(const struct walk *w, const char *name, size_t depth)
{
    struct vfs *fs = fs_of(w->objstore);
    AUTO_FREE char *path = path_of(w->objstore, name);
    AUTO(vfs_names_release) struct vfs_names names = {};
    enum vfs_kind kind = VFS_OTHER;
    int64_t size = vfs_stat(fs, path, &kind);
    int rc = objstore_check(w->objstore, w->em);

    if (size == 0 && kind == VFS_DIR && depth <= OBJSTORE_DEPTH_MAX) {
        size = vfs_list_sorted(fs, path, &names);
    } else if (size == 0 && kind == VFS_FILE &&
               text_ends_in(name, PART) == w->finds_parts) {
        size = size_at(fs, path);
        if (size >= 0) {
            objstore_listing_add(w->out, name, size);
        }
    }
    if (name[0] == '\0' && size == 0 && kind != VFS_DIR) {
        size = -ENOTDIR;
    }
    if (name[0] != '\0' && (size == -EACCES || size == -EPERM)) {
        objstore_listing_add(w->out, name, size);
    } else if (size < 0 && (size != -ENOENT || name[0] == '\0')) {
        rc = errmsg_set(w->em, (int)size, "read %s", path);
    }
    for (size_t i = 0; rc == 0 && i < names.n; i++) {
        AUTO_FREE char *inner = name[0] == '\0'
                                    ? xstrdup(names.names[i])
                                    : vfs_join(name, names.names[i]);

        rc =
            strcmp(inner, VFS_LOST_FOUND) == 0 ? 0 : visit(w, inner, depth + 1);
    }
    return rc;
}

static int scan_files(struct objstore *d, const struct objstore_scan *scan,
                      struct errmsg *em)
{
    struct objstore_listing l = {};

    ASSERT(!scan->is_shallow);
    if (!vfs_exists(fs_of(d), d->location)) {
        return errmsg_set(em, -ENOENT, "read %s", d->location);
    }
    int rc = visit(&(struct walk){d, false, &l, em}, scan->folder, 0);

    for (size_t i = 0; rc == 0 && i < l.n; i++) {
        rc = scan->visit(scan->ctx, l.items[i].name, l.items[i].size, em);
    }
    objstore_listing_release(&l);
    return rc;
}

static int remove_file(struct objstore *d, const char *name, struct errmsg *em)
{
    AUTO_FREE char *path = path_of(d, name);
    int rc = vfs_unlink(fs_of(d), path);

    rc = rc < 0 && rc != -ENOENT ? errmsg_set(em, rc, "delete %s", path) : 0;
    for (size_t i = strlen(path); rc == 0 && i > strlen(d->location); i--) {
        if (path[i] == '/') {
            path[i] = '\0';
            (void)vfs_rmdir(fs_of(d), path); /* fails unless it is empty */
        }
    }
    return rc;
}

static int sweep_parts(struct objstore *d, const char *folder,
                       struct errmsg *em)
{
    AUTO(objstore_listing_release) struct objstore_listing parts = {};
    int rc = visit(&(struct walk){d, true, &parts, em}, folder, 0);

    for (size_t i = 0; rc == 0 && i < parts.n; i++) {
        if (text_ends_in(parts.items[i].name, PART)) {
            rc = remove_file(d, parts.items[i].name, em);
        }
    }
    return rc;
}

static void free_directory(struct objstore *d)
{
    xfree(container_of(d, struct directory, objstore));
}

struct objstore *directory_new(struct vfs *fs)
{
    static const struct objstore_ops ops = {
        .create = create_part,
        .append = append_part,
        .commit = commit_part,
        .release = release_part,
        .read = open_file,
        .scan = scan_files,
        .remove = remove_file,
        .sweep = sweep_parts,
        .make_folder = make_folder,
        .close = free_directory,
    };
    struct directory *dir = xcalloc(1, sizeof(*dir));

    dir->objstore.ops = &ops;
    dir->fs = fs;
    return &dir->objstore;
}
