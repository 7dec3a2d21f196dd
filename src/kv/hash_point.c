/* Computes the checksums for hash_point.h. We hash keys, values and users with
 * CRC-32C, and combine the hashes with SplitMix64. */

#include "src/kv/hash_point.h"

#include "src/base/crc32c.h"

/* Mix `number` into `sum`, using the output function of SplitMix64. */
static uint64_t stir(uint64_t sum, uint64_t number)
{
    uint64_t x = (sum ^ number) + UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
    return x ^ (x >> 31);
}

static uint64_t stir_bytes(uint64_t sum, struct bytes v)
{
    return stir(sum, (uint64_t)v.len << 32 | crc32c(0, v.data, v.len));
}

struct point point_of_restore(uint64_t revision)
{
    return (struct point){revision, stir(0, revision) | 1};
}

bool point_is_first(struct point p)
{
    return point_equal(p, POINT_OF_NOTHING) ||
           point_equal(p, point_of_restore(p.revision));
}

uint64_t change_sum(uint64_t revision, bool is_deletion,
                    const struct kv_pair *pair)
{
    uint64_t sum = stir_bytes(stir(0, revision), pair->key);

    return is_deletion ? sum
                       : stir(stir_bytes(sum, pair->value),
                              (uint64_t)pair->numbers.lease);
}

uint64_t step_sum(uint64_t sum, struct bytes users)
{
    return stir_bytes(stir(0, sum), users) | 1;
}
