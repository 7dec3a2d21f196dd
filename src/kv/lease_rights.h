/* Checks whether a client has permission for all keys of a lease.
 *
 * A client needs this permission to attach a key to the lease, to renew it or
 * to revoke it. If we checked every key each time, attaching n keys would take
 * O(n^2) time. So we cache the results for large leases, and next time only
 * check the keys that were attached since.
 *
 * The cache never changes a result, so members with different caches still
 * apply a command in the same way. */

#ifndef SRC_KV_LEASE_RIGHTS_H
#define SRC_KV_LEASE_RIGHTS_H

#include "src/base/map.h"

struct kvstore;

/* Says where a test's rules come from. Each kind names its tests in a different
 * way. */
enum key_test_kind {
    KEY_TEST_USER,   /* the roles of a user (users.h) */
    KEY_TEST_CLIENT, /* this node's access control (access_gate.h) */
};

struct key_test {
    enum key_test_kind kind;
    /* Identifies the test in the cache. Once a key has passed, we assume that
     * it passes all later tests with the same kind and name. We only test it
     * again after a user loses a right, or after users are enabled or
     * disabled. */
    struct bytes name;
    bool (*passes)(void *arg, struct bytes key);
    void *arg;
};

/* Return true if all keys of the lease pass the test, or if there is no such
 * lease. If we return false, our last call to t->passes was for a key that
 * failed. */
bool kvstore_test_lease_keys(const struct kvstore *s, int64_t id,
                             const struct key_test *t);

/* --- the cache of results --- */

struct lease_rights {
    struct map results; /* holds struct result; owned */
    size_t bytes;       /* memory used by the results */
};

void lease_rights_init(struct lease_rights *l, uint64_t seed);

/* Forget all results, and free their memory. `l` can still be used. */
void lease_rights_reset(struct lease_rights *l);

#endif /* SRC_KV_LEASE_RIGHTS_H */
