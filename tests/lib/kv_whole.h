/* A node applies transactions and handles snapshots in small steps. Most tests
 * do not care about the steps, so these wrappers do the whole job in one
 * call. */

#ifndef TESTS_LIB_KV_WHOLE_H
#define TESTS_LIB_KV_WHOLE_H

#include "src/kv/kvstore.h"

/* Apply a whole transaction. Returns 0 or an error of kv_txn_go_on. */
int kvstore_apply_txn(struct kvstore *s, struct txn *t, struct txn_result *out);

/* Append a snapshot of the current state to `b`. Returns ERR_TOO_LARGE if the
 * limit of `b` is too low. */
MUST_CHECK int kvstore_snapshot(const struct kvstore *s, struct buf *b);

/* Call kv_content_read_from with content in memory. kvstore_restore then
 * replaces the store's data with it. After an error, the store is unchanged. */
MUST_CHECK int kv_content_read(struct kv_content *c, struct bytes image,
                               struct errmsg *em);
MUST_CHECK int kvstore_restore(struct kvstore *s, struct bytes image,
                               struct errmsg *em);

#endif /* TESTS_LIB_KV_WHOLE_H */
