/* Decides whose removals of credentials a restore repeats (last_users.h).
 *
 * A cluster that was restored from ours has usually taken over its clients. But
 * it may also be a staging cluster or a trial that shares our archive. That one
 * has its own users and often its own secret, and must not lock our clients
 * out. If we cannot tell, we repeat its removals. */

#ifndef SRC_ARCHIVE_RELATED_CLUSTERS_H
#define SRC_ARCHIVE_RELATED_CLUSTERS_H

#include "src/archive/timelines.h"

struct restored_run {
    const struct runs *all;
    const struct run *run; /* has the state that we restore */
    const char *new_name;  /* as in struct archive_query */
};

/* Return whether the history that ends with `end` has served other clients than
 * ours. That is so if it has never had our name, and a cluster with our name
 * has run beside it. */
bool related_is_separate(const struct restored_run *r, const struct run *end);

/* Return whether a secret that `end` has dropped is dropped for us, too. A
 * cluster drops our secret merely by starting with another one. So this only
 * holds for our own past, and for a cluster that has replaced ours under our
 * name. */
bool related_shares_secrets(const struct restored_run *r,
                            const struct run *end);

#endif /* SRC_ARCHIVE_RELATED_CLUSTERS_H */
