/* Keeps a long-running command in touch with its cluster.
 *
 * Most commands try each of their URLs at most once (endpoint_choice.h).
 * Commands such as `lock` and `watch` must outlive any member, even if they
 * were given only one URL, and may start before the cluster does. So we ask the
 * cluster for the client URLs of its members, and move on to the next URL
 * whenever a request fails or hangs. We keep our connection and the members'
 * addresses (connection_pool.h), and read the login again if it is refused
 * (credentials.h).
 *
 * Each command begins at a random one of the user's URLs, and returns there
 * when that member is healthy again. So the commands of a fleet spread over the
 * members, and do so again after a restart.
 *
 * An announced URL such as localhost:12380 can lead to another cluster from
 * here. So we check the cluster's id each time that we connect.
 *
 * A restored cluster has a new id, too. If no URL leads to our cluster any
 * more, and one that we trust leads to another, then our cluster has been
 * replaced. Its revisions and leases mean nothing in the new one, so all
 * requests fail until the caller has agreed to start over. A cluster with
 * another --cluster-name, such as a trial, never replaces ours.
 *
 * All times are those of platform_uptime_ms. */

#ifndef SRC_CLIENT_RETRY_H
#define SRC_CLIENT_RETRY_H

#include "src/base/rng.h"
#include "src/client/cluster_calls.h"
#include "src/client/endpoint_ring.h"

#define RETRIER_NO_END UINT64_MAX

/* The cluster has been replaced; see retrier_accept_new_cluster. The code has
 * no message of its own, so use it only with errmsg_text. */
#define ERR_NEW_CLUSTER (-20100)

/* The failures since the last success. All fields are 0 if there are none. */
struct retrier_trouble {
    /* The error that explains them best. A member that refuses our login tells
     * us more than the next one, which may simply be down. */
    int rc;
    struct errmsg why;

    /* Private to retry.c. */
    int weight;      /* how much `why` tells us */
    size_t noted_at; /* n_failures when we stored it */
    size_t n_failures;
    unsigned n_refusals; /* how many of the failures were refusals */
    uint64_t began_ms;   /* time of the first failure */
    uint64_t refused_ms; /* time of the first refusal */
    bool is_said;        /* we have told the user that we wait */
};

/* The struct points into itself, so it must not move. */
struct retrier {
    /* The current member. Its calls obey `limit`, whose wake_fd the caller may
     * set at any time. */
    struct endpoint to;
    struct call_limit limit;
    /* The time that a member gets for a request, unless the network is slow.
     * The caller may lower it. */
    uint64_t patience_ms;
    uint64_t n_moves; /* how often we have left a member */
    uint64_t cluster; /* the cluster's id, or NO_CLUSTER_ID */
    struct retrier_trouble trouble;
    bool is_silent; /* set this if you report outages yourself */

    /* Private to retry.c. */
    const char *title;
    uint64_t began_ms; /* when the command started */
    struct endpoint_ring ring;
    bool has_urls_of_login; /* the user's URLs are those of the login file */
    char *last_good; /* the last URL that led to our cluster, or NULL; owned */
    uint64_t listed_ms; /* when we last asked for the members */
    uint64_t slow_ms;   /* what a request may take if the network is slow */
    size_t n_missed;    /* checks in a row that have not found our cluster */
    bool is_checked;    /* to.url has led to our cluster since we moved there */
    Etcd__MemberListResponse *members; /* of our cluster, or NULL; owned */
    uint64_t name_hash;                /* of our cluster's --cluster-name */
    struct rng rng;
    uint64_t review_ms;       /* when we next look for a better place */
    uint64_t review_pause_ms; /* the least time since the last look */
    bool is_in_doubt; /* at most half of the user's URLs vouch for `cluster` */
    bool is_replaced;
    bool has_worked; /* a request has succeeded */
};

/* Begin at one of the user's URLs `given`, with the credentials of `first`. If
 * the command has chosen a member already, we stay there until it fails. This
 * sends nothing yet. While we wait for the cluster, we say so once on stderr,
 * after `title`, such as "raftexample lock". It is borrowed, and NULL keeps us
 * silent. */
void retrier_init(struct retrier *r, const char *title,
                  const struct endpoint *first, char *const *given,
                  size_t n_given);
void retrier_release(struct retrier *r);

/* Sends requests to r->to. It must be safe to repeat after any error. */
typedef int retrier_attempt(void *ctx, struct errmsg *em);

/* Call `attempt` until it succeeds, with another member after each failure, and
 * return its result. We give up if
 *
 *   - the time has reached `until_ms` (we return r->trouble),
 *   - members keep refusing the request, for example for lack of a right (we
 *     return r->trouble, too),
 *   - limit.wake_fd has become readable (ERR_STOPPED), or
 *   - the cluster has been replaced (ERR_NEW_CLUSTER). */
MUST_CHECK int retrier_repeat(struct retrier *r, uint64_t until_ms,
                              retrier_attempt *attempt, void *ctx,
                              struct errmsg *em);

/* After ERR_NEW_CLUSTER, go on with the new cluster. The caller must forget all
 * revisions and leases of the old one. */
void retrier_accept_new_cluster(struct retrier *r);

/* Return false for 15 to 30 s after we have moved. Thousands of commands may
 * have moved with us, so any connection that can wait should do so. */
bool retrier_is_settled(const struct retrier *r);

/* Sleep for `ms`. Returns ERR_STOPPED as soon as limit.wake_fd is readable. */
MUST_CHECK int retrier_sleep(const struct retrier *r, uint64_t ms,
                             struct errmsg *em);

/* --- the steps of retrier_repeat, for requests that last (watch_follow.h) ---
 */

/* Make sure that r->to leads to our cluster, unless we know that already. This
 * also sets r->limit, so that a request does not take us far past `until_ms`.
 */
MUST_CHECK int retrier_check(struct retrier *r, uint64_t until_ms,
                             struct errmsg *em);

/* Record that the current member works, and now and then ask it for the members
 * again. This may also move us to another member. */
void retrier_note_progress(struct retrier *r);

/* Record that a check or a request has failed with `rc` and the message in
 * `em`, move to the next member, and pause. Returns 0 if the caller should try
 * again, and otherwise gives up like retrier_repeat. */
MUST_CHECK int retrier_move_on(struct retrier *r, int rc, uint64_t until_ms,
                               struct errmsg *em);

#endif /* SRC_CLIENT_RETRY_H */
