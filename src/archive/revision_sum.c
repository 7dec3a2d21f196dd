/* Checksums of revisions. See revision_sum.h. */

#include "src/archive/revision_sum.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"

struct revision_sum_part {
    uint32_t key; /* checksum of the key */
    uint32_t sum; /* checksum of the change */
    size_t at;    /* position among the changes of the revision */
};

void revision_sum_add(struct revision_sum *s, uint64_t revision,
                      bool is_deletion, const struct kv_pair *pair)
{
    uint64_t numbers[] = {pair->numbers.created, pair->numbers.version};
    uint32_t key = crc32c(0, pair->key.data, pair->key.len);
    uint32_t sum = key;

    if (!is_deletion) {
        sum = crc32c(sum, numbers, sizeof(numbers));
        sum = crc32c(sum, pair->value.data, pair->value.len);
    }
    s->n = revision == s->revision ? s->n : 0;
    s->revision = revision;
    s->parts = xgrow(s->parts, &s->cap, s->n + 1, sizeof(*s->parts));
    s->parts[s->n] = (struct revision_sum_part){key, sum, s->n};
    s->n++;
}

static int compare(const void *a, const void *b)
{
    const struct revision_sum_part *x = a;
    const struct revision_sum_part *y = b;

    return x->key != y->key ? (x->key < y->key ? -1 : 1)
                            : (x->at > y->at) - (x->at < y->at);
}

uint32_t revision_sum_get(struct revision_sum *s)
{
    uint32_t sum = 0;

    if (s->n > 1) {
        qsort(s->parts, s->n, sizeof(*s->parts), compare);
    }
    for (size_t i = 0; i < s->n; i++) {
        if (i + 1 == s->n || s->parts[i + 1].key != s->parts[i].key) {
            sum = crc32c(sum, &s->parts[i].sum, sizeof(s->parts[i].sum));
        }
    }
    return sum;
}

void revision_sum_release(struct revision_sum *s)
{
    xfree(s->parts);
    *s = (struct revision_sum){0};
}
