/* What all jobs of the archive have in common (see archive.h): starting a job,
 * retrying after a failure, naming the files that jobs write, and remembering
 * how far those reach. */

#include "src/modules/archive/archive_internal.h"

#include <errno.h>

#include "src/backup/trial_restore.h"
#include "src/base/alloc.h"
#include "src/machine/revision_times.h"

/* After each failure we wait one second longer before we retry, up to this
 * limit. */
#define RETRY_MAX_MS 10000

/* Once the node has stopped, we retry a failed upload after this pause. */
#define LAST_RETRY_MS 1000

/* We track at most this many files in a->files. Older ones are forgotten, and
 * so are no longer checked or joined. */
#define FILES_MAX 16384

void archive_begin_job(struct archive *a, struct archive_job *job,
                       void (*work)(void *arg), void (*done)(void *arg))
{
    ASSERT(!job->is_busy);
    job->is_busy = true;
    job->began_ms = a->now_ms;
    raftnode_work(job->worker, false, work, done, a);
}

void archive_fail(struct archive *a, const struct archive_job *job)
{
    if (a->n_failures++ == 0 || job->rc != a->failed_rc) {
        a->problems[ARCHIVE_CHANGES].text[0] = '\0'; /* log the new cause */
    }
    archive_report(a, ARCHIVE_CHANGES, &job->em);
    a->failed_rc = job->rc;
    a->retry_ms =
        a->now_ms + min_u64(a->n_failures * UINT64_C(1000), RETRY_MAX_MS);
    /* During shutdown we only retry I/O errors from a bucket. Other errors will
     * not go away without an operator. */
    if (a->is_finishing) {
        bool may_pass = a->is_bucket && job->rc == -EIO;

        a->retry_ms = may_pass ? a->now_ms + LAST_RETRY_MS : UINT64_MAX;
    }
    /* If a network share comes back, it may hold different files, so we list it
     * again before we write. */
    a->must_list |= !a->is_bucket;
}

void archive_name_file(struct archive *a, struct archive_job *job)
{
    job->file.f.number = ++a->n_named;
    xfree(a->head.clients);
    a->head.clients = original_list_clients(raftnode_roster(a->o.node));
    buf_reset(&job->head);
    file_head_print(&job->head, &a->head);
}

void archive_add_file(struct archive *a, const struct own_file *file, size_t at)
{
    struct own_file *all =
        xgrow(a->files, &a->files_cap, a->n_files + 1, sizeof(*all));

    memmove(all + at + 1, all + at, (a->n_files - at) * sizeof(*all));
    all[at] = *file;
    all[at].put_ms = a->now_ms;
    all[at].n_listings = a->n_listings;
    a->files = all;
    if (++a->n_files > FILES_MAX) {
        a->n_files = FILES_MAX / 2;
        memmove(all, all + FILES_MAX + 1 - a->n_files,
                a->n_files * sizeof(*all));
    }
}

void archive_drop_draft(struct archive *a)
{
    a->draft = DRAFT_NONE;
    buf_release(&a->body);
}

struct point archive_written(const struct archive *a)
{
    return a->draft == DRAFT_NONE ? a->feed.from : a->changes.file.f.from;
}

int64_t archive_bound_of_now(const struct archive *a)
{
    int64_t latest = machine_now(a->o.node) + machine_now_doubt(a->o.node);
    int64_t now =
        latest == 0 || latest >= UINT32_MAX ? (int64_t)a->o.now_s() : latest;
    int64_t last =
        machine_origin_of(a->o.node, kvstore_revision(archive_store(a))).second;

    return last > now ? last : now;
}
