/* Goal: any table of applied writes is read or refused, and one that is read
 * recognizes a repetition after it was saved again. Method: the input as the
 * table. */

#include "src/lib/member/dedup.h"
#include "tests/fuzz/lib/fuzz.h"

static void repeat_in(struct dedup_table *t, const struct dedup_tag *tag)
{
    struct dedup_table again = {0};
    struct buf saved = {0};

    (void)dedup_record(t, tag, UINT64_MAX);
    dedup_encode(t, &saved);
    ASSERT(dedup_decode(buf_bytes(&saved), &again));
    ASSERT(dedup_record(&again, tag, UINT64_MAX) != DEDUP_FIRST);
    dedup_release(&again);
    buf_release(&saved);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct dedup_table t = {0};

    if (dedup_decode((struct bytes){data, len}, &t) &&
        len >= 8 + DEDUP_TAG_SIZE) {
        struct dedup_tag tag =
            dedup_tag_get(data + 8); /* of the first session */

        tag.number = tag.floor + tag.number % 4096;
        repeat_in(&t, &tag);
    }
    dedup_release(&t);
    return 0;
}
