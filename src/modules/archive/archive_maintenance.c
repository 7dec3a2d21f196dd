/* The archive's maintenance: writing bases (backups of all keys), joining small
 * files into larger ones, and deleting old files. These jobs have their own
 * worker, and run one at a time. See archive.h. */

#include "src/modules/archive/archive_internal.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/log.h"
#include "src/machine/history_hash.h"
#include "src/machine/revision_times.h"

#define BASE_PAUSE_MS 10000 /* minimum pause between attempts at a base */

/* Small files are joined after ten minutes, and again after a day. */
static const uint64_t join_ms[] = {600000, 86400000};
#define SMALL_BYTES  ((int64_t)MiB)
#define JOINED_BYTES ((int64_t)(64 * MiB))

/* After a join, we keep the original files for this long. A reader or a copying
 * program may have listed the archive before the join, and still need them. */
#define PARTS_MS 900000

#define TIDY_PAUSE_MS 600000 /* pause after a join or a deletion has failed */

/* We look for expired files ten times per --archive-for period, but keep the
 * interval within these bounds. */
#define PRUNE_MIN_MS 10000
#define PRUNE_MAX_MS 3600000

/* --- bases --- */

static void write_base(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = &a->maintenance;

    job->rc = archive_io_put_base(&job->io, &job->file, a->snap, &job->em);
}

static void end_base(struct archive *a)
{
    raft_snapshot_unref(a->snap);
    a->snap = nullptr;
    a->base_index = 0;
}

static void on_base(void *arg)
{
    struct archive *a = arg;

    a->maintenance.is_busy = a->is_writing_base = false;
    end_base(a);
    a->base_ms = a->now_ms + BASE_PAUSE_MS;
    if (a->maintenance.rc == 0) {
        archive_report(a, ARCHIVE_BASES, nullptr);
        archive_add_file(a, &a->maintenance.file, a->n_files);
        /* The next listing shows whether the base leads to the last change. */
        a->needs_base = false;
        a->base_listings = a->n_listings;
        a->list_ms = 0;
    } else if (!a->is_stopping) {
        archive_report(a, ARCHIVE_BASES, &a->maintenance.em);
    }
}

/* Ask the node for a snapshot if we have not done so yet, and open it once it
 * is ready. */
static void get_snapshot(struct archive *a)
{
    struct errmsg em;
    int rc;

    if (a->base_index == 0) {
        a->base_index = raftnode_request_snapshot(a->o.node);
    }
    rc = raftnode_open_snapshot(a->o.node, a->base_index, &a->snap, &em);
    if (rc < 0 && rc != ERR_PENDING) {
        archive_report(a, ARCHIVE_BASES, &em);
    }
    if (rc == 0 ? machine_snapshot_point(a->snap).sum == 0
                : rc != ERR_PENDING) {
        end_base(a);
        a->base_ms = a->now_ms + BASE_PAUSE_MS;
    }
}

/* Start writing a snapshot to the archive as a base. We first wait until our
 * files of changes have caught up with the snapshot. We also need to know the
 * cluster's current time, because it goes into the file name. */
static void maybe_begin_base(struct archive *a)
{
    int64_t latest = machine_now(a->o.node) + machine_now_doubt(a->o.node);
    struct point written = archive_written(a);
    struct point p;

    if (machine_is_distrusted(a->o.node)) {
        archive_report(a, ARCHIVE_BASES,
                       &(struct errmsg){"this member has the alarm CORRUPT"});
        end_base(a);
        return;
    }
    if (a->now_ms < a->base_ms || latest == 0 || latest >= UINT32_MAX) {
        return;
    }
    if (a->snap == nullptr) {
        get_snapshot(a);
    }
    if (a->snap == nullptr || a->n_files == 0 || a->needs_file) {
        return;
    }
    p = machine_snapshot_point(a->snap);
    if (written.revision > p.revision || point_equal(written, p) ||
        point_equal(written, machine_point(a->o.node))) {
        a->maintenance.file =
            (struct own_file){.f = {.is_base = true,
                                    .from = p,
                                    .to = p,
                                    .until = archive_bound_of_now(a)}};
        archive_name_file(a, &a->maintenance);
        a->is_writing_base = true;
        archive_begin_job(a, &a->maintenance, write_base, on_base);
    } else if (a->lacks_base && a->feed.whole > 0 && !a->changes.is_busy) {
        /* Write the waiting changes now. The base has to wait for them, and
         * without it a restore may be impossible. */
        a->needs_file = true;
    }
}

/* Corruption in a member is detected only some time after it happens, so the
 * newest base may contain the damage. When another member gets a CORRUPT alarm,
 * we therefore write a fresh base from our own data. */
static void notice_corruption(struct archive *a)
{
    const struct roster *roster = raftnode_roster(a->o.node);
    size_t n = 0;

    for (size_t i = 0; i < roster_size(roster); i++) {
        n += raftnode_distrusts(a->o.node, roster_at(roster, i).id);
    }
    if (a->base_index == 0) {
        a->needs_base |= n > a->n_corrupt && !machine_is_distrusted(a->o.node);
        a->n_corrupt = n;
    }
}

/* --- joining small files --- */

/* Log a failed join or deletion, and pause before the next attempt. No changes
 * are lost by such a failure, so archive_problem does not report it. */
static void warn_of_maintenance(struct archive *a, const char *effect)
{
    if (!a->is_stopping && !a->is_append_only) {
        log_warn(a->o.lg, "archive: %s: %s", a->maintenance.em.text, effect);
    }
    a->tidy_ms = a->now_ms + TIDY_PAUSE_MS;
}

static void add_part(struct archive *a, const struct own_file *part)
{
    a->parts = xgrow(a->parts, &a->parts_cap, a->n_parts + 1, sizeof(*part));
    a->parts[a->n_parts++] = *part;
}

static void join_parts(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = &a->maintenance;

    job->rc = archive_io_join(&job->io, &job->file, buf_bytes(&job->head),
                              a->parts, a->n_parts, &job->em);
}

static void on_joined(void *arg)
{
    struct archive *a = arg;
    size_t last = a->n_files;

    a->maintenance.is_busy = false;
    for (size_t i = 0; i < a->n_parts; i++) {
        for (size_t at = 0; at < a->n_files; at++) {
            struct own_file *own = &a->files[at];

            if (own->f.number == a->parts[i].f.number) {
                own->f.size = a->parts[i].f.size; /* 0 if it is damaged */
                if (a->maintenance.rc == 0) {
                    own->delete_ms = a->now_ms + PARTS_MS;
                }
                last = at;
            }
        }
    }
    if (a->maintenance.rc == 0) {
        archive_add_file(a, &a->maintenance.file, last);
    } else {
        warn_of_maintenance(a, "small files are joined later");
        a->list_ms = 0;
    }
}

static bool is_joinable(const struct own_file *own)
{
    return !own->f.is_base && own->delete_ms == 0 && own->f.size > 0 &&
           own->f.size < SMALL_BYTES && own->n_joins < ARRAY_LEN(join_ms);
}

/* Fill a->parts with the files to join: a->files[first], and the small files
 * that follow on from it. */
static void collect_parts(struct archive *a, size_t first)
{
    struct own_file *whole = &a->maintenance.file;

    *whole = a->files[first];
    a->n_parts = 0;
    add_part(a, whole);
    for (size_t i = first + 1; i < a->n_files && whole->f.size < JOINED_BYTES;
         i++) {
        const struct own_file *next = &a->files[i];

        if (is_joinable(next) && next->n_joins == whole->n_joins &&
            point_equal(next->f.from, whole->f.to)) {
            add_part(a, next);
            whole->f.to = next->f.to;
            whole->f.since =
                whole->f.since == 0 && point_equal(whole->f.from, next->f.from)
                    ? next->f.since
                    : whole->f.since;
            whole->f.until = next->f.until;
            whole->f.size += next->f.size;
        }
    }
    whole->n_joins++;
}

static void maybe_join(struct archive *a)
{
    for (size_t i = 0; i < a->n_files; i++) {
        struct own_file *own = &a->files[i];

        if (is_joinable(own) &&
            a->now_ms >= own->put_ms + join_ms[own->n_joins]) {
            collect_parts(a, i);
            if (a->n_parts > 1) {
                archive_name_file(a, &a->maintenance);
                archive_begin_job(a, &a->maintenance, join_parts, on_joined);
                return;
            }
            own->n_joins++;
        }
    }
}

/* --- deleting files --- */

static bool is_due_at(const struct own_file *own, uint64_t ms)
{
    return own->delete_ms != 0 && own->delete_ms <= ms;
}

static void delete_files(void *arg)
{
    struct archive *a = arg;

    a->maintenance.rc =
        archive_io_delete(&a->maintenance.io, a->parts, a->n_parts, &a->expiry,
                          &a->maintenance.em);
}

static void on_deleted(void *arg)
{
    struct archive *a = arg;
    int rc = a->maintenance.rc;
    size_t n = 0;

    a->maintenance.is_busy = false;
    if (a->expiry.n_deleted > 0) {
        log_info(
            a->o.lg,
            "archive: %zu files in %s were deleted, because they are older "
            "than --archive-for",
            a->expiry.n_deleted, a->o.dir);
    }
    if (rc < 0) {
        warn_of_maintenance(a, rc == -EACCES
                                   ? "files are neither deleted nor joined "
                                     "while deleting is forbidden"
                                   : "old files are deleted later");
    }
    if (a->expiry.leftovers_rc < 0 && !a->is_stopping && !a->is_append_only) {
        log_warn(a->o.lg,
                 "archive: %s: the files of this abandoned restore stay until "
                 "you delete them",
                 a->expiry.leftovers_em.text);
    }
    if (rc == -EACCES || a->n_parts + a->expiry.n_deleted > 0) {
        a->is_append_only = rc == -EACCES;
    }
    for (size_t i = 0; i < a->n_files; i++) {
        if (rc < 0 || !is_due_at(&a->files[i], a->maintenance.began_ms)) {
            a->files[n++] = a->files[i];
        }
    }
    a->n_files = n;
}

/* Make the next deletion job search for expired files too. File times come from
 * the cluster's clocks, so we use the cluster's time if it is behind a->passed.
 * That only makes us keep files longer. */
static void plan_expiry(struct archive *a)
{
    int64_t now = archive_bound_of_now(a);

    a->prune_ms =
        a->now_ms + (a->o.keep_s == 0 || a->o.keep_s > PRUNE_MAX_MS / 100
                         ? PRUNE_MAX_MS
                         : max_u64(a->o.keep_s * 100, PRUNE_MIN_MS));
    a->expiry = (struct archive_io_expiry){
        .passed = a->passed,
        /* If the disk is full, we may not have created our own folder yet. Then
         * we use the folder that we continued from. */
        .folder = a->stands_by     ? nullptr
                  : a->n_files > 0 ? a->folder
                                   : a->continued,
        .keep_s = a->o.keep_s,
        .now = now < a->passed ? now : a->passed,
    };
}

static void sweep(void *arg)
{
    struct archive *a = arg;

    a->maintenance.rc =
        objstore_sweep(a->maintenance.io.objstore, a->head.cluster, nullptr);
}

/* We ignore errors here, because leftover uploads only waste space. */
static void on_swept(void *arg)
{
    struct archive *a = arg;

    a->maintenance.is_busy = a->must_sweep = false;
}

void archive_maybe_maintain(struct archive *a)
{
    bool is_well = !archive_has(a, ARCHIVE_CHANGES);
    bool tidies = is_well && a->now_ms >= a->tidy_ms;

    notice_corruption(a);
    if (a->needs_base && is_well && !a->stands_by && !a->must_list) {
        maybe_begin_base(a);
    } else {
        end_base(a);
    }
    if (a->maintenance.is_busy) {
        return;
    }
    if (a->must_sweep && is_well && !a->stands_by && !a->must_list) {
        archive_begin_job(a, &a->maintenance, sweep, on_swept);
        return;
    }
    a->expiry = (struct archive_io_expiry){};
    if (a->has_notes && a->now_ms >= a->prune_ms &&
        (a->n_files > 0 || a->n_failures > 0 || a->stands_by)) {
        plan_expiry(a);
    } else if (!tidies) {
        return;
    }
    a->tidy_ms = max_u64(a->tidy_ms, a->now_ms + 1000);
    a->n_parts = 0;
    for (size_t i = 0; i < a->n_files; i++) {
        if (is_due_at(&a->files[i], a->now_ms)) {
            add_part(a, &a->files[i]);
        }
    }
    if (a->n_parts > 0 || a->expiry.passed != 0) {
        archive_begin_job(a, &a->maintenance, delete_files, on_deleted);
    } else if (!a->is_append_only) {
        maybe_join(a);
    }
}
