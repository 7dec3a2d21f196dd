/* Points in the history of a cluster (docs/formats.md, "Points").
 *
 * A point has a running checksum of all that has happened before it. Two
 * machines that have the same point therefore have the same history up to it.
 * Archives store these checksums, so their calculation must never change. */

#ifndef SRC_KV_POINT_H
#define SRC_KV_POINT_H

#include "src/kv/kvstore.h"

struct point {
    uint64_t revision;
    uint64_t sum; /* 0 if unknown */
};

/* The point of a new cluster before its first write. */
#define POINT_OF_NOTHING ((struct point){1, 1})

static inline bool point_equal(struct point a, struct point b)
{
    return a.revision == b.revision && a.sum == b.sum;
}

/* Return the first point of a restored cluster that continues at `revision`. */
struct point point_of_restore(uint64_t revision);

/* Return whether `p` is the first point of a new or a restored cluster. */
bool point_is_first(struct point p);

/* Return the number that a change of a key adds to the checksum. */
uint64_t change_sum(uint64_t revision, bool is_deletion,
                    const struct kv_pair *pair);

/* Return the checksum after a step, which is never 0. `sum` is the checksum
 * before the step, or a seed. `users` is from kvstore_save_users. */
uint64_t step_sum(uint64_t sum, struct bytes users);

#endif /* SRC_KV_POINT_H */
