/* Reads the present state of the keys of an import. We use etcd's API, so that
 * this also works against a real etcd. */

#ifndef SRC_CLI_COPIES_IMPORT_LOOKUP_H
#define SRC_CLI_COPIES_IMPORT_LOOKUP_H

#include "src/client/cluster_calls.h"

struct import_key;

/* `now` is NULL if the key does not exist. It is borrowed for the call. */
typedef void import_found_cb(void *ctx, struct import_key *k,
                             const Etcd__KeyValue *now);
typedef void import_name_cb(void *ctx, struct bytes name);

struct import_lookup {
    const struct endpoint *to;
    uint64_t at; /* the revision to read, or 0 for the newest */
    void *ctx;
    import_found_cb *found_cb;

    /* The cluster's revisions in the first and in the latest response. */
    uint64_t first_revision;
    uint64_t last_revision;
};

/* Call l->found_cb once for each of `keys`, which must be sorted by name.
 * Fails like cluster_call, but with ERR_PERMISSION_DENIED also if the cluster
 * wants a login. */
MUST_CHECK int import_lookup_keys(struct import_lookup *l,
                                  struct import_key *const *keys, size_t n,
                                  struct errmsg *em);

/* Call `cb` with l->ctx for each key that begins with `prefix`. */
MUST_CHECK int import_lookup_names(struct import_lookup *l, struct bytes prefix,
                                   import_name_cb *cb, struct errmsg *em);

static inline struct bytes import_bytes_of(ProtobufCBinaryData data)
{
    return (struct bytes){data.data, data.len};
}

#endif /* SRC_CLI_COPIES_IMPORT_LOOKUP_H */
