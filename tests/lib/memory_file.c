/* A single file in memory (see memory_file.h). */

#include "tests/lib/memory_file.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"

struct memory_file {
    struct vfs_file vfs;
    struct raft_file raft;
    struct buf content;
};

static int write_at(struct vfs_file *base, const struct iovec *iov,
                    size_t n_iov, uint64_t off)
{
    struct memory_file *f = container_of(base, struct memory_file, vfs);

    for (size_t i = 0; i < n_iov; i++) {
        size_t end = (size_t)off + iov[i].iov_len;

        if (end > f->content.len) {
            size_t more = end - f->content.len;

            memset(buf_reserve(&f->content, more), 0, more);
            buf_commit(&f->content, more);
        }
        memcpy(f->content.data + off, iov[i].iov_base, iov[i].iov_len);
        off = end;
    }
    return 0;
}

static int64_t read_some(struct vfs_file *base, void *p, size_t len,
                         uint64_t off)
{
    struct memory_file *f = container_of(base, struct memory_file, vfs);

    if (off >= f->content.len) {
        return 0;
    }
    len = min_size(len, f->content.len - (size_t)off);
    memcpy(p, f->content.data + off, len);
    return (int64_t)len;
}

static int read_at(struct raft_file *base, uint8_t *p, size_t len, uint64_t off,
                   struct errmsg *em)
{
    struct memory_file *f = container_of(base, struct memory_file, raft);

    if (off > f->content.len || len > f->content.len - off) {
        return errmsg_text(em, ERR_DAMAGED, "the file ends");
    }
    if (len > 0) {
        memcpy(p, f->content.data + off, len);
    }
    return 0;
}

static void close_raft(struct raft_file *base)
{
    memory_file_free(container_of(base, struct memory_file, raft));
}

struct memory_file *memory_file_new(void)
{
    static const struct vfs_file_ops vfs_ops = {.pread = read_some,
                                                .pwritev = write_at};
    static const struct raft_file_ops raft_ops = {.read = read_at,
                                                  .close = close_raft};
    struct memory_file *f = xcalloc(1, sizeof(*f));

    f->vfs.ops = &vfs_ops;
    f->raft.ops = &raft_ops;
    buf_init(&f->content, BUF_UNLIMITED);
    return f;
}

void memory_file_free(struct memory_file *f)
{
    buf_release(&f->content);
    xfree(f);
}

struct vfs_file *memory_file_vfs(struct memory_file *f)
{
    return &f->vfs;
}

struct raft_file *memory_file_raft(struct memory_file *f)
{
    return &f->raft;
}

struct bytes memory_file_bytes(const struct memory_file *f)
{
    return buf_bytes(&f->content);
}

void memory_file_set(struct memory_file *f, struct bytes content)
{
    buf_reset(&f->content);
    buf_append(&f->content, content.data, content.len);
}
