/* Finds out which users a cluster had in the end. A restore to an earlier
 * moment needs that, so as not to bring back logins that were removed later.
 *
 * A cluster can have several ends. One is its own last state. The others are
 * the last states of the clusters that were restored from it, where people may
 * have removed more logins. */

#ifndef SRC_ARCHIVE_LAST_USERS_H
#define SRC_ARCHIVE_LAST_USERS_H

#include "src/archive/point_in_time.h"

struct history_end {
    struct buf users; /* in the format of kvstore_save_users */
    /* These users say nothing about moments after this revision. For a restored
     * cluster, it is the one that it was restored from, because that cluster
     * never had the users that were added to the original afterwards. */
    uint64_t revision;
};

struct last_users {
    struct history_end *ends; /* oldest first; owned */
    size_t n;
    size_t cap;
};

/* Find the ends of the cluster that has the moment q->at. If the last changes
 * are damaged or missing, we take the last state that we can rebuild. If no
 * cluster has the moment, we find nothing, and leave it to archive_read to say
 * so. Release *out even after an error.
 *
 * We have to rebuild each of these states. So call this before archive_read,
 * because there may be no memory for two stores. */
MUST_CHECK int last_users_read(const struct archive_query *q,
                               struct last_users *out, struct errmsg *em);
void last_users_release(struct last_users *u);

#endif /* SRC_ARCHIVE_LAST_USERS_H */
