/* A point identifies a position in a cluster's history (docs/dev/formats.md,
 * "Points").
 *
 * It consists of a revision and a running checksum of everything that has
 * happened so far. If two machines have the same point, they share the same
 * history up to there. Archives store these checksums, so we must never change
 * how they are calculated. */

#ifndef SRC_KV_HASH_POINT_H
#define SRC_KV_HASH_POINT_H

#include "src/kv/kvstore.h"

struct point {
    uint64_t revision;
    uint64_t sum; /* 0 if unknown */
};

/* A new cluster is at this point until its first write. */
#define POINT_OF_NOTHING ((struct point){1, 1})

static inline bool point_equal(struct point a, struct point b)
{
    return a.revision == b.revision && a.sum == b.sum;
}

/* Return the point at which a cluster starts when it is restored at
 * `revision`. */
struct point point_of_restore(uint64_t revision);

/* Return whether `p` is the starting point of a new or restored cluster. */
bool point_is_first(struct point p);

/* Return the amount to add to the checksum when a key changes. */
uint64_t change_sum(uint64_t revision, bool is_deletion,
                    const struct kv_pair *pair);

/* Return the new checksum after a change to users or roles. It is never 0.
 * `sum` is the previous checksum or a seed, and `users` comes from
 * kvstore_save_users. */
uint64_t step_sum(uint64_t sum, struct bytes users);

#endif /* SRC_KV_HASH_POINT_H */
