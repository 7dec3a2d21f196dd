/* Declarations shared by the files that implement archive.h. Each file calls
 * only those below it:
 *
 *    archive.c                starts the jobs that are due, and writes changes
 *    archive_listing.c        finds where to continue, and notices missing
 *                             files
 *    archive_standby.c        decides which member uploads to a bucket
 *    archive_restore_check.c  checks that a restore would give the latest state
 *    archive_maintenance.c    writes bases, joins small files, deletes old ones
 *    archive_settings.c       checks that the members use the same key
 *    archive_parent.c         records which cluster ours was restored from
 *    archive_jobs.c           runs jobs, and keeps track of the files they
 *                             write
 *    archive_problems.c       records and reports problems */

#ifndef SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H
#define SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H

#include "src/machine/machine.h"
#include "src/modules/archive/archive.h"

/* A standby member takes over the uploads if a change has been waiting for this
 * long. The uploading member reports its progress every 4 seconds. */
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

/* Return whether we must stop writing. That is the case if we have no key while
 * another member encrypts the same archive, because our files would be
 * unencrypted. */
static inline bool archive_is_barred(const struct archive *a)
{
    return a->encrypter != 0;
}

/* --- functions in archive_problems.c --- */

/* Record a problem, or clear it if `em` is NULL. We log when a problem starts
 * and when it ends. `which` must be ARCHIVE_CHANGES, ARCHIVE_BASES or
 * ARCHIVE_LISTING. */
void archive_report(struct archive *a, enum archive_trouble which,
                    const struct errmsg *em);

/* Raise or clear the problems that come with time: a hanging job, late changes,
 * a missing base, and a recently seen clone of this node. */
void archive_note_problems(struct archive *a);

/* --- functions in archive_jobs.c --- */

/* Start a job: run `work` on the job's worker, and then `done` on the event
 * loop. Both get `a` as their argument. */
void archive_begin_job(struct archive *a, struct archive_job *job,
                       void (*work)(void *arg), void (*done)(void *arg));

/* Report that `job` has failed and that changes cannot be archived, and
 * schedule a retry. */
void archive_fail(struct archive *a, const struct archive_job *job);

/* Assign the next sequence number to job->file, and print the current file
 * header into job->head. */
void archive_name_file(struct archive *a, struct archive_job *job);

/* Record a file that we have written, by inserting it into a->files at index
 * `at`. */
void archive_add_file(struct archive *a, const struct own_file *file,
                      size_t at);

void archive_drop_draft(struct archive *a);

/* Return how far the history is archived, as far as we know. Everything after
 * this point is still in our draft, our feed or the store. */
struct point archive_written(const struct archive *a);

/* Return a time that is no earlier than any write in the store. It may be in
 * the future, because the members' clocks differ. */
int64_t archive_bound_of_now(const struct archive *a);

/* --- functions in archive_listing.c --- */

/* Restart the feed as if the archive were empty, with as much of the store's
 * history as we can take. */
void archive_begin_anew(struct archive *a);

/* Start a listing if one is due. If the running listing is slow, let uploads go
 * ahead without it. */
void archive_maybe_list(struct archive *a);

/* Process the result of a finished listing. If a draft is being uploaded, this
 * has to wait, because the listing might make us discard the draft. */
void archive_maybe_end_listing(struct archive *a);

/* --- functions in archive_standby.c --- */

/* Note how far another member has uploaded, and tell the others how far we
 * have. With a bucket, also decide whether we upload or stand by. */
void archive_share_work(struct archive *a);

/* Called when we shut down while standing by. Unless the leader is uploading,
 * we take over and upload our last changes ourselves. */
void archive_share_last_work(struct archive *a);

/* --- functions in archive_settings.c --- */

/* Return a checksum of the archive's location, which identifies the archive to
 * other members. It is never 0. */
uint64_t archive_place_sum(const struct archive *a, bool is_encrypted);

/* Return whether a connected member has the same path or URL in --archive. */
bool archive_has_other_writer(const struct archive *a);

/* Tell the other members where we archive, and with which key. */
void archive_announce_settings(const struct archive *a);

/* Compare our settings with the ones that the other members have announced.
 * This updates the ARCHIVE_SETTINGS problem and the result of
 * archive_is_barred. */
void archive_compare_settings(struct archive *a);

/* --- functions in archive_parent.c --- */

/* If our cluster was restored from another one, record that parent in a->head.
 * The first time, we also request a new file, so that the archive shows it. */
void archive_update_parent(struct archive *a);

/* --- functions in archive_restore_check.c --- */

/* Begin a rehearsal if one is due, or check the result of the last one. */
void archive_rehearse(struct archive *a);

/* --- functions in archive_maintenance.c --- */

/* Start the most urgent maintenance that is due. Its job must be idle. */
void archive_maybe_maintain(struct archive *a);

#endif /* SRC_MODULES_ARCHIVE_ARCHIVE_INTERNAL_H */
