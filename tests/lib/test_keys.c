/* Encrypts and decrypts in memory (see test_keys.h). We write and read in
 * pieces that do not line up with the chunks of the age format. */

#include "tests/lib/test_keys.h"

#include "src/base/text.h"
#include "src/os/vfs.h"

#define PIECE_BYTES 5000

static void fill_from_rng(void *rng, uint8_t *out, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        out[i] = (uint8_t)rng_next(rng);
    }
}

struct age_keys *test_keys_new(const char *text, struct rng *rng)
{
    struct age_keys *keys;
    int rc = age_keys_parse("key", text_bytes(text), &keys, NULL);

    ASSERT(rc == 0);
    keys->fill_random = fill_from_rng;
    keys->ctx = rng;
    return keys;
}

struct in_memory {
    struct vfs_file file;
    struct bytes in;
    struct buf *out;
};

static int write_memory(struct vfs_file *f, const struct iovec *iov,
                        size_t n_iov, uint64_t off)
{
    (void)off;
    ASSERT(n_iov == 1);
    return buf_append(container_of(f, struct in_memory, file)->out,
                      iov->iov_base, iov->iov_len);
}

static int64_t read_memory(struct vfs_file *f, void *p, size_t len,
                           uint64_t off)
{
    struct bytes in = container_of(f, struct in_memory, file)->in;

    if (off >= in.len) {
        return 0;
    }
    len = min_size(len, in.len - (size_t)off);
    memcpy(p, in.data + off, len);
    return (int64_t)len;
}

static int64_t size_of_memory(struct vfs_file *f)
{
    return (int64_t)container_of(f, struct in_memory, file)->in.len;
}

static const struct vfs_file_ops ops = {
    .pwritev = write_memory, .pread = read_memory, .size = size_of_memory};

void test_keys_encrypt(const struct age_keys *keys, struct bytes content,
                       struct buf *out)
{
    struct in_memory m = {{&ops}, .out = out};
    struct age_writer *w = age_writer_new(keys, &m.file);
    int rc = 0;

    for (size_t at = 0; rc == 0 && at < content.len; at += PIECE_BYTES) {
        size_t len = min_size(content.len - at, PIECE_BYTES);

        rc = age_writer_put(w, (struct bytes){content.data + at, len});
    }
    rc = age_writer_end(w);
    ASSERT(rc == 0);
    age_writer_free(w);
}

int test_keys_decrypt(const struct age_keys *keys, struct bytes stored,
                      struct buf *out)
{
    struct in_memory m = {{&ops}, .in = stored};
    struct vfs_file *content = NULL;
    int64_t n = age_open(&m.file, "file", keys, &content, NULL);

    for (int64_t at = 0; n >= 0 && at < vfs_size(content); at += n) {
        n = vfs_pread(content, buf_reserve(out, PIECE_BYTES), PIECE_BYTES,
                      (uint64_t)at);
        buf_commit(out, n > 0 ? (size_t)n : 0);
    }
    (void)vfs_close(content);
    return n < 0 ? (int)n : 0;
}
