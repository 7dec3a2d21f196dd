/* Reads one history of an archive. The following files share these functions:
 *
 *   query.c        chooses the history that a request means
 *   verify.c       compares each base with the files before it
 *   replay.c       reads this history up to the requested moment
 *   suggestions.c  errors that list what can be read instead */

#ifndef SRC_ARCHIVE_REPLAY_H
#define SRC_ARCHIVE_REPLAY_H

#include "src/archive/chain.h"
#include "src/archive/playback.h"
#include "src/archive/query.h"

/* Changes that may have been made before or after a requested time, because
 * their time is unknown or a clock was wrong. */
struct doubt {
    uint64_t first; /* first revision; 0: no changes */
    uint64_t last;
    int64_t from;  /* earliest time of the changes; 0 if unknown */
    int64_t until; /* latest time of the changes */
};

struct reading {
    const struct archive_query *q;
    struct histories *all;
    size_t history;
    struct archive_moment at; /* read changes up to this time or revision */
    struct point stop; /* and not beyond this point, unless its sum is 0 */
    /* A later history has the changes up to this revision. They are read even
     * if its clock says that it began before them. */
    uint64_t inherited;
    struct archive_state *out;

    struct history_file *base; /* from which out->store was made, or NULL */
    const struct history_file *source; /* the last file that was applied */
    struct chain lines;
    struct playback playback;
    bool is_reached;       /* there is a change after `at` */
    struct doubt at_doubt; /* the last changes may have been made after `at` */
    /* Changes that may have been made before q->since. They wait here until a
     * later change shows whether they were. */
    struct buf held;
    struct doubt since_doubt; /* those in `held` that must not be passed */
    bool has_passed;          /* q->cb has received a change */
    bool was_partial;         /* it has received one without a base */
    bool has_gap;             /* lines are missing before `at` */
    /* Last users of the old form that seem to be from after `at`. A member may
     * have noticed them late, which a later change from before `at` shows. */
    struct buf users;
};

static inline const struct archive_history *
reading_history(const struct reading *r)
{
    return &r->all->items[r->history];
}

/* --- functions in replay.c --- */

/* Read the changes of r->history up to r->at. If they contradict the base to
 * which they are applied, try an earlier base. Errors are those of
 * archive_read. */
MUST_CHECK int reading_run(struct reading *r, struct errmsg *em);

/* Tell the user that the archive lacks these revisions. */
void reading_note_gap(struct reading *r, uint64_t after, uint64_t last);

/* Check whether the restored data is that of the requested time or revision. */
MUST_CHECK int reading_check_end(struct reading *r, struct errmsg *em);

/* Restore the state of another history at the moment `at`, or at `stop`.
 * Returns false if the archive lacks it. out->dir selects the file that was
 * read last. *out must be released in both cases. */
bool reading_restore(const struct reading *r, size_t history,
                     const struct archive_moment *at, struct point stop,
                     struct archive_state *out);

/* Pass the changes in r->held to q->cb. */
void reading_pass_held(struct reading *r);

/* --- functions in suggestions.c ---
 *
 * Each returns ERR_NOT_FOUND, and adds choices to r->out. */

/* r->history lacks the requested time or revision. Lists the times that can be
 * read. */
int reading_refuse_moment(const struct reading *r, struct errmsg *em);

/* The whole archive lacks the requested time or revision. */
int reading_refuse_all(struct reading *r, struct errmsg *em);

/* It is unknown which changes were made before the requested time. Suggests the
 * states before and after these changes. */
int reading_refuse_doubt(const struct reading *r, const struct doubt *d,
                         struct errmsg *em);

/* The request matches `n` clusters, or copies of one cluster: each history i
 * with may[i]. Lists them, so that the user can choose. */
int reading_refuse_choice(const struct reading *r, const bool *may, size_t n,
                          struct errmsg *em);

/* The requested time is before the old folder `next` began, which continues
 * r->history. It is unknown whether a copy of the machine has made the changes
 * that only r->history has. */
int reading_refuse_past(const struct reading *r, size_t next,
                        struct errmsg *em);

/* The state at q->since had changes that the restore of r->history left out. */
int reading_refuse_lost(const struct reading *r, struct errmsg *em);

/* The user has named a folder, but only another one has the moment, across a
 * gap. Otherwise returns `rc`, the result of reading r->history. */
int reading_check_gap(const struct reading *r, int rc, struct errmsg *em);

/* The user may have meant a cluster whose files this process cannot read. */
int reading_refuse_unread(const struct reading *r, struct errmsg *em);

#endif /* SRC_ARCHIVE_REPLAY_H */
