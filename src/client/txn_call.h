/* Sends the calls Txn and Range of etcd's API. Callers describe a request with
 * the structs that a node decodes it into (proto/command.h). We send it as
 * JSON, which a real etcd understands too. We only send the fields that our
 * commands need, so look at txn_call.c before you set another one.
 *
 * The calls fail like cluster_call, and *out is then nullptr. Otherwise it has
 * a header. Free it with cluster_free. */

#ifndef SRC_CLIENT_TXN_CALL_H
#define SRC_CLIENT_TXN_CALL_H

#include "proto/command.h"
#include "src/client/cluster_calls.h"

MUST_CHECK int txn_call(const struct endpoint *to, const struct txn *t,
                        Etcd__TxnResponse **out, struct errmsg *em);
MUST_CHECK int range_call(const struct endpoint *to, struct txn_range range,
                          Etcd__RangeResponse **out, struct errmsg *em);

/* Append the JSON form of `t`, for the other calls that take a transaction. */
void txn_put_json(struct buf *b, const struct txn *t);

/* --- the parts of a request, which borrow their keys and values --- */

static inline struct txn_op txn_op_get(struct txn_range range)
{
    return (struct txn_op){TXN_OP_RANGE, .range = range};
}

static inline struct txn_op txn_op_put(struct bytes key, struct bytes value,
                                       int64_t lease)
{
    return (struct txn_op){TXN_OP_PUT, .put = {key, value, .lease = lease}};
}

/* Delete `key`, or all keys from there up to `end` if that is not empty. */
static inline struct txn_op txn_op_delete(struct bytes key, struct bytes end)
{
    return (struct txn_op){TXN_OP_DELETE, .delete = {key, .range_end = end}};
}

/* The key was last written at `revision`. With 0, it must not exist. */
static inline struct txn_compare txn_if_revision(struct bytes key,
                                                 uint64_t revision)
{
    return (struct txn_compare){
        .key = key, .target = TXN_MOD, .number = (int64_t)revision};
}

/* No key from `key` up to `end` was written after `revision`. */
static inline struct txn_compare
txn_if_no_writes(struct bytes key, struct bytes end, uint64_t revision)
{
    return (struct txn_compare){.key = key,
                                .range_end = end,
                                .target = TXN_MOD,
                                .result = TXN_LESS,
                                .number = (int64_t)revision + 1};
}

/* --- the parts of a response --- */

static inline struct bytes etcd_key(const Etcd__KeyValue *kv)
{
    return (struct bytes){kv->key.data, kv->key.len};
}

static inline struct bytes etcd_value(const Etcd__KeyValue *kv)
{
    return (struct bytes){kv->value.data, kv->value.len};
}

/* Return the result of the operation `i`, or nullptr unless it is a range. */
const Etcd__RangeResponse *txn_range_at(const Etcd__TxnResponse *r, size_t i);

#endif /* SRC_CLIENT_TXN_CALL_H */
