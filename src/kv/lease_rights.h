/* Checks whether a client has a right for all keys of a lease.
 *
 * A client needs such a right to attach a key to a lease, to renew the lease or
 * to revoke it. If we looked at every key each time, filling a lease would cost
 * the square of its keys. So for a large lease we remember how each test has
 * ended, and the next time we test only the keys that were attached since.
 *
 * What we remember is only a cache. It never changes a result, so members with
 * different caches apply a command alike. */

#ifndef SRC_KV_LEASE_RIGHTS_H
#define SRC_KV_LEASE_RIGHTS_H

#include "src/base/map.h"

struct kvstore;

/* What decides whether a key passes. Each kind has its own form of names. */
enum key_test_kind {
    KEY_TEST_USER,   /* the roles of a user (users.h) */
    KEY_TEST_CLIENT, /* the access control of this node (src/net/gate.h) */
    KEY_TEST_GUARD,  /* the prefixes in a command (command.guard) */
};

struct key_test {
    enum key_test_kind kind;
    /* Identifies the test. A key that has passed a test must pass all later
     * ones of the same kind and name, unless a user has lost a right in
     * between, or users were enabled or disabled. */
    struct bytes name;
    bool (*passes)(void *arg, struct bytes key);
    void *arg;
};

/* Return whether all keys of a lease pass the test. This is true if there is no
 * such lease. If the result is false, the last call of t->passes has returned
 * false. */
bool kvstore_test_lease_keys(const struct kvstore *s, int64_t id,
                             const struct key_test *t);

/* --- the results that a store remembers --- */

struct lease_rights {
    struct map results; /* struct result, owned */
    size_t bytes;       /* memory of the results */
};

void lease_rights_init(struct lease_rights *l, uint64_t seed);

/* Forget all results, and free their memory. `l` can still be used. */
void lease_rights_reset(struct lease_rights *l);

#endif /* SRC_KV_LEASE_RIGHTS_H */
