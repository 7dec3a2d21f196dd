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
 * A lock can also vanish under its holder, who then kills its job. But the
 * holder may be cut off, and learn nothing until its time is over. So before we
 * create NAME, we make sure that no earlier job is left:
 *
 *   - Deleting the keys does not end their lease. We find that lease in the
 *     history, and wait until the holder has revoked it, or it has expired. To
 *     revoke somebody else's lease is thus to vouch that its job has ended.
 *   - A restore can take away the keys, the lease and the history. We recognize
 *     a recent restore by the revision, and wait for a while.
 *
 * A *reservation* keeps the lock for a minimum time, whatever happens to its
 * holder. It is a second ticket, which we write together with NAME. It has a
 * lease of its own, whose TTL is that time, and which simply runs out.
 *
 * All times are those of platform_uptime_ms.
 *
 * Counterpart: etcd client/v3/concurrency mutex.go and session.go. */

#ifndef SRC_CLIENT_CLUSTER_LOCK_H
#define SRC_CLIENT_CLUSTER_LOCK_H

#include "src/client/lock_calls.h"
#include "src/client/retry.h"

struct cluster_lock_options {
    struct bytes name; /* copied */
    uint64_t ttl_s;
    uint64_t at_least_s; /* the time of the reservation, or 0 for none */
    /* Called when we begin to wait, and when the reason changes. The name of
     * the lock, `why` and `whom` together make a sentence. */
    void (*on_wait)(void *ctx, const char *why, const char *whom);
    /* Called after each renewal while we hold the lock. */
    void (*on_renewed)(void *ctx);
    void *ctx;
};

enum lock_wait {
    LOCK_WAIT_NONE,
    LOCK_WAIT_HOLDER,
    LOCK_WAIT_PREDECESSOR,
    LOCK_WAIT_RESTORE,
};

struct cluster_lock {
    struct retrier *cluster; /* borrowed */
    struct cluster_lock_options o;
    struct lock_keys keys;
    struct lock_view view; /* the lock's state when we last read it */
    uint64_t ttl_ms;       /* the TTL that the cluster has granted */
    uint64_t renewed_ms;   /* when we sent the last renewal that succeeded */
    struct buf holder;     /* who was last in our way, safe for a terminal */

    /* Private to cluster_lock.c. */
    uint64_t give_up_ms;    /* when a waiting client stops waiting */
    uint64_t not_before_ms; /* when our wait after a restore ends */
    /* We remember it until its lease has ended, in case the history does not.
     */
    struct lock_predecessor predecessor;
    enum lock_wait announced; /* what we last told on_wait */
    bool is_in_queue;         /* we have seen our ticket */
    bool is_view_current; /* nothing has told us that `view` is out of date */
    bool has_waited;      /* for another client */
    bool is_held;
};

void cluster_lock_init(struct cluster_lock *l, struct retrier *cluster,
                       const struct cluster_lock_options *o);

/* Free the memory. The lock stays in the cluster until its lease ends. */
void cluster_lock_release(struct cluster_lock *l);

/* Wait until we hold the lock. We always make one attempt, even if `until_ms`
 * has passed. Returns ERR_CHANGED if somebody else still has the lock at that
 * time. The wait after a restore can go on beyond it, because nobody may have
 * the lock then. Other errors have a message in `em`. */
MUST_CHECK int cluster_lock_take(struct cluster_lock *l, uint64_t until_ms,
                                 struct errmsg *em);

/* Renew the lock until the cluster's limit.wake_fd becomes readable, and then
 * return 0. ERR_CHANGED means that the lock is gone, so all work must stop at
 * once. After any other error it is still ours until the deadline. */
MUST_CHECK int cluster_lock_keep(struct cluster_lock *l, struct errmsg *em);

/* Say that the lock was not renewed in time, and what the members have answered
 * if they are to blame. Returns ERR_TIMED_OUT. */
int cluster_lock_explain_delay(const struct cluster_lock *l, struct errmsg *em);

/* Return the time by which a holder must have stopped all its work, unless a
 * renewal succeeds before. It should begin to stop cluster_lock_grace_ms
 * earlier, which is when cluster_lock_keep gives up. */
uint64_t cluster_lock_deadline_ms(const struct cluster_lock *l);
uint64_t cluster_lock_grace_ms(const struct cluster_lock *l);

/* Free the lock, or leave its queue. If that fails, the lease will do it. If we
 * have held the lock, our reservation keeps it for the rest of its time. */
MUST_CHECK int cluster_lock_leave(struct cluster_lock *l, struct errmsg *em);

#endif /* SRC_CLIENT_CLUSTER_LOCK_H */
