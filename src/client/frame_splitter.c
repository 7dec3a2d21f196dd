/* See frame_splitter.h. We collect each frame in a buffer: first its head,
 * which has the length, and then its message. */

#include "src/client/frame_splitter.h"

#include "src/base/endian.h"
#include "src/rpc/frames.h"

void frame_splitter_release(struct frame_splitter *s)
{
    buf_release(&s->frame);
    line_splitter_release(&s->lines);
}

/* Move bytes from *piece to the frame until that has `len` bytes. Returns false
 * if *piece has too few. */
static bool fill(struct buf *frame, struct bytes *piece, size_t len)
{
    if (frame->len < len) {
        size_t n = min_size(len - frame->len, piece->len);

        buf_append(frame, piece->data, n);
        *piece = (struct bytes){piece->data + n, piece->len - n};
    }
    return frame->len >= len;
}

/* Continue the current frame with *piece, and pass it on if it is complete. */
static int continue_frame(struct frame_splitter *s, struct bytes *piece,
                          struct errmsg *em)
{
    if (!fill(&s->frame, piece, RPC_FRAME_HEAD)) {
        return 0;
    }
    size_t len = (size_t)get_be(s->frame.data + 1, RPC_FRAME_HEAD - 1);

    if (len > s->len_max) {
        return ERR_MALFORMED;
    }
    if (!fill(&s->frame, piece, RPC_FRAME_HEAD + len)) {
        return 0;
    }
    struct bytes message = {s->frame.data + RPC_FRAME_HEAD, len};
    int rc = s->take_message(s->ctx, message, em);

    buf_reset(&s->frame);
    return rc;
}

int frame_splitter_add(struct frame_splitter *s, struct bytes piece,
                       struct errmsg *em)
{
    int rc = 0;

    while (rc == 0 && piece.len > 0 && !s->has_lines) {
        if (s->frame.len == 0 && piece.data[0] != RPC_FRAME_MARK) {
            s->has_lines = true;
        } else {
            rc = continue_frame(s, &piece, em);
        }
    }
    if (rc < 0 || piece.len == 0) {
        return rc;
    }
    rc = line_splitter_add(&s->lines, piece, em);
    return rc == 0 && s->lines.rest.len > s->len_max ? ERR_MALFORMED : rc;
}

int frame_splitter_end(struct frame_splitter *s, struct errmsg *em)
{
    return line_splitter_end(&s->lines, em);
}
