/* Goal: `get` accepts every key in the form that `ls` prints, and this form has
 * no control characters. Method: the input is a key, and also an argument. */

#include "src/cli/common/key_text.h"

#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf text = {0};
    struct buf key = {0};

    key_text_put(&text, (struct bytes){data, len});
    for (size_t i = 0; i < text.len; i++) {
        ASSERT(text.data[i] >= ' ' && text.data[i] != 0x7f);
    }
    key_text_get(&key, buf_cstr(&text));
    ASSERT(bytes_equal(buf_bytes(&key), (struct bytes){data, len}));

    buf_reset(&text);
    buf_reset(&key);
    buf_append(&text, data, len);
    key_text_get(&key, buf_cstr(&text));
    ASSERT(key.len <= len);
    buf_release(&text);
    buf_release(&key);
    return 0;
}
