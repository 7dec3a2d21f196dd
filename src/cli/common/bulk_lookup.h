/* Reads the state of many keys for a plan (see bulk_plan.h). We use etcd's API,
 * so that this also works against a real etcd. */

#ifndef SRC_CLI_COMMON_BULK_LOOKUP_H
#define SRC_CLI_COMMON_BULK_LOOKUP_H

#include "src/cli/common/bulk_plan.h"
#include "src/client/txn_call.h"

/* `now` is NULL if the key does not exist. It is borrowed for the call. */
typedef void bulk_found_cb(void *ctx, struct bulk_key *k,
                           const Etcd__KeyValue *now);
typedef void bulk_name_cb(void *ctx, struct bytes name);

struct bulk_lookup {
    const struct endpoint *to;
    uint64_t at; /* the revision to read, or 0 for the newest */
    bool skips_values;
    void *ctx;
    bulk_found_cb *found_cb;

    /* The cluster's revisions in the first and in the latest response. */
    uint64_t first_revision;
    uint64_t last_revision;
};

/* Call l->found_cb once for each of `keys`, which must be sorted by name.
 * Fails like cluster_call, but with ERR_PERMISSION_DENIED also if the cluster
 * wants a login. */
MUST_CHECK int bulk_lookup_keys(struct bulk_lookup *l,
                                struct bulk_key *const *keys, size_t n,
                                struct errmsg *em);

/* Call `cb` with l->ctx for each key that begins with `prefix`. */
MUST_CHECK int bulk_lookup_names(struct bulk_lookup *l, struct bytes prefix,
                                 bulk_name_cb *cb, struct errmsg *em);

/* Store the first possible name after `name` in `b`, and return it. */
struct bytes bulk_name_after(struct buf *b, struct bytes name);

#endif /* SRC_CLI_COMMON_BULK_LOOKUP_H */
