/* Decides which cluster a list of URLs stands for, and which of its members
 * gets the requests of a command.
 *
 * The first URL that answers need not lead to the cluster. Somebody may be
 * trying a backup on that machine, or the address may have been given to
 * another cluster. So we ask it for its members. If they have all our URLs, as
 * they normally do, we need no further connection. Otherwise we ask the
 * remaining URLs for their cluster. */

#ifndef SRC_CLIENT_ENDPOINT_CHOICE_H
#define SRC_CLIENT_ENDPOINT_CHOICE_H

#include "src/client/cluster_calls.h"

/* The URLs lead to different clusters, and we cannot tell which one is meant.
 * The code has no message of its own, so use it only with errmsg_text. */
#define ERR_TWO_CLUSTERS (-20102)

/* The text for a URL that has an owner. It takes the two URLs. */
#define ENDPOINT_CHOICE_FOREIGN                                                \
    "%s, where another cluster has taken the place of a member that %s lists"

/* What the other URLs say about the cluster of one member. */
struct url_check {
    /* The URL of another cluster, which counts that member's address among its
     * own. That is then the right cluster. NULL if there is none; borrowed. */
    const char *owner;
    bool has_majority; /* most of the URLs belong to the member's cluster */
};

/* Check the member at to->url, which has sent `list`, against `urls`. Returns 0
 * or ERR_TWO_CLUSTERS. Each question takes at most `limit_ms`, unless that is
 * 0. */
MUST_CHECK int endpoint_choice_check(const struct endpoint *to,
                                     const Etcd__MemberListResponse *list,
                                     char *const *urls, size_t n,
                                     uint64_t limit_ms, struct url_check *out,
                                     struct errmsg *em);

/* Return whether the members in `list` have the addresses of most members in
 * `old`. */
bool endpoint_choice_displaces(const Etcd__MemberListResponse *list,
                               const Etcd__MemberListResponse *old);

/* The member that a short command is using. Long ones have retry.h. */
struct endpoint_choice {
    /* We overwrite this text when we move on, so that all copies of the
     * endpoint follow us, and messages name the right member. Owned. */
    char *url;
    uint64_t cluster; /* its id, or NO_CLUSTER_ID if nobody has told us */

    /* Private to endpoint_choice.c. */
    char *const *urls;
    size_t n;
    size_t current; /* index of `url` in `urls` */
};

/* Choose the first healthy member that accepts us or, failing that, the first
 * that responds, and let *to use the choice. `urls` has at most 32 elements,
 * and is borrowed. Returns like endpoint_choice_check. If out->owner is set,
 * the caller should remove urls[*index], release the choice, and choose again.
 */
MUST_CHECK int endpoint_choice_make(struct endpoint_choice *c,
                                    struct endpoint *to, char *const *urls,
                                    size_t n, size_t *index,
                                    struct url_check *out, struct errmsg *em);
void endpoint_choice_release(struct endpoint_choice *c);

/* Return true if `to` has chosen a cluster, and `url` does not prove to lead
 * there. This is for commands that go through the URLs themselves. */
bool endpoint_choice_excludes(const struct endpoint *to, const char *url);

/* Let `to` use the next healthy member of the same cluster. Returns false if
 * there is none, or if `to` has no choice. We note in *tried, which is 0 for a
 * new request, which members have had their turn. */
bool endpoint_choice_move_on(const struct endpoint *to, unsigned *tried);

#endif /* SRC_CLIENT_ENDPOINT_CHOICE_H */
