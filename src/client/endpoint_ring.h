/* The URLs at which a command may find its cluster, in the order in which it
 * tries them: first those that the user gave us, then those that the members
 * have announced, and then the first again.
 *
 * Thousands of commands may have the same list. So each of them shuffles the
 * user's URLs. They then spread over the members, also when one fails. */

#ifndef SRC_CLIENT_ENDPOINT_RING_H
#define SRC_CLIENT_ENDPOINT_RING_H

#include "proto/etcd.pb-c.h"
#include "src/base/common.h"

/* All strings are owned. */
struct endpoint_ring {
    char **urls;
    size_t n;
    size_t n_given; /* how many of `urls` come from the user; at least 1 */
    /* The URL that we are using. It stays valid until endpoint_ring_move_to,
     * even if it is no longer among `urls`. */
    char *current;
    uint64_t seed; /* decides the order of the user's URLs */
};

/* Begin at the first of the user's URLs. The seed 0 keeps their order. */
void endpoint_ring_init(struct endpoint_ring *ring, char *const *given,
                        size_t n_given, uint64_t seed);
void endpoint_ring_release(struct endpoint_ring *ring);

/* Return whether the user's URLs are exactly those in `list`, which has commas
 * between them. */
bool endpoint_ring_has_given(const struct endpoint_ring *ring,
                             struct bytes list);

/* Replace the user's URLs with those in `list`, which must not be empty. */
void endpoint_ring_set_given(struct endpoint_ring *ring, struct bytes list);

/* Replace the announced URLs. We only take those that have the user's scheme,
 * so that a token is never sent in the clear. */
void endpoint_ring_set_members(struct endpoint_ring *ring,
                               const Etcd__MemberListResponse *list);

/* Return whether the current URL is one of the user's. */
bool endpoint_ring_is_at_given(const struct endpoint_ring *ring);

/* Return the URL that comes after the current one. */
const char *endpoint_ring_next(const struct endpoint_ring *ring);

void endpoint_ring_move_to(struct endpoint_ring *ring, const char *url);

#endif /* SRC_CLIENT_ENDPOINT_RING_H */
