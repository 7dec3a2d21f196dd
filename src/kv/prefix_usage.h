/* Finds the key prefixes that use the most space, to show operators what fills
 * the store.
 *
 * We keep no statistics during writes. Instead, each call looks at all keys if
 * the store is small, and at a sample if it is large. So a call takes at most a
 * few milliseconds, however many keys there are. */

#ifndef SRC_KV_PREFIX_USAGE_H
#define SRC_KV_PREFIX_USAGE_H

#include "src/kv/kvstore.h"

#define KV_PREFIXES_MAX 5
/* If the store has more keys than this, we only look at a sample. */
#define KV_PREFIXES_EXACT_KEYS 8192

struct kv_prefix {
    struct bytes name; /* valid until the store changes */
    uint64_t n_keys;
    uint64_t bytes; /* counted as in kvstore_data_bytes */
};

struct kv_prefixes {
    struct kv_prefix items[KV_PREFIXES_MAX]; /* the largest comes first */
    size_t n;
    bool is_estimate;
};

/* Find the prefixes that use the most space. If a few subfolders account for
 * most of a folder, we report them instead of the folder. For example,
 * /registry/events/ tells an operator more than /registry/. */
void kvstore_largest_prefixes(const struct kvstore *s, struct kv_prefixes *out);

#endif /* SRC_KV_PREFIX_USAGE_H */
