/* An archive can hold several runs (timelines.h), and this file picks the ones
 * that may answer a query. It does not replay them; point_in_time.c does that
 * afterwards.
 *
 * We say that a run *claims* a moment if its file names cover that time or
 * revision. If exactly one run claims the moment, we read it. If several do, we
 * do not choose, but list them for the user. Every run claims the last state,
 * so there we take the one that has replaced all others (choice_latest). A
 * list of changes covers a period instead of a moment (choice_for_period). */

#ifndef SRC_ARCHIVE_TIMELINE_CHOICE_H
#define SRC_ARCHIVE_TIMELINE_CHOICE_H

#include "src/archive/point_in_time.h"

struct choice {
    const struct runs *all;
    const struct archive_query *q;
    /* The runs that match the query's filters: q->dir, q->is_member and
     * q->own. */
    struct run_set selected;
    /* The selected runs that cover the moment q->at. If that moment is from
     * before a restore, these are runs of the older cluster instead. */
    struct run_set claims;
    /* The selected runs belong to unrelated clusters, which were not restored
     * from a common original. */
    bool has_strangers;
    /* The named folder has a gap, and we left out the run before it, because
     * that one goes on in another folder, which may be a fork. */
    bool has_dropped_run;
    /* The user may have meant the cluster that we could not list
     * (catalog.unread). */
    bool may_be_unread;
    /* The user's path lies in the directory of another cluster than q->own, so
     * we have not even listed the files of the latter. */
    bool is_of_other_cluster;
    bool has_own_point; /* some run passes through q->own.point */
};

void choice_init(struct choice *c, const struct runs *all,
                 const struct archive_query *q);
void choice_release(struct choice *c);

/* Return whether the run covers the moment q->at, judging by its file names. */
bool choice_is_claimed(const struct choice *c, const struct run *run);

/* Return the value to pass as `now` to run_last_second. This is the current
 * time, or 0 if a newer run has taken over from `run`. */
int64_t choice_now(const struct choice *c, const struct run *run);

/* Return the run in c->claims that began after all others had ended. Returns
 * NULL if the user has to choose. That is so if there is no such run, or if it
 * may be only a trial or a copy under another name (related_clusters.h). */
const struct run *choice_latest(const struct choice *c);

/* Return the run to which a list of the changes from q->since to q->until leads
 * up. Returns NULL if the user has to choose among c->claims, because no single
 * timeline has all changes of that period. Runs that began after the period may
 * be removed from c->claims. */
const struct run *choice_for_period(struct choice *c);

/* Return whether the timeline that ends with `end` may have changes between
 * q->since and q->until. */
bool choice_meets_period(const struct choice *c, const struct run *end);

/* Return whether a restored cluster in `runs` has replaced that of `run`. A
 * trial replaces nothing, and neither does a cluster that may be forged or that
 * cannot be restored. */
bool run_is_replaced(const struct runs *all, const struct run *run,
                     const struct run_set *runs);

/* Return the shortest path that a user can give to select only `run`. The
 * caller frees it.
 *
 * If the run ends with an unencrypted file although we have a key, the path
 * names that file or its folder. Otherwise we would refuse to read the run
 * (forgery_check.c). */
char *run_path(const struct runs *all, const struct run *run);

/* Return a path that selects `run` together with the runs before and after its
 * gaps. If the cluster has never forked, this is the cluster's path. Otherwise
 * we fall back to run_path. The caller frees the result. */
char *run_history_path(const struct runs *all, const struct run *run);

#endif /* SRC_ARCHIVE_TIMELINE_CHOICE_H */
