/* Lets the old files on the disk of machines.h be listed, but not read. */

#ifndef TESTS_UNIT_ARCHIVE_COLD_STORAGE_H
#define TESTS_UNIT_ARCHIVE_COLD_STORAGE_H

#include <errno.h>

#include "tests/unit/archive/machines.h"

static int64_t cold_until; /* files up to this second are in cold storage */
static int64_t cold_after; /* unless they are up to this one */
static int cold_error;     /* the result of reading them */
static size_t n_read;      /* files that readers have tried to read */

/* A file of the disk, as a reader sees it. */
struct watched_file {
    struct vfs_file base;
    struct vfs_file *file;
    bool is_cold;
    bool was_read;
};

static inline int64_t read_watched(struct vfs_file *f, void *data, size_t len,
                                   uint64_t offset)
{
    struct watched_file *w = container_of(f, struct watched_file, base);

    n_read += !w->was_read;
    w->was_read = true;
    return w->is_cold ? cold_error : vfs_pread(w->file, data, len, offset);
}

static inline int64_t size_of_watched(struct vfs_file *f)
{
    return vfs_size(container_of(f, struct watched_file, base)->file);
}

static inline int close_watched(struct vfs_file *f)
{
    struct watched_file *w = container_of(f, struct watched_file, base);
    int rc = vfs_close(w->file);

    xfree(w);
    return rc;
}

static const struct vfs_ops *disk_ops;

static inline int open_watched(struct vfs *fs, const char *path, int flags,
                               struct vfs_file **out)
{
    static const struct vfs_file_ops ops = {
        .pread = read_watched, .size = size_of_watched, .close = close_watched};
    struct archive_file f;
    int rc = disk_ops->open(fs, path, flags, out);

    if (rc == 0 && (flags & VFS_WRITE) == 0 && archive_file_parse(path, &f)) {
        struct watched_file *w = xmalloc(sizeof(*w));

        *w = (struct watched_file){.base = {&ops},
                                   .file = *out,
                                   .is_cold = f.until > BEGIN + cold_after &&
                                              f.until <= BEGIN + cold_until};
        *out = &w->base;
    }
    return rc;
}

/* Count reads in `n_read`, and move the files up to `second` to cold storage.
 */
static inline void freeze_until(int64_t second)
{
    static struct vfs_ops ops;
    struct vfs *fs = sim_vfs_base(disk);

    if (fs->ops != &ops) {
        disk_ops = fs->ops;
        ops = *disk_ops;
        ops.open = open_watched;
        fs->ops = &ops;
    }
    cold_after = -BEGIN - 1;
    cold_until = second;
    cold_error = -EREMOTE;
    n_read = 0;
}

/* Let every read of the files after the second `after`, and up to `until`, fail
 * with `error`. */
static inline void spoil(int64_t after, int64_t until, int error)
{
    freeze_until(until);
    cold_after = after;
    cold_error = error;
}

#endif /* TESTS_UNIT_ARCHIVE_COLD_STORAGE_H */
