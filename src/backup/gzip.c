/* Wraps zlib's deflate and inflate for use with our files (see gzip.h). */

#include "src/backup/gzip.h"

#include "src/base/alloc.h"
#include "src/os/vfs.h"

#define CHUNK_BYTES ((size_t)65536)

/* Adding 16 to zlib's window size selects the gzip format. */
#define GZIP_WINDOW (MAX_WBITS + 16)
#define GZIP_MEMORY 8 /* zlib's default */

/* We use a low compression level. Level 6 would take twice as long, and save
 * only 5 % more. */
#define GZIP_LEVEL 3

static voidpf zlib_alloc(voidpf ctx, uInt n, uInt size)
{
    (void)ctx;
    return xcalloc(n, size);
}

static void zlib_free(voidpf ctx, voidpf p)
{
    (void)ctx;
    xfree(p);
}

/* --- writing gzip files --- */

void gzip_begin(struct gzip_writer *w, struct vfs_file *file, uint64_t at,
                enum gzip_effort effort)
{
    int rc;

    *w = (struct gzip_writer){
        .file = file,
        .at = at,
        .z = {.zalloc = zlib_alloc, .zfree = zlib_free},
        .out = xmalloc(CHUNK_BYTES),
    };
    rc = deflateInit2(&w->z, effort == GZIP_STORED ? 0 : GZIP_LEVEL, Z_DEFLATED,
                      GZIP_WINDOW, GZIP_MEMORY,
                      effort == GZIP_QUICK ? Z_HUFFMAN_ONLY
                                           : Z_DEFAULT_STRATEGY);
    ASSERT(rc == Z_OK);
}

/* Compress the input at z.next_in, and write the output. */
static int compress_input(struct gzip_writer *w, int flush)
{
    int rc = Z_OK;

    do {
        size_t n;

        w->z.next_out = w->out;
        w->z.avail_out = CHUNK_BYTES;
        rc = deflate(&w->z, flush);
        ASSERT(rc != Z_STREAM_ERROR);
        n = CHUNK_BYTES - w->z.avail_out;
        if (n > 0 && w->rc == 0) {
            w->rc = w->file == nullptr ? buf_append(w->memory, w->out, n)
                                       : vfs_pwrite(w->file, w->out, n, w->at);
            w->at += n;
        }
    } while (w->z.avail_out == 0 && rc != Z_STREAM_END && w->rc == 0);
    return w->rc;
}

int gzip_put(struct gzip_writer *w, struct bytes piece)
{
    while (piece.len > 0 && w->rc == 0) {
        size_t n = (size_t)min_u64(piece.len, UINT32_MAX);

        w->z.next_in = (uint8_t *)(uintptr_t)piece.data;
        w->z.avail_in = (uInt)n;
        (void)compress_input(w, Z_NO_FLUSH);
        piece = (struct bytes){piece.data + n, piece.len - n};
    }
    return w->rc;
}

int gzip_end(struct gzip_writer *w)
{
    if (w->rc == 0) {
        (void)compress_input(w, Z_FINISH);
    }
    (void)deflateEnd(&w->z);
    xfree(w->out);
    w->out = nullptr;
    return w->rc;
}

void gzip_append(struct buf *b, struct bytes text, enum gzip_effort effort)
{
    struct gzip_writer w;

    gzip_begin(&w, nullptr, 0, effort);
    w.memory = b;
    (void)gzip_put(&w, text);
    (void)gzip_end(&w);
}

/* --- reading gzip files --- */

void gzip_reader_init(struct gzip_reader *r, struct vfs_file *file)
{
    int rc;

    *r = (struct gzip_reader){
        .file = file,
        .z = {.zalloc = zlib_alloc, .zfree = zlib_free},
        .in = xmalloc(CHUNK_BYTES),
    };
    rc = inflateInit2(&r->z, GZIP_WINDOW);
    ASSERT(rc == Z_OK);
}

void gzip_reader_release(struct gzip_reader *r)
{
    (void)inflateEnd(&r->z);
    xfree(r->in);
    r->in = nullptr;
}

/* Refill the input buffer from the file. Returns ERR_EOF if nothing is left. */
static int fill(struct gzip_reader *r)
{
    int64_t n = vfs_pread(r->file, r->in, CHUNK_BYTES, r->at);

    if (n <= 0) {
        return n < 0 ? (int)n : ERR_EOF;
    }
    r->at += (uint64_t)n;
    r->z.next_in = r->in;
    r->z.avail_in = (uInt)n;
    return 0;
}

int64_t gzip_read(struct gzip_reader *r, uint8_t *p, size_t len)
{
    size_t room = (size_t)min_u64(len, UINT32_MAX);

    r->z.next_out = p;
    r->z.avail_out = (uInt)room;
    while (r->z.avail_out > 0 && !r->is_over) {
        int rc = r->z.avail_in == 0 ? fill(r) : 0;

        if (rc < 0) {
            return rc == ERR_EOF && r->is_inside ? ERR_TORN : rc;
        }
        r->is_inside = true;
        rc = inflate(&r->z, Z_NO_FLUSH);
        if (rc != Z_OK && rc != Z_BUF_ERROR && rc != Z_STREAM_END) {
            return ERR_DAMAGED;
        }
        r->is_over = rc == Z_STREAM_END;
    }
    if (r->z.avail_out == room && r->is_over) {
        r->is_inside = r->is_over = false;
        (void)inflateReset(&r->z);
    }
    return (int64_t)(room - r->z.avail_out);
}

int gzip_read_part(struct gzip_reader *r, struct buf *b)
{
    size_t before = b->len;
    int64_t n = 1;

    while (n > 0) {
        uint8_t *p = buf_reserve(b, CHUNK_BYTES);

        n = p == nullptr ? ERR_TOO_LARGE : gzip_read(r, p, CHUNK_BYTES);
        buf_commit(b, n > 0 ? (size_t)n : 0);
    }
    if (n < 0) {
        b->len = before;
    }
    return (int)n;
}

/* --- view of a gzip file as an uncompressed file --- */

struct view {
    struct vfs_file base;
    struct gzip_reader r;
    uint64_t size;
    uint64_t pos; /* offset in the uncompressed data */
};

static int view_close(struct vfs_file *f)
{
    AUTO_FREE struct view *v = (struct view *)f;

    gzip_reader_release(&v->r);
    return 0;
}

static int64_t view_size(struct vfs_file *f)
{
    return (int64_t)((struct view *)f)->size;
}

/* Read `len` bytes from the current position, or fewer if the data ends. */
static int64_t read_on(struct view *v, uint8_t *p, size_t len)
{
    size_t got = 0;
    int64_t n = 1;

    while (got < len && n > 0) {
        n = gzip_read(&v->r, p + got, len - got);
        got += n > 0 ? (size_t)n : 0;
    }
    v->pos += got;
    return n < 0 && n != ERR_EOF ? n : (int64_t)got;
}

/* Seek to `off` by decompressing and discarding data. gzip cannot go backwards,
 * so for an earlier offset we start over from the beginning. */
static int64_t skip_to(struct view *v, uint64_t off)
{
    AUTO_FREE uint8_t *skipped = xmalloc(CHUNK_BYTES);
    int64_t n = 1;

    if (off < v->pos) {
        struct vfs_file *file = v->r.file;

        gzip_reader_release(&v->r);
        gzip_reader_init(&v->r, file);
        v->pos = 0;
    }
    while (v->pos < off && n > 0) {
        n = read_on(v, skipped, (size_t)min_u64(off - v->pos, CHUNK_BYTES));
    }
    return n;
}

static int64_t view_pread(struct vfs_file *f, void *p, size_t len, uint64_t off)
{
    struct view *v = (struct view *)f;
    int64_t n = off == v->pos ? 1 : skip_to(v, off);

    return n <= 0 ? n : read_on(v, p, len);
}

struct vfs_file *gzip_view(struct vfs_file *file, uint64_t size)
{
    static const struct vfs_file_ops ops = {
        .close = view_close,
        .pread = view_pread,
        .size = view_size,
    };
    struct view *v = xcalloc(1, sizeof(*v));

    v->base.ops = &ops;
    v->size = size;
    gzip_reader_init(&v->r, file);
    return &v->base;
}
