/* See line_splitter.h. We copy a line only if it spans several pieces. */

#include "src/client/line_splitter.h"

#include "src/base/text.h"

void line_splitter_init(struct line_splitter *l,
                        int (*take)(void *ctx, struct bytes line,
                                    struct errmsg *em),
                        void *ctx)
{
    *l = (struct line_splitter){.take = take, .ctx = ctx};
}

void line_splitter_release(struct line_splitter *l)
{
    buf_release(&l->rest);
}

int line_splitter_end(struct line_splitter *l, struct errmsg *em)
{
    int rc = l->rest.len == 0 ? 0 : l->take(l->ctx, buf_bytes(&l->rest), em);

    buf_reset(&l->rest);
    return rc;
}

int line_splitter_add(void *lines, struct bytes piece, struct errmsg *em)
{
    struct line_splitter *l = lines;
    const uint8_t *end;
    int rc = 0;

    while (rc == 0 && (end = text_find(piece, '\n')) != nullptr) {
        struct bytes line = {piece.data, (size_t)(end - piece.data)};

        piece = (struct bytes){end + 1, piece.len - line.len - 1};
        if (l->rest.len > 0) {
            buf_append(&l->rest, line.data, line.len);
            line = buf_bytes(&l->rest);
        }
        rc = l->take(l->ctx, line, em);
        buf_reset(&l->rest);
    }
    buf_append(&l->rest, piece.data, piece.len);
    return rc;
}
