/* The state of one call to archive_read, which these files share:
 *
 *   point_in_time.c   replays the runs that cover the requested moment
 *   change_list.c     passes the changes to archive_query.cb
 *   later_changes.c   finds the changes that are newer than the answer
 *   restore_checks.c  checks that it is safe to answer with the chosen run
 *   query_errors.c    builds errors that suggest what to read instead */

#ifndef SRC_ARCHIVE_POINT_IN_TIME_STATE_H
#define SRC_ARCHIVE_POINT_IN_TIME_STATE_H

#include "src/archive/timeline_choice.h"
#include "src/archive/replayer.h"

/* The first place at which we lack changes that the query needs. */
struct hole {
    bool exists;
    uint64_t after;   /* the last revision before it */
    bool has_earlier; /* we have listed changes before it */
    /* The revision from which nothing more is missing, or 0 if the end is
     * missing too. */
    uint64_t resumed;
};

struct reading {
    const struct archive_query *q;
    const struct runs *all;
    struct choice choice;
    struct replayer replay; /* replays the run that we answer with */
    /* The newest run, if we had to skip it because it has no full backup.
     * Otherwise NULL. */
    const struct run *skipped;
    struct archive_state *out;
    /* Set for `raftexample archive`, which reads every history in turn. We then
     * skip the checks in reading_check_run. */
    bool is_listing;

    bool has_passed;  /* q->cb has received a change */
    bool lacks_lines; /* a replay stopped short of the requested moment */
    bool lacks_times; /* we could not read a file whose timestamps we need */
    /* We found no full backup to start from, or a list of changes has a gap. */
    bool lacks_base;
    struct hole hole;
};

/* Return whether the query needs none of the remaining changes. */
static inline bool reading_is_over(const struct reading *r)
{
    return r->q->only_checks_until && r->has_passed;
}

/* --- change_list.c --- */

/* Call q->cb for each requested change, up to the end of r->replay.run or the
 * moment q->at. Afterwards, r->replay holds the resulting state. Returns the
 * same errors as archive_read. */
MUST_CHECK int reading_list_changes(struct reading *r, struct errmsg *em);

/* Record in r->hole that we cannot read the changes after `revision`, unless
 * the query does not need them. `until` is the time until which that revision
 * was the newest, or 0. Returns whether the query needs them. */
bool reading_add_hole(struct reading *r, uint64_t revision, int64_t until);

/* --- later_changes.c --- */

/* Fill r->out->later and r->out->has_rest for the state in r->out. */
void reading_find_later(const struct reading *r);

/* --- restore_checks.c --- */

/* Check that it is safe to answer with `run`, which we can read up to
 * `revision` and the time `until`. We refuse if it ends with an unencrypted
 * file that may be forged, or if files that we cannot decrypt or list may hold
 * a newer state. */
MUST_CHECK int reading_check_run(const struct reading *r, const struct run *run,
                                 uint64_t revision, int64_t until,
                                 struct errmsg *em);

/* Call this if no run has the requested moment. The moment may be in files that
 * we cannot decrypt or list, and then we return the error that hides them.
 * Otherwise we return ERR_NOT_FOUND, and leave `em` as it is. */
int reading_blame_hidden(const struct reading *r, struct errmsg *em);

/* --- query_errors.c ---
 *
 * Each of these functions explains in `em` why we refuse the query, and adds
 * suggestions to r->out->choices. They return ERR_NOT_FOUND, or a more specific
 * error if the cause is a file that we cannot decrypt or list. */

/* Refuse because the selected runs do not have the requested moment. */
int reading_refuse_moment(const struct reading *r, struct errmsg *em);

/* Refuse because of r->hole. We suggest the state in r->out, or for a list of
 * changes the parts before and after the hole. Frees r->out->store. */
int reading_refuse_damage(const struct reading *r, struct errmsg *em);

/* Refuse because the user could mean any of `runs`. */
int reading_refuse_choice(const struct reading *r, const struct run_set *runs,
                          struct errmsg *em);

/* Refuse because we cannot tell whether the changes in `d` were made before the
 * requested time. We suggest the revisions before and after them instead. */
int reading_refuse_doubt(const struct reading *r, const struct doubt *d,
                         struct errmsg *em);

/* Refuse because the state at q->since included changes that were thrown away
 * when `run` was restored. */
int reading_refuse_lost(const struct reading *r, const struct run *run,
                        struct errmsg *em);

/* Refuse because `run` ends with the unencrypted file `plain`, and the user has
 * not asked for that file explicitly. */
int reading_refuse_plain(const struct reading *r, const struct run *run,
                         const struct catalog_file *plain, struct errmsg *em);

/* Refuse because we can read `run` only up to `revision`, and the unreadable
 * file `newer` may continue it. */
int reading_refuse_hidden(const struct reading *r, const struct run *run,
                          uint64_t revision, const struct archive_file *newer,
                          struct errmsg *em);

/* Refuse because the user's path names another cluster than q->own, such as the
 * one that it was restored from. We suggest the whole archive. */
int reading_refuse_other_cluster(const struct reading *r, struct errmsg *em);

/* Refuse because the user may have meant a cluster that we cannot list. */
int reading_refuse_unread(const struct reading *r, struct errmsg *em);

#endif /* SRC_ARCHIVE_POINT_IN_TIME_STATE_H */
