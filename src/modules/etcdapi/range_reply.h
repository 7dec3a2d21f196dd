/* A reply is a response that may be too long to send at once. We use replies
 * for reads, deletions and transactions, and to list all leases or a lease's
 * keys. See range_reply.c for how they work. */

#ifndef SRC_MODULES_ETCDAPI_RANGE_REPLY_H
#define SRC_MODULES_ETCDAPI_RANGE_REPLY_H

#include "src/kv/range_cursor.h"
#include "src/modules/etcdapi/internal.h"

enum reply_phase {
    REPLY_WAITING,
    REPLY_CHOOSING,
    REPLY_MEASURING,
    REPLY_MEASURED,
    REPLY_SENDING,
    REPLY_STREAMING,
};

/* Extra values for txn_response.kind, which normally holds an enum txn_op_kind.
 * We use them for responses about leases. */
enum reply_kind {
    REPLY_LEASES = 16,
    REPLY_LEASE_KEYS,
};

/* The response to one operation in the request. */
struct reply_part {
    const struct txn_response *r;
    size_t parent; /* index of the enclosing transaction in `parts`, or 0 */
    size_t n;      /* number of pairs to send */
    uint64_t size; /* encoded size of its pairs or nested responses */
    size_t count;  /* total number of keys in the range */
    bool more;     /* the request's limit cut off some keys */
};

struct reply {
    struct call c;
    struct waiter waiter; /* in api->replies while ready to continue */
    enum reply_phase phase;
    bool is_plain;
    /* Set once the write has been applied. If we fail after that, the client
     * must not retry. */
    bool is_done;
    /* A copy of the request. `range` and `txn` point into it. */
    struct buf message;
    struct txn_range range; /* the decoded request, if is_plain */
    struct txn txn;         /* the decoded request, if not is_plain */
    size_t n_elements;      /* number of conditions and operations in `txn` */
    /* Evaluates the conditions in `txn`. NULL unless we are in
     * REPLY_CHOOSING. */
    struct kv_txn *choosing;
    struct txn_result result; /* results of the operations */
    /* The top-level response, which parts[0] points to. For a single write,
     * parts[0] points into `result` instead. */
    struct txn_response root;
    uint64_t revision; /* revision for the response header */
    int64_t lease;     /* lease whose keys we are listing, or 0 */
    struct buf before; /* encoded fields to send before the lease's keys */

    struct reply_part *parts; /* owned */
    size_t n_parts;
    size_t parts_cap;
    size_t at;                /* index of the current part */
    struct kv_cursor *cursor; /* reads parts[at]; NULL if not open */
    size_t n_sent;            /* pairs already sent for parts[at] */
    /* We have encoded the start of parts[at], up to its pairs. */
    bool has_head;
    /* Set if we came across a lease that the client may not read. */
    bool is_denied;
    bool is_short; /* all pairs read so far fit into `out` */
    /* For a short response, this collects the encoded pairs during the first
     * pass. For a long one, it holds the piece that we are sending. */
    struct rope out;
    bool is_complete; /* `out` holds the last piece of the response */
};

/* Create a reply for a call. Set `is_plain` if the request is a single
 * operation rather than a transaction. */
struct reply *reply_new(struct rpc_call *rpc, bool is_plain);

/* Answer the Range request or read-only transaction in `message`. If `is_local`
 * is true, we may answer without asking the leader, so the data can be
 * stale. */
void reply_read(struct reply *g, struct bytes message, bool is_local);

/* Respond with the result of a write, or with a list of all lease ids. `c` must
 * be embedded in a struct reply. */
void reply_with_result(struct call *c);
void reply_with_leases(struct call *c);

/* Respond with the encoded fields in `before`, followed by the keys attached to
 * the lease `id`. */
void reply_with_lease_keys(struct reply *g, int64_t id, struct bytes before);

/* Continue a reply when the connection has room for output again. Implements
 * rpc_method.on_room. */
void on_reply_room(struct rpc_call *rpc);

#endif /* SRC_MODULES_ETCDAPI_RANGE_REPLY_H */
