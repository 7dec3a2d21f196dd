/* Tracks the size of the data, and refuses writes that would exceed its limit.
 *
 * We compute the size from the keys and values alone, with the same constants
 * on every machine. So all members get the same size at the same log index, and
 * agree on whether a write fits, no matter how much memory they have.
 *
 * The limit comes from a log entry (src/machine/quota.c), and covers keys,
 * values and history together. The history may take one sixth of it. If it
 * takes more, the leader compacts it (src/machine/compactor.c). We refuse a
 * write if the keys and values would exceed the other five sixths. We always
 * accept writes that do not make the data grow, such as deletions or shorter
 * values.
 *
 * A job that cleans up a full store may need a lock first. So leases, and the
 * keys of locks, may exceed the limit by one eighth.
 *
 * This header is private to src/kv, except that `import` uses its constants to
 * predict the growth of the data.
 *
 * Counterpart: etcd server/etcdserver quota.go, applierV3Capped.
 * Differs: all members decide about each write when they apply it, and accept
 * writes again as soon as there is space. */

#ifndef SRC_KV_QUOTA_H
#define SRC_KV_QUOTA_H

#include "src/base/common.h"

struct item;
struct kv_state;
struct txn;

/* The overhead in bytes that we count for each key and each lease. For a key,
 * it covers the indexes, unused space, and the record that we keep after the
 * key is deleted. */
#define SPACE_PER_KEY   192
#define SPACE_PER_LEASE 192

struct space {
    uint64_t bytes;
    uint64_t max_data; /* 0 if no limit is set */
    /* How many bytes the smallest refused write would have added, or 0 if we
     * have refused none. This is not part of the replicated state. */
    uint64_t missed;
};

/* Return how much a key and its value add to the size of the data. */
uint64_t quota_of_item(const struct item *item);

/* Update the size of the data when `item` replaces `before`, which may be
 * NULL. */
void quota_replace(struct space *s, const struct item *before,
                   const struct item *item);

/* Return 0 if the data may grow by this many bytes, and ERR_NO_SPACE if not. */
int quota_check_growth(struct kv_state *st, uint64_t growth);

/* Return 0 if a transaction's writes fit within the limit, and ERR_NO_SPACE if
 * not. The caller must evaluate its conditions first, because they decide which
 * writes take place. */
int quota_check_txn(struct kv_state *st, const struct txn *t,
                    uint64_t max_data);

#endif /* SRC_KV_QUOTA_H */
