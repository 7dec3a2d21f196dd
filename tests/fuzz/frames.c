/* Goal: whatever a member sends as a backup, no message exceeds the limit, and
 * the way in which the network splits the stream makes no difference. Method:
 * the input is the stream, which we read in one piece and byte by byte. */

#include "src/client/frame_splitter.h"

#include "src/base/crc32c.h"
#include "tests/fuzz/lib/fuzz.h"

static size_t len_max;

static int take_line(void *ctx, struct bytes line, struct errmsg *em)
{
    uint32_t *sum = ctx;

    (void)em;
    *sum = crc32c(*sum, &line.len, sizeof(line.len));
    *sum = crc32c(*sum, line.data, line.len);
    return 0;
}

static int take_message(void *ctx, struct bytes message, struct errmsg *em)
{
    ASSERT(message.len <= len_max);
    return take_line(ctx, message, em);
}

/* Return a checksum of all that the splitter has passed on. */
static uint32_t read_in_pieces(struct bytes all, size_t piece_len)
{
    uint32_t sum = 0;
    struct frame_splitter s = {
        .take_message = take_message, .ctx = &sum, .len_max = len_max};
    struct errmsg em;
    int rc = 0;

    line_splitter_init(&s.lines, take_line, &sum);
    for (size_t at = 0; rc == 0 && at < all.len; at += piece_len) {
        struct bytes piece = {all.data + at, min_size(piece_len, all.len - at)};

        rc = frame_splitter_add(&s, piece, &em);
    }
    rc = rc < 0 ? rc : frame_splitter_end(&s, &em);
    ASSERT(rc == 0 || rc == ERR_MALFORMED);
    frame_splitter_release(&s);
    return sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct bytes all = {data, len};

    len_max = len;
    uint32_t whole = read_in_pieces(all, len);
    uint32_t split = read_in_pieces(all, 1);

    ASSERT(whole == split);
    return 0;
}
