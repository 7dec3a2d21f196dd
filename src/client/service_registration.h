/* A key that stands for a running service, as its owner keeps it.
 *
 * The key has a lease of its own. Renewing the lease is no change, and revoking
 * it removes the key only if nobody has written the key since. So we cannot
 * delete somebody else's value by accident.
 *
 * We overwrite an existing key only if it has a lease, and in two cases:
 *
 *   - It has our value. It is then most likely left over from our predecessor,
 *     and readers see no difference.
 *   - It is about to expire, so its owner is gone.
 *
 * If the owner of an equal value is alive after all, it finds that it has lost
 * the key. From then on only the second case applies to it, so that two owners
 * never fight.
 *
 * All times are those of platform_uptime_ms. */

#ifndef SRC_CLIENT_SERVICE_REGISTRATION_H
#define SRC_CLIENT_SERVICE_REGISTRATION_H

#include "src/client/watch_follow.h"

/* What the key was like when we last saw it. */
enum registration_state {
    REGISTRATION_FREE,  /* it is missing, or has our lease and another value */
    REGISTRATION_OURS,  /* it has our lease and our value */
    REGISTRATION_TAKEN, /* it has another lease */
    REGISTRATION_DATA,  /* it has no lease */
};

/* The caller sets the first four fields, and leaves the others at 0. */
struct registration {
    struct retrier *cluster; /* borrowed */
    struct bytes key;        /* as the user has typed it; borrowed */
    struct bytes value;      /* borrowed */
    uint64_t ttl_s;

    enum registration_state state;
    /* If the key has stopped being ours against our will, this says how. The
     * caller resets it when it has told the user. */
    const char *loss;
    bool has_taken_over; /* our last write has replaced another lease */

    /* Private to service_registration.c. */
    int64_t lease;       /* 0 if we have none */
    bool has_used_lease; /* the key has been ours with this lease */
    uint64_t checked_ms; /* the argument of registration_keep */
    struct buf stored;   /* the key, in the spelling that the cluster has */
    uint64_t revision;   /* at which we have seen `state` */
    uint64_t looked_ms;  /* when we last read the key */
    const struct follow *watch; /* during registration_follow, or NULL */
};

/* Free the memory. The key stays in the cluster until its lease ends. */
void registration_release(struct registration *r);

/* These functions try until `until_ms`, update r->state, and fail like
 * retrier_repeat. You can call any of them after any error. If the cluster has
 * been restored, they go on with the new one. */

/* Only read the key. */
MUST_CHECK int registration_look(struct registration *r, uint64_t until_ms,
                                 struct errmsg *em);

/* Renew the key, or write it if we may. `checked_ms` is when the service was
 * last known to work. If that is more than a TTL ago, because the machine was
 * suspended, we write nothing and return ERR_STOPPED. */
MUST_CHECK int registration_keep(struct registration *r, uint64_t checked_ms,
                                 uint64_t until_ms, struct errmsg *em);

/* Remove the key if it is ours. Without a lease, this sends no request. */
MUST_CHECK int registration_withdraw(struct registration *r, uint64_t until_ms,
                                     struct errmsg *em);

/* Wait until the key is no longer as we have seen it, which must not be
 * REGISTRATION_FREE. The caller sets the appointment in `f`, and we set the
 * rest. Returns like follow_run. */
MUST_CHECK int registration_follow(struct registration *r, struct follow f,
                                   struct errmsg *em);

#endif /* SRC_CLIENT_SERVICE_REGISTRATION_H */
