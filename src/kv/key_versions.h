/* Lists the versions of one key, newest first, one at a time.
 *
 * The list shows the store as it was when you called key_versions_open. We keep
 * the old versions in memory until you call key_versions_close, or until
 * kvstore_limit_lists aborts the list. */

#ifndef SRC_KV_KEY_VERSIONS_H
#define SRC_KV_KEY_VERSIONS_H

#include "src/kv/kvstore.h"

struct key_versions; /* opaque */

/* Open a list of the versions of `key`, starting at `revision` and going back
 * in time. Pass 0 to start at the newest version. The list ends with the
 * version that the key had at the last compaction.
 *
 * Returns 0, ERR_REVISION_FUTURE, ERR_REVISION_COMPACTED, or ERR_NOT_FOUND if
 * the store has no version of the key. */
MUST_CHECK int key_versions_open(const struct kvstore *s, struct bytes key,
                                 uint64_t revision, struct key_versions **out);
void key_versions_close(struct key_versions *c); /* `c` may be NULL */

/* Return the revision at which the list starts. */
uint64_t key_versions_revision(const struct key_versions *c);

/* Store the next version or deletion in *out, which is valid until the next
 * call. out->before is not set. *n is a budget: we subtract 1 for each version
 * that we step over.
 *
 * Returns 1 on success, 0 at the end, or ERR_LIST_ENDED if the list was
 * aborted. If the budget runs out, we return ERR_PENDING, and you have to call
 * again. */
MUST_CHECK int key_versions_next(struct key_versions *c, size_t *n,
                                 struct kv_change *out);

#endif /* SRC_KV_KEY_VERSIONS_H */
