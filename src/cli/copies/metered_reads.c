/* See metered_reads.h. We replace only `open`, and wrap the files that it
 * returns. They are read-only, so they need no functions that write. */

#include "src/cli/copies/metered_reads.h"

#include "src/base/alloc.h"
#include "src/cli/common/progress_line.h"

struct metered_file {
    struct vfs_file base;
    struct vfs_file *real; /* owned */
    struct metered_reads *reads;
};

static struct metered_file *metered_of(struct vfs_file *f)
{
    return container_of(f, struct metered_file, base);
}

static int close_file(struct vfs_file *f)
{
    int rc = vfs_close(metered_of(f)->real);

    xfree(metered_of(f));
    return rc;
}

static int64_t read_file(struct vfs_file *f, void *p, size_t len, uint64_t off)
{
    struct metered_reads *m = metered_of(f)->reads;
    int64_t n = vfs_pread(metered_of(f)->real, p, len, off);

    m->n_bytes += n > 0 ? (uint64_t)n : 0;
    meter_bytes(&progress_line, m->what, m->n_bytes, 0);
    return n;
}

static int64_t size_of_file(struct vfs_file *f)
{
    return vfs_size(metered_of(f)->real);
}

static bool is_locked(struct vfs_file *f)
{
    return vfs_is_locked(metered_of(f)->real);
}

static int open_file(struct vfs *fs, const char *path, int flags,
                     struct vfs_file **out)
{
    static const struct vfs_file_ops ops = {.close = close_file,
                                            .pread = read_file,
                                            .size = size_of_file,
                                            .is_locked = is_locked};
    int rc = vfs_open(vfs_posix(), path, flags, out);

    if (rc == 0 && flags == VFS_READ) {
        struct metered_file *f = xmalloc(sizeof(*f));

        *f = (struct metered_file){
            {&ops}, *out, container_of(fs, struct metered_reads, fs)};
        *out = &f->base;
    }
    return rc;
}

void metered_reads_init(struct metered_reads *m, const char *what)
{
    *m = (struct metered_reads){
        .fs.ops = &m->ops, .ops = *vfs_posix()->ops, .what = what};
    m->ops.open = open_file;
}
