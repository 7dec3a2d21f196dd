/* Lines of a text. See line_splitter.h. */

#include "src/client/line_splitter.h"

#include "src/base/text.h"

void lines_init(struct lines *l,
                int (*take)(void *ctx, struct bytes line, struct errmsg *em),
                void *ctx)
{
    *l = (struct lines){.take = take, .ctx = ctx};
    buf_init(&l->rest, BUF_UNLIMITED);
}

void lines_release(struct lines *l)
{
    buf_release(&l->rest);
}

static int deliver_line(struct lines *l, struct bytes line, struct errmsg *em)
{
    l->n++;
    return l->take(l->ctx, line, em);
}

int lines_end(struct lines *l, struct errmsg *em)
{
    int rc = l->rest.len == 0 ? 0 : deliver_line(l, buf_bytes(&l->rest), em);

    buf_reset(&l->rest);
    return rc;
}

int lines_add(void *lines, struct bytes piece, struct errmsg *em)
{
    struct lines *l = lines;
    const uint8_t *end;
    int rc = 0;

    while (rc == 0 && (end = text_find(piece, '\n')) != NULL) {
        size_t len = (size_t)(end - piece.data);

        if (l->rest.len == 0) {
            rc = deliver_line(l, (struct bytes){piece.data, len}, em);
        } else {
            (void)buf_append(&l->rest, piece.data, len);
            rc = deliver_line(l, buf_bytes(&l->rest), em);
            buf_reset(&l->rest);
        }
        piece = (struct bytes){end + 1, piece.len - len - 1};
    }
    (void)buf_append(&l->rest, piece.data, piece.len);
    return rc;
}
