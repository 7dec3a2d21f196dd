/* What the id of a lease tells us, and how it is written.
 *
 * Ids are signed. Those that a cluster grants are positive, but a client may
 * choose any id except 0. So a negative id alone says nothing about a lease. */

#ifndef SRC_KV_LEASE_ID_H
#define SRC_KV_LEASE_ID_H

#include "src/base/common.h"

struct lease_id_text {
    char text[sizeof("-8000000000000000")];
};

/* Return the id as etcd and etcdctl write it: in hexadecimal, with a minus sign
 * if it is negative. */
struct lease_id_text lease_id_text_of(int64_t id);

/* A client queues for a lock or an election by writing a ticket. That is a key
 * whose last part is the id of its own lease, as in "/job/1f". If `key` is a
 * ticket of the lease `id`, return the part before the id, here "/job/".
 * Otherwise the result is empty. */
struct bytes lease_id_queue_of(struct bytes key, int64_t id);

/* A put with a TTL creates a private lease for its key. Return the id for the
 * n-th such lease of a revision, counting from 0. */
int64_t lease_id_private(uint64_t revision, uint64_t n);

/* Return whether `id` is one of the results of lease_id_private for this
 * revision. */
bool lease_id_is_private(int64_t id, uint64_t revision);

#endif /* SRC_KV_LEASE_ID_H */
