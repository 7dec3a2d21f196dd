/* Writes bases. See archive_internal.h. */

#include "src/modules/archive/archive_internal.h"

#include <errno.h>

#include "src/archive/base.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"

/* A base is written each day, or each hour if there are many changes. */
#define BASE_DAY_S   86400
#define BASE_HOUR_S  3600
#define BASE_MIN     (64 * MiB)
#define BASE_WAIT_MS 60000 /* delay after a failure */

static void write_base(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = &a->bases;

    job->rc = base_write(a->o.fs, a->base_dir, a->base_owner, a->snap,
                         a->base_second, &a->base_bytes, &job->em);
}

static void fail_base(struct archive *a)
{
    archive_report(a, ARCHIVE_BASES, &a->bases.em);
    a->needs_base = true;
    a->base_at_ms = a->now_ms + BASE_WAIT_MS;
}

static void drop_snapshot(struct archive *a)
{
    raft_snapshot_unref(a->snap);
    a->snap = NULL;
}

static void on_base(void *arg)
{
    struct archive *a = arg;

    a->bases.is_busy = false;
    drop_snapshot(a);
    if (a->bases.rc == ERR_CHANGED || a->bases.rc == -ENOENT) {
        a->needs_base = true; /* archive_maybe_check reports the reason */
        a->base_at_ms = a->now_ms + CHECK_MS;
    } else if (a->bases.rc < 0) {
        fail_base(a);
    } else if (!a->needs_base) {
        archive_report(a, ARCHIVE_BASES, NULL);
        a->has_base = true;
        a->lacks_base = false;
    }
}

/* Return whether to write a base now. Must not be called while a job uses
 * a->writer.
 *
 * The last LINE_BEGIN must be on disk before the base. The base must contain
 * all changes on disk. Its name contains the current time, which must be
 * known. */
static bool is_base_due(const struct archive *a)
{
    const struct writer *w = &a->writer;
    int64_t age = (int64_t)a->o.now_s() - w->base_second;

    return archive_latest_now(a) != 0 && a->durable >= a->begins_at &&
           a->durable <= kvstore_revision(archive_store(a)) &&
           (a->needs_base ||
            (!a->has_base && w->changes_bytes > 0 &&
             (age >= BASE_DAY_S ||
              (age >= BASE_HOUR_S &&
               w->changes_bytes >= max_u64(BASE_MIN, w->base_bytes)))));
}

/* Write the snapshot a->snap to the archive, as a base. Wait until the archive
 * has all changes that are in the snapshot: the changes of a folder show
 * whether it is that of this node, and so must include those in its bases. */
static void maybe_begin_base(struct archive *a)
{
    if (a->base_begins != a->begins_at) { /* the archive has begun anew */
        drop_snapshot(a);
        a->needs_base = true;
    } else if (a->durable >= a->base_after && !a->changes.is_busy) {
        a->base_second = archive_bound_of_now(a);
        a->base_owner = a->writer.owner;
        xfree(a->base_dir);
        a->base_dir = xstrdup(a->writer.dir);
        a->bases.is_busy = true;
        raftnode_work(&a->o.bases_worker, false, write_base, on_base, a);
    }
}

/* Request a snapshot of the node, or open it if it is there. */
static void get_snapshot(struct archive *a)
{
    int rc;

    if (a->base_index == 0) {
        if (!a->changes.is_busy && is_base_due(a)) {
            a->needs_base = false;
            a->base_since = kvstore_revision(archive_store(a));
            a->base_index = raftnode_request_snapshot(a->o.node);
        }
        return;
    }
    rc = raftnode_open_snapshot(a->o.node, a->base_index, &a->snap,
                                &a->bases.em);
    if (rc == 0) {
        a->base_index = 0;
        a->base_after = kvstore_revision(archive_store(a));
        a->base_begins = a->begins_at;
    } else if (rc != ERR_PENDING) {
        a->base_index = 0;
        fail_base(a);
    }
}

void archive_look_at_bases(struct archive *a)
{
    if (a->state != ARCHIVE_RUNNING || a->bases.is_busy || a->is_stopping ||
        a->now_ms < a->base_at_ms) {
        return;
    }
    if (a->snap == NULL) {
        get_snapshot(a);
    }
    if (a->snap != NULL) {
        maybe_begin_base(a);
    }
}
