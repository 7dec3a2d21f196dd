/* Lines of a text. See line_splitter.h. */

#include "src/client/line_splitter.h"

#include "src/base/text.h"

void line_splitter_init(struct line_splitter *l,
                        int (*take)(void *ctx, struct bytes line,
                                    struct errmsg *em),
                        void *ctx)
{
    *l = (struct line_splitter){.take = take, .ctx = ctx};
    buf_init(&l->rest, BUF_UNLIMITED);
}

void line_splitter_release(struct line_splitter *l)
{
    buf_release(&l->rest);
}

static int deliver_line(struct line_splitter *l, struct bytes line,
                        struct errmsg *em)
{
    l->n++;
    return l->take(l->ctx, line, em);
}

int line_splitter_end(struct line_splitter *l, struct errmsg *em)
{
    int rc = l->rest.len == 0 ? 0 : deliver_line(l, buf_bytes(&l->rest), em);

    buf_reset(&l->rest);
    return rc;
}

int line_splitter_add(void *lines, struct bytes piece, struct errmsg *em)
{
    struct line_splitter *l = lines;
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
