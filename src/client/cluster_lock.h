/* A lock in the cluster, as a client takes and keeps it.
 *
 * Two kinds of locks are in common use, and they do not know of each other.
 * etcd's clients put a ticket NAME/LEASE into a queue, and the oldest ticket
 * has the lock. Users of curl create the key NAME if it does not exist. We
 * exclude both kinds by doing both: we wait until our ticket is the oldest, and
 * then create NAME. The two keys share one lease, so they also go together.
 *
 *   no lease --grant--> no ticket --write it--> queued --write NAME--> held
 *       ^                                         |
 *       '----- the lease or the ticket is gone ---'
 *
 * A lease never ends earlier than one TTL after its last renewal. We cannot
 * know when the leader saw a renewal, so we count from the moment that we sent
 * it. That needs no agreement between clocks, only similar speeds.
 *
 * All times are those of platform_uptime_ms.
 *
 * Counterpart: etcd client/v3/concurrency mutex.go and session.go. */

#ifndef SRC_CLIENT_CLUSTER_LOCK_H
#define SRC_CLIENT_CLUSTER_LOCK_H

#include "src/client/lock_calls.h"
#include "src/client/roaming.h"

struct cluster_lock_options {
    struct bytes name;  /* copied */
    struct bytes owner; /* what waiting clients see of us; borrowed */
    uint64_t ttl_s;
    /* Called the first time that we have to wait for somebody. */
    void (*on_wait)(void *ctx, const char *holder);
    /* Called after each renewal while we hold the lock. */
    void (*on_renewed)(void *ctx);
    void *ctx;
};

struct cluster_lock {
    struct roaming *cluster; /* borrowed */
    struct cluster_lock_options o;
    struct lock_keys keys;
    struct lock_view view; /* the lock's state when we last read it */
    uint64_t ttl_ms;       /* the TTL that the cluster has granted */
    uint64_t renewed_ms;   /* when we sent the last renewal that succeeded */

    /* Private to cluster_lock.c. */
    uint64_t give_up_ms;   /* when a waiting client stops waiting */
    uint64_t watched_move; /* cluster->n_moves when the current watch began */
    bool is_in_queue;      /* we have seen our ticket */
    bool is_view_current;  /* nothing has told us that `view` is out of date */
    bool has_waited;
    bool is_held;
};

void cluster_lock_init(struct cluster_lock *l, struct roaming *cluster,
                       const struct cluster_lock_options *o);

/* Free the memory. The lock stays in the cluster until its lease ends. */
void cluster_lock_release(struct cluster_lock *l);

/* Wait until we hold the lock. We always make one attempt, even if `until_ms`
 * has passed. Returns ERR_CHANGED if somebody else still has the lock at that
 * time. Otherwise it fails like roaming_repeat. */
MUST_CHECK int cluster_lock_take(struct cluster_lock *l, uint64_t until_ms,
                                 struct errmsg *em);

/* Renew the lock until the cluster's limit.wake_fd becomes readable, and then
 * return 0. An error means that we have lost the lock, or are about to. */
MUST_CHECK int cluster_lock_keep(struct cluster_lock *l, struct errmsg *em);

/* Return the time by which a holder must have stopped all its work, unless a
 * renewal succeeds before. It should begin to stop cluster_lock_grace_ms
 * earlier, which is when cluster_lock_keep gives up. */
uint64_t cluster_lock_deadline_ms(const struct cluster_lock *l);
uint64_t cluster_lock_grace_ms(const struct cluster_lock *l);

/* Free the lock, or leave its queue. If that fails, the lease will do it. */
MUST_CHECK int cluster_lock_leave(struct cluster_lock *l, struct errmsg *em);

#endif /* SRC_CLIENT_CLUSTER_LOCK_H */
