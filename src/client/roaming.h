/* Keeps a long-running command in touch with its cluster.
 *
 * Most commands talk to one member, and fail if that member fails. `watch` and
 * `lock` must outlive any member, even if they were given only one URL. So we
 * ask the cluster for the client URLs of its members, and move on to the next
 * URL whenever a request fails or hangs.
 *
 * An announced URL such as localhost:12380 can lead to another cluster from
 * here. So we check the cluster's id each time that we move on. */

#ifndef SRC_CLIENT_ROAMING_H
#define SRC_CLIENT_ROAMING_H

#include "src/client/cluster_calls.h"

#define ROAMING_NO_END UINT64_MAX

/* The struct points into itself, so it must not move. */
struct roaming {
    /* The current member. Its calls obey `limit`, whose wake_fd the caller may
     * set at any time. */
    struct endpoint to;
    struct call_limit limit;
    /* The time that a member gets for a request, unless the network is slow.
     * The caller may lower it. */
    uint64_t patience_ms;
    uint64_t n_moves; /* how often we have left a member */
    uint64_t cluster; /* the cluster's id, or NO_CLUSTER_ID */

    /* Private to roaming.c. */
    char *const *given; /* the URLs that the user gave us; borrowed */
    size_t n_given;
    Etcd__MemberListResponse *members;
    uint64_t listed_ms; /* when we last asked for `members` */
    size_t position;    /* in `given`, followed by `members` */
    char *url;          /* the text of to.url; owned */
    char *last_good;    /* the last URL that led to our cluster; owned */
    bool is_checked;    /* `url` has led to our cluster since we moved there */
    unsigned n_refusals;
};

/* Ask the member `first` for the other members. `given` are the user's URLs,
 * and must outlive `r`. If this first request fails, we do not try again,
 * because the URL or the login may simply be wrong. Release *r in any case. */
MUST_CHECK int roaming_init(struct roaming *r, const struct endpoint *first,
                            char *const *given, size_t n_given,
                            struct errmsg *em);
void roaming_release(struct roaming *r);

/* Sends requests to r->to. It must be safe to repeat after any error. */
typedef int roaming_attempt(void *ctx, struct errmsg *em);

/* Call `attempt` until it succeeds, with another member after each failure, and
 * return its result. We give up, and return the last error, if
 *
 *   - platform_uptime_ms has reached `until_ms`,
 *   - limit.wake_fd has become readable (ERR_STOPPED), or
 *   - members keep refusing the request, for example for lack of a right. */
MUST_CHECK int roaming_repeat(struct roaming *r, uint64_t until_ms,
                              roaming_attempt *attempt, void *ctx,
                              struct errmsg *em);

/* Record that the current member works, and now and then ask it for the members
 * again. roaming_repeat does this after a success. An attempt that lasts for a
 * long time, such as a watch, must do it whenever it makes progress. */
void roaming_note_progress(struct roaming *r);

#endif /* SRC_CLIENT_ROAMING_H */
