/* Finds out which users a cluster had in the end. A restore needs that, so as
 * not to bring back logins that were removed later.
 *
 * A cluster can have several ends. One is its own last state. The others are
 * the last states of related timelines, such as the clusters that were restored
 * from it. People may have removed more logins there:
 *
 *   A  ---+-----x---     x is the state that we restore
 *         +--------- B
 *
 * B never had the logins that A added after they parted. So B has only removed
 * what it lacks of the last state that both share, or of its own states. If B
 * is a staging cluster, it may not count at all (related_clusters.h). */

#ifndef SRC_ARCHIVE_LAST_USERS_H
#define SRC_ARCHIVE_LAST_USERS_H

#include "src/archive/point_in_time.h"

struct history_end {
    char *path;       /* for messages; owned */
    struct buf users; /* in the format of kvstore_save_users */
    /* The history has gone through the same states as the restored one up to
     * this revision. It is 0 if we do not know where they parted. */
    uint64_t parted_at;
    /* The users at `parted_at`, and before each later removal. */
    struct buf *earlier; /* owned */
    size_t n_earlier;
    bool knows_earlier; /* the archive still has all of these states */
};

struct last_users {
    struct history_end *ends; /* oldest first; owned */
    size_t n;
    size_t cap;
    /* More logins may have been removed than we can see, for the reason in
     * `why`. */
    bool is_unsure;
    struct errmsg why;
    int rc; /* not 0 if the reason is that the whole objstore seems down */
};

/* Find the ends of the cluster that has the moment q->at, in the whole archive.
 * If the last changes of one are damaged or missing, we take the last state
 * that we can rebuild. That and any error set out->is_unsure.
 *
 * We have to rebuild each of these states. So call this before archive_read,
 * because there may be no memory for two stores. */
void last_users_read(const struct archive_query *q, struct last_users *out);
void last_users_release(struct last_users *u);

/* Return whether one of the ends has dropped the secret with this id. */
bool last_users_have_dropped(const struct last_users *u, uint64_t secret);

/* Remove from `state` all that was removed on the way to one of the ends.
 * `spares_root` and `removed` are as for removed_logins_apply.
 *
 * Returns false if a login that remains may have been removed too. Then u->why
 * says why we cannot tell, and the operator has to decide. */
MUST_CHECK bool last_users_apply(struct last_users *u,
                                 struct archive_state *state, bool spares_root,
                                 struct buf *removed);

#endif /* SRC_ARCHIVE_LAST_USERS_H */
