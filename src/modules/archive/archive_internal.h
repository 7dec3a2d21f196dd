/* Functions that the following files share:
 *
 *   archive.c        states, problems, and writing changes
 *   archive_lines.c  taking changes from the store
 *   archive_users.c  taking users and roles from the store
 *   archive_open.c   finding, opening and checking the folder
 *   archive_bases.c  writing bases */

#ifndef SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H
#define SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H

#include "src/archive/record.h"
#include "src/machine/machine.h"
#include "src/modules/archive/archive.h"

#define CHECK_MS 10000 /* interval of checking the folder */

static inline const struct kvstore *archive_store(const struct archive *a)
{
    return machine_store(a->o.node);
}

/* --- functions in archive.c --- */

/* Set the problem `which`, or clear it if `em` is NULL. Logs when problems
 * begin and end. */
void archive_report(struct archive *a, enum archive_trouble which,
                    const struct errmsg *em);

/* Begin the job a->changes. Both functions receive `a`. */
void archive_begin_job(struct archive *a, void (*work)(void *arg),
                       void (*done)(void *arg));

/* Handle the result of the job a->changes. Returns false if it has failed, or
 * if a->state is no longer `state`. */
bool archive_end_job(struct archive *a, enum archive_stage state);

/* --- functions in archive_users.c --- */

/* Keep a copy of all users and roles if they have changed since the last
 * time. */
void archive_note_users(struct archive *a);

/* Append the users and roles that the store had before `revision`, unless they
 * were appended already. */
void archive_put_users(struct archive *a, uint64_t revision);

/* Let archive_put_users append the users and roles again that the store had at
 * `revision` and later. */
void archive_repeat_users(struct archive *a, uint64_t revision);

/* Insert the users and roles before a->lines that the store had from the
 * revision `since` up to `revision`. Leaves out those that archive_put_users
 * has not appended yet. */
void archive_begin_with_users(struct archive *a, uint64_t since,
                              uint64_t revision);

/* --- functions in archive_lines.c --- */

void archive_add_line(struct archive *a, const struct line *l);

/* Return the earliest and the latest possible time by the clocks of all
 * members, in seconds since 1970, or 0 if it is unknown. */
int64_t archive_earliest_now(const struct archive *a);
int64_t archive_latest_now(const struct archive *a);

/* Return a time by which everything in the store was written. It may be in the
 * future, because the clocks of members differ. */
int64_t archive_bound_of_now(const struct archive *a);

/* Begin to archive the changes that the folder of this node lacks. If the
 * folder is new, leave out changes that are in the previous one. */
void archive_begin_lines(struct archive *a);

/* Let the watcher continue if it waits for room. */
void archive_resume(struct archive *a);

/* --- functions in archive_open.c --- */

/* Open this member's folder in the directory of --archive. */
void archive_begin_open(struct archive *a);

/* Begin a check of the folder if one is due. May delete old files. */
void archive_maybe_check(struct archive *a);

/* --- functions in archive_bases.c --- */

/* Begin or continue to write a base to the archive, if one is due. */
void archive_look_at_bases(struct archive *a);

#endif /* SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H */
