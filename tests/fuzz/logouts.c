/* Goal: any bytes after the key in a snapshot give a list of logouts that is
 * saved and read back unchanged, and that covers each of its tokens. Method:
 * the input as that list. */

#include "src/machine/logouts.h"

#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct logouts first = {0};
    struct logouts second = {0};
    struct buf saved = {0};

    logouts_decode(&first, (struct bytes){data, len});
    logouts_encode(&first, &saved);
    logouts_decode(&second, buf_bytes(&saved));
    ASSERT(second.n == first.n);
    for (size_t i = 0; i < first.n; i++) {
        ASSERT(second.items[i].user == first.items[i].user);
        ASSERT(second.items[i].made_s == first.items[i].made_s);
        ASSERT(logouts_cover(&second, first.items[i]));
    }
    buf_release(&saved);
    logouts_release(&second);
    logouts_release(&first);
    return 0;
}
