/* Goal: frames and lines arrive whole and in order, however the network cuts
 * them. Method: feed streams in pieces of every size. */

#include "src/client/frame_splitter.h"

#include "tests/lib/test.h"

#define STREAM(text) {(const uint8_t *)(text), sizeof(text) - 1}

static int take_message(void *out, struct bytes message, struct errmsg *em)
{
    (void)em;
    return buf_printf(out, "[%.*s]", (int)message.len, message.data);
}

static int take_line(void *out, struct bytes line, struct errmsg *em)
{
    (void)em;
    return buf_printf(out, "<%.*s>", (int)line.len, line.data);
}

static int split(struct bytes all, size_t piece_len, struct buf *out)
{
    struct frame_splitter s = {
        .take_message = take_message, .ctx = out, .len_max = 4};
    int rc = 0;

    line_splitter_init(&s.lines, take_line, out);
    for (size_t at = 0; rc == 0 && at < all.len; at += piece_len) {
        struct bytes piece = {all.data + at, min_size(piece_len, all.len - at)};

        rc = frame_splitter_add(&s, piece, NULL);
    }
    rc = rc < 0 ? rc : frame_splitter_end(&s, NULL);
    frame_splitter_release(&s);
    return rc;
}

TEST(test_streams)
{
    static const struct {
        struct bytes stream;
        const char *parts;
        int rc;
    } cases[] = {
        {STREAM("\0\0\0\0\4{x\ny\0\0\0\0\0\0\0\0\0\1z"), "[{x\ny][][z]", 0},
        {STREAM("\0\0\0\0\1x{e}\n"), "[x]<{e}>", 0},
        {STREAM("{x}\n{y}"), "<{x}><{y}>", 0},
        {STREAM("\0\0\0\0\1x\0\0\0\0\2y"), "[x]", 0},
        {STREAM("\0\0\0\0\1x\0\0\0\0\5"), "[x]", ERR_MALFORMED},
        {STREAM("<html>"), "", ERR_MALFORMED},
    };

    for_each_row (i, cases) {
        for (size_t n = 1; n <= cases[i].stream.len; n++) {
            struct buf parts = {0};

            assert_int_equal(split(cases[i].stream, n, &parts), cases[i].rc);
            assert_string_equal(buf_cstr(&parts), cases[i].parts);
            buf_release(&parts);
        }
    }
}
