/* The versions of one key, newest first, read in steps.
 *
 * The list shows the state of the store at key_versions_open. Its old versions
 * stay in memory until key_versions_close, or until kvstore_limit_lists ends
 * it. */

#ifndef SRC_KV_KEY_VERSIONS_H
#define SRC_KV_KEY_VERSIONS_H

#include "src/kv/kvstore.h"

struct key_versions; /* opaque */

/* Open the list of the versions of `key` up to `revision`, or of all versions
 * if it is 0. The list ends with the version that the key had at the last
 * compaction. Returns 0, ERR_NOT_FOUND if the store has no version of the key,
 * ERR_REVISION_FUTURE or ERR_REVISION_COMPACTED. */
MUST_CHECK int key_versions_open(const struct kvstore *s, struct bytes key,
                                 uint64_t revision, struct key_versions **out);
void key_versions_close(struct key_versions *c); /* `c` may be NULL */

/* Return the revision up to which the list has the versions. */
uint64_t key_versions_revision(const struct key_versions *c);

/* Get the next version or deletion, which is valid until the next call. Does
 * not set out->before. Reads up to *n versions, and subtracts their number from
 * *n. Returns 1 if *out was set, 0 at the end, ERR_PENDING if *n was too
 * small, or ERR_LIST_ENDED. After ERR_PENDING, repeat the call. */
MUST_CHECK int key_versions_next(struct key_versions *c, size_t *n,
                                 struct kv_change *out);

#endif /* SRC_KV_KEY_VERSIONS_H */
