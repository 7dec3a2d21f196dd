/* Applies a transaction or handles a snapshot in one call (see kv_whole.h). */

#include "tests/lib/kv_whole.h"

#include "src/base/buf.h"

int kvstore_apply_txn(struct kvstore *s, struct txn *t, struct txn_result *out)
{
    struct kv_txn *x = kv_txn_begin(s, t, out);
    size_t n = SIZE_MAX;
    int rc = kv_txn_go_on(x, &n);

    ASSERT(rc <= 0);
    kv_txn_free(x);
    return rc;
}

static int append_piece(void *arg, struct bytes piece)
{
    return piece.len == 0 ? 0 : buf_append(arg, piece.data, piece.len);
}

int kvstore_snapshot(const struct kvstore *s, struct buf *b)
{
    struct kv_view *view = kvstore_freeze(s);
    int rc = kv_view_write(view, append_piece, b);

    kv_view_free(view);
    return rc;
}

static int64_t read_bytes(void *ctx, uint8_t *p, size_t len, struct errmsg *em)
{
    struct bytes *in = ctx;
    size_t n = len < in->len ? len : in->len;

    (void)em;
    if (n > 0) {
        memcpy(p, in->data, n);
        in->data += n;
        in->len -= n;
    }
    return (int64_t)n;
}

int kv_content_read(struct kv_content *c, struct bytes image, struct errmsg *em)
{
    return kv_content_read_from(c, read_bytes, &image, em);
}

int kvstore_restore(struct kvstore *s, struct bytes image, struct errmsg *em)
{
    struct kv_content *c = kv_content_new(s);
    int rc = kv_content_read(c, image, em);

    if (rc < 0) {
        kv_content_free(c);
        return rc;
    }
    kvstore_adopt(s, c);
    return 0;
}
