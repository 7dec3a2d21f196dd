/* The requests for a lease, which deletes its keys unless somebody renews it.
 *
 * Each request is safe to repeat: a second grant only leaves a lease without
 * keys behind, which ends by itself. They fail like cluster_call, or return
 * ERR_LEASE_NOT_FOUND if the lease has ended. */

#ifndef SRC_CLIENT_LEASE_CALLS_H
#define SRC_CLIENT_LEASE_CALLS_H

#include "src/client/cluster_calls.h"

struct granted_lease {
    int64_t id;
    uint64_t ttl_s; /* the cluster may grant more than we ask for */
};

MUST_CHECK int lease_call_grant(const struct endpoint *to, uint64_t ttl_s,
                                struct granted_lease *out, struct errmsg *em);

/* Like lease_call_grant, but choose the id. With 0, the cluster chooses it.
 * Other ids must be random. If such a lease exists already, we conclude that
 * our own request has arrived twice, and succeed. */
MUST_CHECK int lease_call_grant_id(const struct endpoint *to, int64_t id,
                                   uint64_t ttl_s, struct granted_lease *out,
                                   struct errmsg *em);

/* Let the lease begin its TTL again. This creates no revision. */
MUST_CHECK int lease_call_renew(const struct endpoint *to, int64_t id,
                                struct errmsg *em);

/* End the lease, which deletes its keys. */
MUST_CHECK int lease_call_revoke(const struct endpoint *to, int64_t id,
                                 struct errmsg *em);

struct lease_times {
    uint64_t granted_s; /* the TTL */
    uint64_t left_s;    /* rounded down */
};

/* Ask about any client's lease. If it has ended, both times are 0. */
MUST_CHECK int lease_call_times(const struct endpoint *to, int64_t id,
                                struct lease_times *out, struct errmsg *em);

#endif /* SRC_CLIENT_LEASE_CALLS_H */
