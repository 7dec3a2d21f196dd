/* Goal: whatever a watch sends, each change lies within its line, a revision is
 * only reached at the end of an event, and the way in which the network splits
 * the stream makes no difference. Method: the input is the stream, which we
 * read in one piece and byte by byte. */

#include "src/client/sse_parser.h"

#include "src/base/crc32c.h"
#include "src/client/line_splitter.h"
#include "tests/fuzz/lib/fuzz.h"

struct reader {
    struct sse_parser stream;
    uint32_t sum; /* of all that the parser has returned */
};

static int take_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct reader *r = ctx;
    struct stream_item item = sse_parser_take(&r->stream, line);
    const uint64_t numbers[] = {item.news, item.revision};

    (void)em;
    if (item.news == STREAM_REACHED) {
        ASSERT(line.len == 0);
        ASSERT(item.revision > 0);
    }
    if (item.json.len > 0) {
        ASSERT(item.json.data > line.data);
        ASSERT(item.json.data + item.json.len == line.data + line.len);
        r->sum = crc32c(r->sum, item.json.data, item.json.len);
    }
    r->sum = crc32c(r->sum, numbers, sizeof(numbers));
    return 0;
}

static uint32_t read_in_pieces(struct bytes all, size_t piece_len)
{
    struct reader r = {0};
    struct line_splitter lines;
    struct errmsg em;

    line_splitter_init(&lines, take_line, &r);
    for (size_t at = 0; at < all.len; at += piece_len) {
        struct bytes piece = {all.data + at, min_size(piece_len, all.len - at)};
        int rc = line_splitter_add(&lines, piece, &em);

        ASSERT(rc == 0);
    }
    line_splitter_release(&lines);
    return r.sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct bytes all = {data, len};
    uint32_t whole = read_in_pieces(all, len);
    uint32_t split = read_in_pieces(all, 1);

    ASSERT(whole == split);
    return 0;
}
