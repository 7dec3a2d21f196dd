/* Writes the log and the snapshot files. See persist.h for the interface, and
 * persist_open.c for what happens at startup.
 *
 * A write of the log passes through these functions:
 *
 *   persist_submit   on the thread of the node; passes the job to the worker
 *   do_log_job       on the worker: persist_write, then wal_sync. When wal_sync
 *                    returns, a crash loses nothing of the write
 *   finish_log_job   on the thread of the node again; reports the result
 *
 * After a failed write, we never use the log again. wal.c returns the same
 * error for every later write, and the node stops at the first one. A full disk
 * is different, because we usually notice it before writing and can try again
 * later. */

#include "src/node/storage/persist.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/log.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist_state.h"

/* A write up to this size may run on the event loop's thread. Writing so little
 * data takes hardly any time compared with the sync that follows. */
#define BRIEF_WRITE_BYTES (16 * KiB)

/* We consider the disk quick if no recent sync took longer than QUICK_SYNC_NS.
 * We forget a slow sync gradually, by subtracting FADE_NS from its duration at
 * each later sync. That is about what it costs to use another thread. So after
 * a sync of 30 ms, the disk counts as slow for the next 290 syncs. */
#define QUICK_SYNC_NS 1000000
#define FADE_NS       100000

/* Before a write, we check that nobody has deleted or moved the log. To save
 * system calls, we check at most once in this interval. So we may still
 * acknowledge writes for this long after the log was deleted. */
#define CHECK_EVERY_NS 10000000

/* How often we check in the background that the log and the newest snapshot
 * file still exist. Checking more often would keep an idle node awake. */
#define IDLE_CHECK_NS UINT64_C(5000000000)

/* How long after a write we record it in the sync mark. */
#define SYNC_MARK_DELAY_NS UINT64_C(1000000000)

/* How often we measure the free space while the log is growing, or while the
 * disk is full. */
#define BUSY_CHECK_NS UINT64_C(500000000)

/* If the last snapshot was smaller than this, we compute the exact size of the
 * next one instead of guessing it. That only takes about a millisecond. */
#define GUESS_MIN_BYTES (4 * MiB)

/* When a backup ends, another thread closes its file. We allow this much time
 * for that before we expect the disk space to be free again. */
#define BACKUP_CLOSE_NS UINT64_C(2000000000)

/* Upper bounds for the overhead in the log: the bytes that a record adds to
 * each entry, and the size of all other records in one write. */
#define ENTRY_RECORD_BYTES  64
#define OTHER_RECORDS_BYTES UINT64_C(512)

/* When we write entries, we require some space to remain free afterwards: as
 * much as the entries take, up to this limit. That way, large values cannot use
 * up the space that we need to log deletions and snapshots. */
#define LEFT_BYTES_MAX (32 * KiB)

/* --- writing the log --- */

static uint64_t now_ns(const struct persist *st)
{
    return st->now_ns == nullptr ? 0 : st->now_ns();
}

/* Return whether the write needs a sync. Otherwise it may stay in memory until
 * a later write is synced. */
static bool needs_sync(const struct raftnode_write *w)
{
    return w->must_sync || w->snapshot != nullptr || w->marker != nullptr;
}

/* Delete the small files that the node no longer needs (note_files.h). */
static int remove_ended_notes(struct persist *st,
                              const char *const names[ENDED_NOTES_MAX],
                              struct errmsg *em)
{
    const struct snapshotter *s = &st->snapshotter;
    int rc = 0;

    for (size_t i = 0; i < ENDED_NOTES_MAX && names[i] != nullptr && rc == 0;
         i++) {
        rc = note_write(s->fs, s->dir, names[i], 0, em);
    }
    return rc;
}

/* Return whether at least `ns` have passed since the time `since`. Without a
 * clock, always return true. */
static bool has_passed(const struct persist *st, uint64_t since, uint64_t ns)
{
    return st->now_ns == nullptr || st->now_ns() - since >= ns;
}

/* Return whether the log is still at its path. If we saw it there within the
 * last CHECK_EVERY_NS, we do not look again. */
static bool is_log_there(struct persist *st)
{
    if (has_passed(st, st->seen_ns, CHECK_EVERY_NS)) {
        if (!wal_is_in_place(st->wal)) {
            return false;
        }
        st->seen_ns = now_ns(st);
    }
    return true;
}

static bool disk_is_full(int rc)
{
    return rc == -ENOSPC || rc == -EDQUOT;
}

/* Allocate disk space before a write that needs a sync, so that a full disk
 * makes the write fail cleanly. */
static int reserve(struct persist *st, struct log_job *job)
{
    uint64_t left = job->bytes == 0 ? 0
                                    : min_u64(job->bytes, LEFT_BYTES_MAX) +
                                          2 * OTHER_RECORDS_BYTES;
    int rc =
        wal_reserve(st->wal, job->bytes + OTHER_RECORDS_BYTES + left, &job->em);

    job->is_short = wal_is_short(st->wal);
    return rc;
}

/* Write st->job.write, and sync it if necessary. This normally runs on the log
 * worker. If the write only goes to the WAL's buffer, it runs on the node's
 * thread. */
static void do_log_job(void *arg)
{
    struct persist *st = arg;
    struct log_job *job = &st->job;
    const struct raftnode_write *w = job->write;

    job->is_missing = needs_sync(w) && !is_log_there(st);
    if (job->is_missing) {
        return;
    }
    job->rc = needs_sync(w) ? reserve(st, job) : 0;
    if (job->rc == 0) {
        job->rc = remove_ended_notes(st, w->ended_notes, &job->em);
    }
    if (job->rc == 0) {
        job->rc = persist_write(w, st->wal, &st->snapshotter, &job->em);
    }
    /* The disk is full. If we can still sync the log, it was only the snapshot
     * file that did not fit, and the node can try again later. */
    if (w->snapshot != nullptr && disk_is_full(job->rc) &&
        wal_sync(st->wal, nullptr) == 0) {
        job->rc = ERR_NO_SPACE;
        job->is_short = true;
    }
    if (job->rc == 0 && needs_sync(w)) {
        uint64_t began = now_ns(st);

        job->rc = wal_sync(st->wal, &job->em);
        job->sync_ns = now_ns(st) - began;
    }
    (void)advise(&st->advisor, SITUATION_STORAGE_ERROR, job->rc, &job->em);
}

/* Warn that the files of the log are missing, or report that they are back. The
 * node keeps running, because its memory may have the only copy of the data. */
static void report_missing_log(struct persist *st, bool is_gone)
{
    struct errmsg em;

    if (is_gone && !st->is_gone) {
        (void)errmsg_text(&em, 0,
                          "%s was deleted or moved while this node is running: "
                          "writes wait until it is back",
                          wal_dir(st->wal));
        (void)advise(&st->advisor, SITUATION_LOG_MOVED, 0, &em);
        log_error(st->lg, "%s", em.text);
    } else if (st->is_gone && !is_gone) {
        log_info(st->lg, "%s is back, and writes continue", wal_dir(st->wal));
    }
    st->is_gone = is_gone;
}

static void note_sync_mark_behind(struct persist *st)
{
    if (!st->is_sync_mark_behind) {
        st->is_sync_mark_behind = true;
        st->sync_mark_behind_ns = now_ns(st);
    }
}

/* Return whether a backup occupies disk space, or is about to free it. */
static bool has_space_holder(const struct persist *st)
{
    return st->n_space_holders > 0 || now_ns(st) < st->held_until_ns;
}

/* The log could not grow. A backup gives up when it sees that nothing is free,
 * so we let writes wait for that. Without one, we have to refuse them. */
static void note_shortage(struct persist *st)
{
    struct volume *v = &st->volume;

    st->is_short = true;
    v->use.log_free = 0;
    if (!v->use.is_split) {
        v->use.snapshot_free = 0;
    }
    v->plan.is_full |= v->use.is_split || !has_space_holder(st);
}

/* Report the result of the write to the node. If the log is missing, we report
 * nothing yet. The write stays in st->job until finish_check retries it. */
static void finish_log_job(void *arg)
{
    struct persist *st = arg;
    struct log_job *job = &st->job;
    const struct raftnode_write *w = job->write;
    struct sync_times *t = &st->syncs;

    st->state = LOG_IDLE;
    if (job->is_missing) {
        report_missing_log(st, true);
        return;
    }
    if (job->is_short) {
        note_shortage(st);
    }
    if (job->rc == 0 && needs_sync(w)) {
        t->last_ns = job->sync_ns;
        t->sum_ns += t->last_ns;
        t->n++;
        t->slowest_ns = max_u64(t->slowest_ns, t->last_ns + FADE_NS) - FADE_NS;
        observe(&st->observer, NODE_SYNCED, job->sync_ns);
        st->logged += job->bytes;
        volume_add_log(&st->volume.use, job->bytes);
        st->volume.n_snapshots +=
            w->snapshot != nullptr || w->marker != nullptr;
    }
    if (job->rc == 0) {
        st->sync_mark = *wal_sync_mark(st->wal);
        note_sync_mark_behind(st);
    }
    observe(&st->observer, NODE_WRITE_ENDS, 0);
    job->write = nullptr;
    job->done(job->arg, job->rc, job->rc < 0 && job->rc != ERR_NO_SPACE,
              &job->em);
}

/* Return whether the write should be quick enough to run on the event loop's
 * thread. */
static bool is_brief(const struct persist *st, const struct raftnode_write *w)
{
    uint64_t bytes = st->job.bytes - ENTRY_RECORD_BYTES * w->n_entries;
    bool is_lone = w->n_entries == 1 && st->syncs.last_ns <= QUICK_SYNC_NS;

    if (needs_sync(w) &&
        st->syncs.slowest_ns >
            max_u64(QUICK_SYNC_NS, is_lone ? st->lone_sync_ns : 0)) {
        return false;
    }
    return w->snapshot == nullptr && w->ended_notes[0] == nullptr &&
           bytes <= BRIEF_WRITE_BYTES && !wal_is_full(st->wal);
}

/* Return whether the WAL will just buffer this write until the next sync,
 * without touching the disk. */
static bool stays_in_memory(const struct persist *st,
                            const struct raftnode_write *w)
{
    return !needs_sync(w) && w->n_entries == 0 &&
           w->ended_notes[0] == nullptr && !wal_is_full(st->wal);
}

static void begin_log_job(struct persist *st)
{
    const struct raftnode_write *w = st->job.write;

    ASSERT(st->state == LOG_IDLE);
    st->state = LOG_WRITING;
    wal_limit_segments(st->wal, st->volume.plan.segment_bytes);
    if (stays_in_memory(st, w)) {
        do_log_job(st);
        finish_log_job(st);
    } else {
        raftnode_work(&st->worker, is_brief(st, w), do_log_job, finish_log_job,
                      st);
    }
}

static void persist_submit(void *ctx, const struct raftnode_write *w,
                           raftnode_written_cb *done, void *arg)
{
    struct persist *st = ctx;

    ASSERT(st->job.write == nullptr && st->state != LOG_WRITING);
    st->job = (struct log_job){.write = w, .done = done, .arg = arg};
    for (size_t i = 0; i < w->n_entries; i++) {
        st->job.bytes += w->entries[i]->len + ENTRY_RECORD_BYTES;
    }
    observe(&st->observer, NODE_WRITE_BEGINS, 0);
    if (st->state == LOG_IDLE) {
        begin_log_job(st);
    } /* otherwise a check is running, and finish_check begins the write */
}

/* --- checking whether the log is missing --- */

static void check_log(void *arg)
{
    struct persist *st = arg;

    st->is_missing = !wal_is_in_place(st->wal);
    if (!st->is_missing) {
        st->seen_ns = now_ns(st);
    }
}

static void begin_deletion(struct persist *st);

/* Called when check_log has finished. Start any write or deletion that was
 * waiting for it. If the log is missing, a write that needs a sync keeps
 * waiting. */
static void finish_check(void *arg)
{
    struct persist *st = arg;
    const struct raftnode_write *w = st->job.write;

    st->state = LOG_IDLE;
    report_missing_log(st, st->is_missing);
    if (st->deletion_waits) {
        begin_deletion(st);
    }
    if (w != nullptr && (!st->is_gone || !needs_sync(w))) {
        begin_log_job(st);
    }
}

/* Return whether the last check found the log at its path, and start the next
 * check if it is due. We leave the check to the worker, because it blocks if
 * the disk hangs. */
static bool is_in_place(struct persist *st)
{
    if (st->state == LOG_IDLE &&
        (st->is_gone || has_passed(st, st->seen_ns, IDLE_CHECK_NS))) {
        st->state = LOG_CHECKING;
        raftnode_work(&st->worker, st->syncs.slowest_ns <= QUICK_SYNC_NS,
                      check_log, finish_check, st);
    }
    return !st->is_gone;
}

/* --- writing the sync mark and the positions --- */

static int write_positions(const struct persist *st,
                           const struct hello_peers *p, struct errmsg *em)
{
    return positions_write(st->snapshotter.fs, st->snapshotter.dir, p, em);
}

static void write_sync_mark(void *arg)
{
    struct persist *st = arg;
    struct sync_mark_job *job = &st->sync_mark_job;

    job->rc = wal_write_sync_mark(st->wal, &job->sync_mark, &job->em);
    if (job->rc == 0 && job->has_positions) {
        job->rc = write_positions(st, &job->positions, &job->em);
    }
}

/* A failure does not stop the node, because no confirmed write depends on the
 * sync mark. We may try again, because we write all of it each time. */
static void finish_sync_mark(void *arg)
{
    struct persist *st = arg;
    struct sync_mark_job *job = &st->sync_mark_job;

    job->is_running = false;
    if (job->rc < 0) {
        st->are_positions_behind |= job->has_positions;
        note_sync_mark_behind(st);
    }
    if (job->rc < 0 && !st->has_sync_mark_failed) {
        log_warn(st->lg,
                 "%s: this node may not notice if a member loses the end of "
                 "its log; look for disk errors in dmesg",
                 job->em.text);
    }
    st->has_sync_mark_failed = job->rc < 0;
}

static void maybe_write_sync_mark(struct persist *st)
{
    if (!st->is_sync_mark_behind || st->sync_mark_job.is_running ||
        !has_passed(st, st->sync_mark_behind_ns, SYNC_MARK_DELAY_NS)) {
        return;
    }
    st->sync_mark_job = (struct sync_mark_job){
        .is_running = true,
        .sync_mark = st->sync_mark,
        .has_positions = st->are_positions_behind,
        .positions = st->positions,
    };
    st->is_sync_mark_behind = false;
    st->are_positions_behind = false;
    raftnode_work(&st->sync_mark_worker, false, write_sync_mark,
                  finish_sync_mark, st);
}

/* The node calls this once per tick, as raftnode_storage.is_in_place. */
static bool persist_tick(void *ctx)
{
    maybe_write_sync_mark(ctx);
    return is_in_place(ctx);
}

/* --- measuring the volume --- */

/* Some snapshot jobs end by measuring the disk usage. Copy what the worker
 * needs for that into st->snapshot_job. */
static void begin_measuring(struct persist *st)
{
    st->snapshot_job.logged = st->logged;
    st->snapshot_job.is_short = st->is_short;
    st->snapshot_job.drops_broken = st->volume.plan.is_full;
    st->is_short = false;
}

static void measure(struct persist *st)
{
    struct snapshot_job *job = &st->snapshot_job;

    if (job->drops_broken) {
        volume_drop_broken(st->snapshotter.fs, wal_dir(st->wal), st->lg);
        volume_drop_broken(st->snapshotter.fs, st->snapshotter.dir, st->lg);
    }
    job->use = volume_measure(st->snapshotter.fs, wal_dir(st->wal),
                              st->snapshotter.dir, job->is_short);
}

static void finish_measuring(struct persist *st)
{
    struct snapshot_job *job = &st->snapshot_job;
    struct volume *v = &st->volume;

    job->use.has_failed_snapshot = v->use.has_failed_snapshot;
    v->use = job->use;
    if (has_space_holder(st)) {
        v->use.held_by_backups =
            st->room - min_u64(st->room, volume_room(&v->use));
    } else {
        st->room = volume_room(&v->use);
    }
    v->plan = volume_plan(&v->use, st->segment_bytes);
    if (st->is_short) {
        note_shortage(st);
    }
    /* The log may have grown while the job was running, and the measurement may
     * have missed that. Add those bytes to be safe. */
    volume_add_log(&v->use, st->logged - job->logged);
}

static void count_space_holders(void *ctx, int change)
{
    struct persist *st = ctx;

    st->n_space_holders += change;
    ASSERT(st->n_space_holders >= 0);
    st->held_until_ns =
        st->now_ns == nullptr ? 0 : now_ns(st) + BACKUP_CLOSE_NS;
}

/* --- writing snapshot files --- */

static void finish_snapshot_job(void *arg)
{
    struct persist *st = arg;
    struct snapshot_job job = st->snapshot_job;

    st->snapshot_job = (struct snapshot_job){};
    job.done(job.arg, job.rc, job.fatal, &job.em);
}

/* Write the file of a snapshot. An error is not fatal, because the log and the
 * older snapshots are unchanged. */
static void write_snapshot_file(void *arg)
{
    struct persist *st = arg;
    struct snapshot_job *job = &st->snapshot_job;
    uint64_t began = now_ns(st);

    st->pace.done = 0;
    job->rc = snapshotter_save_content(&st->snapshotter, job->snap,
                                       &job->content, &job->em);
    if (job->rc == 0) {
        owner_record_cluster(st, &job->snap->identity);
    }
    job->took_ns = now_ns(st) - began;
    (void)advise(&st->advisor, SITUATION_SNAPSHOT_ERROR, job->rc, &job->em);
}

static void finish_snapshot_file(void *arg)
{
    struct persist *st = arg;

    st->volume.use.has_failed_snapshot = disk_is_full(st->snapshot_job.rc);
    observe(&st->observer, NODE_SNAPSHOT_WRITTEN, st->snapshot_job.took_ns);
    finish_snapshot_job(st);
}

/* Guess the size of the next snapshot, so that we can write it in one pass. If
 * it might not fit on the disk, we return 0 to have its size computed first. It
 * then fails before it has filled the disk. We assume that the state has grown
 * by at most the size of the log. */
static size_t guess_snapshot_size(const struct persist *st)
{
    const struct volume_use *use = &st->volume.use;
    uint64_t bytes = use->newest;
    uint64_t free_bytes = use->snapshot_free;
    struct vfs_space space;

    if (st->new_snapshot_bytes > 0 &&
        vfs_space(st->snapshotter.fs, st->snapshotter.dir, &space)) {
        bytes = st->new_snapshot_bytes;
        free_bytes = space.free;
    }
    return bytes >= GUESS_MIN_BYTES && bytes + use->log < free_bytes / 4
               ? (size_t)bytes
               : 0;
}

static void save_snapshot(void *ctx, const struct raft_snapshot *snap,
                          const struct snapshot_content *content,
                          raftnode_written_cb *done, void *arg)
{
    struct persist *st = ctx;

    ASSERT(st->snapshot_job.done == nullptr);
    st->snapshotter.guess = guess_snapshot_size(st);
    st->snapshot_job = (struct snapshot_job){
        .snap = snap, .content = *content, .done = done, .arg = arg};
    raftnode_work(&st->snapshot_worker, false, write_snapshot_file,
                  finish_snapshot_file, st);
}

static void check_snapshot_file(void *arg)
{
    struct persist *st = arg;
    struct snapshot_job *job = &st->snapshot_job;

    if (!raft_snapshot_is_empty(job->snap)) {
        job->rc = snapshotter_check(&st->snapshotter, job->snap);
    }
    if (job->rc == 0) {
        st->snapshot_seen_ns = now_ns(st);
    }
    measure(st);
}

static void finish_snapshot_check(void *arg)
{
    finish_measuring(arg);
    finish_snapshot_job(arg);
}

static void check_snapshot(void *ctx, const struct raft_snapshot *snap,
                           raftnode_written_cb *done, void *arg)
{
    struct persist *st = ctx;
    bool is_busy = st->volume.plan.is_full || st->is_short ||
                   st->volume.use.held_by_backups > 0 ||
                   st->logged - st->checked_at > WAL_STEP_BYTES;

    ASSERT(st->snapshot_job.done == nullptr);
    if (!has_passed(st, st->snapshot_seen_ns,
                    is_busy ? BUSY_CHECK_NS : IDLE_CHECK_NS)) {
        done(arg, 0, false, nullptr);
        return;
    }
    st->snapshot_job =
        (struct snapshot_job){.snap = snap, .done = done, .arg = arg};
    st->checked_at = st->logged;
    begin_measuring(st);
    raftnode_work(&st->snapshot_worker, false, check_snapshot_file,
                  finish_snapshot_check, st);
}

/* --- deleting old files --- */

/* Decide which snapshots and log segments to delete. No worker may be using the
 * WAL. */
static void choose_old_files(struct persist *st)
{
    struct snapshot_job *job = &st->snapshot_job;
    struct volume *v = &st->volume;

    memcpy(job->kept, wal_kept_snapshots(st->wal), sizeof(job->kept));
    /* The log may have grown since we made the plan. If it is now over its
     * limit, we keep only one snapshot. */
    job->n_kept = v->use.log > v->plan.log_max ? 1 : v->plan.n_snapshots;
    job->rc = wal_release_to(st->wal, job->kept[job->n_kept - 1].index,
                             &job->released, &job->em);
    job->fatal = job->rc < 0;
    v->n_snapshots = job->n_kept;
    begin_measuring(st);
}

static void delete_old_files(void *arg)
{
    struct persist *st = arg;
    struct snapshot_job *job = &st->snapshot_job;

    st->pace.done = 0;
    snapshotter_purge(&st->snapshotter, job->kept[0].index, job->kept,
                      job->n_kept);
    if (job->released != nullptr) {
        job->rc = wal_released_delete(job->released, &st->pace, &job->em);
        job->fatal = job->rc < 0;
        (void)advise(&st->advisor, SITUATION_STORAGE_ERROR, job->rc, &job->em);
    }
    measure(st);
}

static void finish_deletion(void *arg)
{
    struct persist *st = arg;
    struct snapshot_job *job = &st->snapshot_job;

    if (job->released != nullptr && job->rc < 0) {
        st->undeleted = job->released;
    } else if (job->released != nullptr) {
        wal_release_end(st->wal, job->released);
    }
    finish_measuring(st);
    finish_snapshot_job(st);
}

static void begin_deletion(struct persist *st)
{
    ASSERT(st->state == LOG_IDLE);
    st->deletion_waits = false;
    choose_old_files(st);
    raftnode_work(&st->snapshot_worker, false, delete_old_files,
                  finish_deletion, st);
}

static void persist_compact(void *ctx, raftnode_written_cb *done, void *arg)
{
    struct persist *st = ctx;

    ASSERT(st->job.write == nullptr); /* no log write may be in progress */
    ASSERT(st->snapshot_job.done == nullptr && st->undeleted == nullptr);
    st->snapshot_job = (struct snapshot_job){.done = done, .arg = arg};
    if (st->state == LOG_IDLE) {
        begin_deletion(st);
    } else {
        st->deletion_waits = true; /* finish_check begins the deletion */
    }
}

void persist_make_room(void *persist)
{
    struct persist *st = persist;
    struct snapshot_job *job = &st->snapshot_job;

    st->volume.n_snapshots = SNAPSHOTS_KEPT;
    measure(st);
    finish_measuring(st);
    if (st->volume.plan.n_snapshots < SNAPSHOTS_KEPT) {
        choose_old_files(st);
        /* We are not saving a snapshot, so any file that the log does not
         * mention was left by a crash. If we cannot open the directory,
         * persist_open reports that later. */
        if (snapshotter_open(&st->snapshotter, nullptr) == 0) {
            snapshotter_purge(&st->snapshotter, UINT64_MAX, job->kept,
                              job->n_kept);
        }
        delete_old_files(st);
        wal_release_end(st->wal, job->released);
        finish_measuring(st);
    }
    wal_limit_segments(st->wal, st->volume.plan.segment_bytes);
    *job = (struct snapshot_job){};
}

static int open_snapshot(void *ctx, uint64_t term, uint64_t index,
                         struct raft_snapshot **out, struct errmsg *em)
{
    struct persist *st = ctx;

    return snapshotter_open_to_send(
        &st->snapshotter, (struct entry_id){.term = term, .index = index}, out,
        em);
}

struct raft_file *persist_new_file(struct persist *st, uint64_t len)
{
    return snapshotter_new_file(&st->snapshotter, ++st->n_files, len);
}

/* --- functions for struct raftnode_storage --- */

static int persist_read_note(void *ctx, const char *name, uint64_t *value,
                             struct errmsg *em)
{
    struct persist *st = ctx;
    const struct snapshotter *s = &st->snapshotter;
    int rc = note_read(s->fs, s->dir, name, value, em);

    return advise(&st->advisor, SITUATION_STORAGE_ERROR, rc, em);
}

static int persist_set_note(void *ctx, const char *name, uint64_t value,
                            struct errmsg *em)
{
    struct persist *st = ctx;
    const struct snapshotter *s = &st->snapshotter;
    int rc = note_write(s->fs, s->dir, name, value, em);

    return advise(&st->advisor, SITUATION_STORAGE_ERROR, rc, em);
}

static void persist_read_positions(void *ctx, struct hello_peers *out)
{
    struct persist *st = ctx;

    *out = positions_read(st->snapshotter.fs, st->snapshotter.dir);
}

static void persist_save_positions(void *ctx, const struct hello_peers *p)
{
    struct persist *st = ctx;

    st->positions = *p;
    st->are_positions_behind = true;
    note_sync_mark_behind(st);
}

struct raftnode_storage persist_seam(struct persist *st)
{
    return (struct raftnode_storage){
        .ctx = st,
        .submit = persist_submit,
        .is_in_place = persist_tick,
        .save_snapshot = save_snapshot,
        .check_snapshot = check_snapshot,
        .compact = persist_compact,
        .open_snapshot = open_snapshot,
        .read_note = persist_read_note,
        .set_note = persist_set_note,
        .read_positions = persist_read_positions,
        .save_positions = persist_save_positions,
        .count_space_holders = count_space_holders,
        .volume = &st->volume,
        .syncs = &st->syncs,
        .pace = &st->pace,
    };
}

int persist_close(struct persist *st, struct errmsg *em)
{
    int rc;

    if (st == nullptr) {
        return 0;
    }
    /* st->job may still have a write that could not begin, because the log was
     * deleted or moved. */
    ASSERT(st->state == LOG_IDLE);
    ASSERT(st->snapshot_job.done == nullptr);
    ASSERT(!st->sync_mark_job.is_running);
    if (st->undeleted != nullptr) {
        wal_release_end(st->wal, st->undeleted);
    }
    if (st->are_positions_behind) { /* if this fails, the older ones stay */
        (void)write_positions(st, &st->positions, nullptr);
    }
    rc = wal_close(st->wal, em);
    snapshotter_release(&st->snapshotter);
    xfree(st);
    return rc;
}
