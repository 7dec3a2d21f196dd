/* Functions that the following files share:
 *
 *   archive.c          problems, jobs, and writing changes
 *   archive_listing.c  where to continue, and what has disappeared
 *   archive_standby.c  which member uploads to a bucket
 *   archive_settings.c whether the members use the same key
 *   archive_parent.c   from which cluster this one was restored
 *   archive_rehearsal.c  whether a restore would bring the last state
 *   archive_chores.c   bases, joins and deletions */

#ifndef SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H
#define SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H

#include "src/machine/machine.h"
#include "src/modules/archive/archive.h"

/* A member that stands by takes over if a change has waited for this time. The
 * hello of the uploader arrives every 4 seconds. */
#define TAKE_OVER_MS 15000

static inline const struct kvstore *archive_store(const struct archive *a)
{
    return machine_store(a->o.node);
}

static inline bool archive_has(const struct archive *a,
                               enum archive_trouble which)
{
    return a->problems[which].text[0] != '\0';
}

/* Return whether we must not write, because our files would be plain while
 * another member encrypts the same archive. */
static inline bool archive_is_barred(const struct archive *a)
{
    return a->encrypter != 0;
}

/* --- functions in archive.c --- */

/* Set one of the first three kinds of problems, or clear it if `em` is NULL.
 * Logs when it begins and ends. */
void archive_report(struct archive *a, enum archive_trouble which,
                    const struct errmsg *em);

/* Begin one of the jobs of `a`. Both functions receive `a`. */
void archive_begin_job(struct archive *a, struct archive_job *job,
                       void (*work)(void *arg), void (*done)(void *arg));

/* Report the error of a job that holds up changes, and delay the next try. */
void archive_fail(struct archive *a, const struct archive_job *job);

/* Give job->file the next number, and job->head the current head. */
void archive_name_file(struct archive *a, struct archive_job *job);

/* Insert a file that has become durable into a->files, at the index `at`. */
void archive_add_file(struct archive *a, const struct own_file *file,
                      size_t at);

void archive_drop_draft(struct archive *a);

/* Return the point up to which no line waits in this member. */
struct point archive_written(const struct archive *a);

/* Return a time by which everything in the store was written. It may be in the
 * future, because the clocks of members differ. */
int64_t archive_bound_of_now(const struct archive *a);

/* --- functions in archive_listing.c --- */

/* Start the feed where a new archive begins. */
void archive_begin_anew(struct archive *a);

/* Begin a listing if one is due, or let uploads go ahead of a slow one. */
void archive_maybe_list(struct archive *a);

/* Use a finished listing, unless a->changes is busy with a draft, which the
 * listing might discard. */
void archive_maybe_end_listing(struct archive *a);

/* --- functions in archive_standby.c --- */

/* Decide whether this member uploads to the bucket, and announce it. */
void archive_share_work(struct archive *a);

/* Take over from an uploader that may not outlast this member, which stops. */
void archive_share_last_work(struct archive *a);

/* --- functions in archive_settings.c --- */

/* Return the checksum by which hellos name our archive. It is never 0. */
uint64_t archive_place_sum(const struct archive *a, bool is_encrypted);

/* Put our settings into the hello. */
void archive_announce_settings(const struct archive *a);

/* Compare our settings with the hellos of the other members, and update
 * ARCHIVE_SETTINGS and archive_is_barred. */
void archive_compare_settings(struct archive *a);

/* --- functions in archive_parent.c --- */

/* Put the parent into a->head. If the head had none, request a new file. */
void archive_update_parent(struct archive *a);

/* --- functions in archive_rehearsal.c --- */

/* Begin a rehearsal if one is due, or check the result of the last one. */
void archive_rehearse(struct archive *a);

/* --- functions in archive_chores.c --- */

/* Begin the most urgent chore that is due. The job a->chores must be free. */
void archive_maybe_do_chore(struct archive *a);

#endif /* SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H */
