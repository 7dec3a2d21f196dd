/* Finds the prefixes that take most of the store, for operators.
 *
 * Writes record nothing for this. Each call reads the index: all keys of a
 * small store, and a sample of a large one. So a call takes a few milliseconds
 * at most, with any number of keys. */

#ifndef SRC_KV_PREFIXES_H
#define SRC_KV_PREFIXES_H

#include "src/kv/kvstore.h"

#define KV_PREFIXES_MAX 5
/* Stores with more keys than this are sampled. */
#define KV_PREFIXES_EXACT_KEYS 8192

struct kv_prefix {
    struct bytes name; /* borrowed until the next change of the store */
    uint64_t n_keys;
    uint64_t bytes; /* as kvstore_data_bytes counts them */
};

struct kv_prefixes {
    struct kv_prefix items[KV_PREFIXES_MAX]; /* the largest comes first */
    size_t n;
    bool is_estimate;
};

/* Find the largest prefixes. A folder is left out if a few of its subfolders
 * explain its size: /registry/events/ says more than /registry/. */
void kvstore_largest_prefixes(const struct kvstore *s, struct kv_prefixes *out);

#endif /* SRC_KV_PREFIXES_H */
