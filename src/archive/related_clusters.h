/* Tells a cluster's successor from a copy of it, by their names and times.
 *
 * A cluster that was restored from ours has usually taken over its clients. But
 * it may also be a staging cluster or a trial that shares our archive. Its keys
 * must not pass for ours. It also has its own users and often its own secret,
 * and must not lock our clients out (last_users.h).
 *
 * If we cannot tell, the user has to choose the timeline, and a restore repeats
 * the removals of credentials. */

#ifndef SRC_ARCHIVE_RELATED_CLUSTERS_H
#define SRC_ARCHIVE_RELATED_CLUSTERS_H

#include "src/archive/timelines.h"

/* Return whether the names allow that the cluster of `later` has taken over the
 * clients of `earlier`. A restore under another name makes a copy, which can
 * only take the place of other copies. */
bool related_may_succeed(const struct runs *all, const struct run *later,
                         const struct run *earlier);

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
