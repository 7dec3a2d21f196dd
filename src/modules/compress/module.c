/* The `compress` module uses zlib to compress the snapshots that we send to
 * other members. It implements struct transport_codec
 * (transport/transport.h). */

#include "src/server/module.h"

#define ZLIB_CONST
#include <zlib.h>

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/server/server.h"

#define RAW_DEFLATE (-MAX_WBITS) /* a negative size omits the zlib header */
#define FLUSH_BYTES 16           /* room for the block that a flush adds */

/* Compress one piece of a snapshot. Each piece is compressed on its own and
 * flushed to a byte boundary, so the receiver can read them all as one deflate
 * stream. */
static void pack(struct bytes piece, int level, struct buf *out)
{
    z_stream z = {.next_in = piece.data, .avail_in = (uInt)piece.len};
    int rc = deflateInit2(&z, level, Z_DEFLATED, RAW_DEFLATE, 8, 0);

    ASSERT(rc == Z_OK);
    z.avail_out = (uInt)deflateBound(&z, z.avail_in) + FLUSH_BYTES;
    z.next_out = buf_reserve(out, z.avail_out);
    rc = deflate(&z, Z_SYNC_FLUSH);
    ASSERT(rc == Z_OK && z.avail_out > 0);
    buf_commit(out, z.total_out);
    (void)deflateEnd(&z);
}

static int64_t unpack(void **state, struct bytes *in, uint8_t *p, size_t len)
{
    z_stream *z = *state;
    int rc;

    if (z == nullptr) {
        *state = z = xcalloc(1, sizeof(*z));
        rc = inflateInit2(z, RAW_DEFLATE);
        ASSERT(rc == Z_OK);
    }
    z->next_in = in->data;
    z->avail_in = (uInt)in->len;
    z->next_out = p;
    z->avail_out = (uInt)len;
    rc = inflate(z, Z_NO_FLUSH);
    *in = (struct bytes){z->next_in, z->avail_in};
    return rc == Z_OK || rc == Z_BUF_ERROR ? z->next_out - p : ERR_MALFORMED;
}

static void free_state(void *state)
{
    (void)inflateEnd(state);
    xfree(state);
}

static int open_compress(struct server *s, void **own, struct errmsg *)
{
    (void)own;
    s->codec = (struct transport_codec){pack, unpack, free_state};
    return 0;
}

const struct module compress_module = {.open = open_compress};
