/* Goal: any table of applied writes is read or refused, and one that is read
 * recognizes a repetition after it was saved again. Method: the input as the
 * table. */

#include "src/lib/member/once.h"
#include "tests/fuzz/lib/fuzz.h"

static void repeat_in(struct once_table *t, const struct once_tag *tag)
{
    struct once_table again = {0};
    struct buf saved = {0};

    (void)once_record(t, tag, UINT64_MAX);
    once_encode(t, &saved);
    ASSERT(once_decode(buf_bytes(&saved), &again));
    ASSERT(once_record(&again, tag, UINT64_MAX) != ONCE_FIRST);
    once_release(&again);
    buf_release(&saved);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct once_table t = {0};

    if (once_decode((struct bytes){data, len}, &t) &&
        len >= 8 + ONCE_TAG_SIZE) {
        struct once_tag tag = once_tag_get(data + 8); /* of the first session */

        tag.number = tag.floor + tag.number % 4096;
        repeat_in(&t, &tag);
    }
    once_release(&t);
    return 0;
}
