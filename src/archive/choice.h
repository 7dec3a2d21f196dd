/* Selects the runs that may answer a query. Nothing is replayed here. */

#ifndef SRC_ARCHIVE_CHOICE_H
#define SRC_ARCHIVE_CHOICE_H

#include "src/archive/query.h"

struct choice {
    const struct runs *all;
    const struct archive_query *q;
    /* The runs that q->dir, q->is_member and q->own select. */
    struct run_set selected;
    /* The runs that claim q->at, among the selected ones or their parents. */
    struct run_set claims;
    bool has_strangers; /* the selected runs are of several families */
    bool may_be_unread; /* the cluster catalog.unread may be meant */
    bool has_own_point; /* a run has the point of q->own */
};

void choice_init(struct choice *c, const struct runs *all,
                 const struct archive_query *q);
void choice_release(struct choice *c);

/* Return whether the names of the run's files include the moment q->at. */
bool choice_is_claimed(const struct choice *c, const struct run *run);

/* Return the current time for run_last_second, or 0 if a newer run follows
 * `run`. */
int64_t choice_now(const struct choice *c, const struct run *run);

/* Return the shortest path that selects only `run`. The caller owns it. For a
 * run with a plain end (plain.c), this path names that end on purpose. */
char *run_path(const struct runs *all, const struct run *run);

/* Return the path of the run's cluster if that has only one history, and
 * otherwise run_path. The caller owns it. */
char *run_history_path(const struct runs *all, const struct run *run);

#endif /* SRC_ARCHIVE_CHOICE_H */
