/* Goal: a change of a key is printed without control characters, whatever its
 * JSON contains. Method: parse the input as a line of JSON, and check the
 * printed text. */

#include "src/cli/common/change_line.h"

#include "src/base/text.h"
#include "src/cli/common/change_text.h"
#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct change_line l;
    struct buf b = {0};

    change_line_init(&l);
    if (change_line_read(&l, (struct bytes){data, len})) {
        change_text_put(&b, &l, &(struct change_time){0});
        ASSERT(b.len > 0 && b.data[b.len - 1] == '\n');
        ASSERT(text_is_utf8(buf_bytes(&b)));
        for (size_t i = 0; i < b.len; i++) {
            ASSERT(b.data[i] == '\n' ||
                   (b.data[i] >= ' ' && b.data[i] != 0x7f));
            /* The control characters U+0080 to U+009F are not allowed
             * either. */
            ASSERT(b.data[i] != 0xc2 || b.data[i + 1] >= 0xa0);
        }
    }
    buf_release(&b);
    change_line_release(&l);
    return 0;
}
