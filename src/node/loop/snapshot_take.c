/* Takes snapshots of this node's own state.
 *
 * When a snapshot is due, we freeze the state machine and copy the metadata. A
 * worker writes the file while the node carries on. Once the file is on disk,
 * the next log write adds a record called the marker, which makes the snapshot
 * valid. Then we compact the log in memory, and the worker deletes the files
 * that we no longer need.
 *
 *   TAKE_NONE     -> TAKE_SAVING   a snapshot is due, and our slot has come
 *                                  (snapshot_stagger.h)
 *   TAKE_SAVING   -> TAKE_SAVED    the file is durable
 *   TAKE_SAVING   -> TAKE_NONE     saving failed, and is tried again later; or
 *                                  a member needs a newer snapshot
 *   TAKE_SAVED    -> TAKE_MARKING  a write with the marker has begun
 *   TAKE_MARKING  -> TAKE_PURGING  the marker is durable
 *   TAKE_PURGING  -> TAKE_NONE     old files are deleted
 *
 * Somebody may delete the newest snapshot file while we run, or a reader may
 * find it damaged. We then take another snapshot, even if the state has not
 * changed. A member may need it before anything more can be committed.
 *
 *   TAKE_NONE     -> TAKE_CHECKING  a tick begins to check the file
 *   TAKE_CHECKING -> TAKE_NONE      the result is known
 *
 * That check also measures the free disk space (disk_budget.h). If space has
 * become short, or if the leader has sent us a snapshot, we delete old files
 * without taking a new snapshot:
 *
 *   TAKE_NONE -> TAKE_PURGING  there are more snapshots than the plan allows
 *
 * We do not write the marker until the commit index has reached the snapshot.
 * Otherwise we would ignore the snapshot after a restart.
 *
 * A snapshot from the leader replaces the log. It has to wait while we are in
 * TAKE_SAVING, TAKE_SAVED or TAKE_MARKING. */

#include "src/node/loop/snapshot_take.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/node/loop/snapshot_send_early.h"
#include "src/node/loop/snapshot_send.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/log_compaction.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/snapshot_due.h"
#include "src/node/policy/snapshot_stagger.h"
#include "src/node/state.h"

/* After each failed snapshot we wait twice as long before we try again. We
 * double the wait at most this many times. */
#define RETRIES_MAX 4

struct raft_snapshot *snapshot_take_head(struct raftnode *rn)
{
    struct raft_snapshot *snap = raft_snapshot_new();
    int rc;

    snap->index = rn->applied;
    rc = rn->log.base.ops->term(&rn->log.base, rn->applied, &snap->term);
    ASSERT(rc == 0);
    conf_state_copy(&snap->conf_state, &rn->conf_state);
    members_save(rn, snap);
    snap->identity = rn->membership.identity;
    rn->machine.describe(rn->machine.ctx, snap);
    snap->n_terms = rn->applying.n_terms;
    snap->terms =
        xmemdup(rn->applying.terms, snap->n_terms * sizeof(*snap->terms));
    return snap;
}

/* Called when the worker has saved a snapshot, checked its file, or deleted old
 * files. */
static void on_take_job_done(void *arg, int rc, bool fatal,
                             const struct errmsg *em)
{
    struct raftnode *rn = arg;
    struct snapshot_take *take = &rn->take;

    ASSERT(take->state == TAKE_SAVING || take->state == TAKE_PURGING ||
           take->state == TAKE_CHECKING);
    ASSERT(!take->is_done);
    take->is_done = true;
    take->rc = rc;
    if (rc < 0 && fatal) {
        raftnode_fail(rn, RAFTNODE_FAILED, "%s", em->text);
    } else if (rc < 0 && rc != ERR_STOPPED && take->state == TAKE_SAVING) {
        log_error(rn->lg, "snapshot at index %" PRIu64 " not saved: %s",
                  take->snap->index, em->text);
    }
}

bool snapshot_take_is_superseded(const struct raftnode *rn)
{
    if (rn->receive.state != RECEIVE_NONE) {
        return true;
    }
    if (rn->writer.phase != PHASE_IDLE &&
        rn->writer.write.snapshot != nullptr) {
        return true;
    }
    list_for_each (it, &rn->writer.queue) {
        const struct append *a = container_of(it, struct append, link);

        if (!raft_snapshot_is_empty(a->m.snapshot)) {
            return true;
        }
    }
    return false;
}

/* Start the snapshot that is due. Voters save large snapshots one after another
 * (snapshot_stagger.h), so we return false if our slot has not come yet. */
static bool maybe_begin_take(struct raftnode *rn)
{
    struct snapshot_take *take = &rn->take;

    if (!snapshot_due_take_slot(rn)) {
        return false;
    }
    take->snap = snapshot_take_head(rn);
    take->image = rn->machine.freeze(rn->machine.ctx);
    take->snap->preface_len = take->image->preface_len;
    take->state = TAKE_SAVING;
    take->is_done = false;
    take->is_lost = false;
    take->is_abandoned = false;
    take->begun_at = rn->now;
    take->job_at_bytes = rn->applying.bytes;
    snapshot_due_pace(rn);
    /* Count the log's growth from here even if this snapshot fails, so that a
     * failure also delays the next attempt. */
    rn->take.begun_at_bytes = rn->applying.bytes;
    rn->take.begun_at_apply_memory = rn->report.apply_memory;
    log_debug(rn->lg, "snapshot at index %" PRIu64 " begins",
              take->snap->index);
    rn->disk.save_snapshot(
        rn->disk.ctx, take->snap,
        &(struct snapshot_content){take->image, rn->machine.write},
        on_take_job_done, rn);
    return true;
}

static void end_take(struct raftnode *rn)
{
    raft_snapshot_unref(rn->take.snap);
    rn->take.snap = nullptr;
    rn->take.state = TAKE_NONE;
    if (rn->take.ticket == TICKET_SAVING) {
        rn->take.ticket = 0;
    }
}

static uint64_t free_space(const struct raftnode *rn)
{
    const struct volume_use *use = &rn->disk.volume->use;

    return use->is_known ? use->snapshot_free : UINT64_MAX;
}

static void finish_saving(struct raftnode *rn)
{
    struct snapshot_take *take = &rn->take;

    take->bytes = take->image->bytes;
    rn->machine.free_image(take->image);
    take->image = nullptr;
    if (take->rc == 0) {
        take->state = TAKE_SAVED;
        take->saved_at_bytes = take->begun_at_bytes;
        take->n_retries = 0;
        take->has_abandoned = false;
        snapshot_due_begin_pause(rn);
        return;
    }
    if (take->is_abandoned) {
        end_take(rn);
        return;
    }
    rn->take.next_at = rn->applied + rn->cfg.snapshot_count;
    take->retry_at = rn->now + (rn->cfg.election_ticks << take->n_retries);
    take->free_at_failure = free_space(rn);
    take->n_retries += take->n_retries < RETRIES_MAX;
    take->n_failed += take->rc != ERR_STOPPED;
    end_take(rn);
}

const struct raft_snapshot *snapshot_take_marker(const struct raftnode *rn,
                                                 uint64_t commit)
{
    commit = max_u64(commit, rn->log.hard_state.commit);
    return rn->take.state == TAKE_SAVED && rn->take.snap->index <= commit
               ? rn->take.snap
               : nullptr;
}

static void begin_purge(struct raftnode *rn)
{
    rn->take.state = TAKE_PURGING;
    rn->take.is_done = false;
    rn->take.job_at_bytes = rn->applying.bytes;
    snapshot_due_pace(rn);
    rn->disk.compact(rn->disk.ctx, on_take_job_done, rn);
}

void snapshot_take_marked(struct raftnode *rn)
{
    struct snapshot_take *take = &rn->take;
    int rc;

    ASSERT(take->state == TAKE_MARKING);
    rc = memory_storage_create_snapshot(&rn->log, take->snap);
    /* The log already has this snapshot if its file was lost and written
     * again. */
    ASSERT(rc == 0 || take->snap->index == rn->newest.index);
    /* A new cluster takes its first snapshot only to record its feature level.
     * We log that one at debug level. */
    bool is_for_format = rn->newest.index == 0 && take->is_wanted &&
                         take->snap->index <= rn->cfg.snapshot_count;
    LOG_IF(rn->lg, is_for_format ? LOG_DEBUG : LOG_INFO,
           "snapshot saved at index %" PRIu64 ", %s", take->snap->index,
           size_text_of(take->bytes).text);
    rn->newest.index = take->snap->index;
    rn->newest.bytes = take->bytes;
    rn->compaction.lacks_snapshot = false;
    rn->take.is_wanted &= take->snap->identity.level < CLUSTER_LEVEL_COMMANDS;
    rn->compaction.marked_at_bytes = rn->applying.bytes;
    rn->compaction.is_due = true;
    compaction_turn(rn);
    begin_purge(rn);
}

bool snapshot_take_is_open(const struct raftnode *rn)
{
    return rn->take.state == TAKE_SAVING || rn->take.state == TAKE_SAVED ||
           rn->take.state == TAKE_MARKING;
}

bool snapshot_take_frees_space(const struct raftnode *rn)
{
    return rn->take.state != TAKE_NONE || snapshot_is_due(rn);
}

void snapshot_take_tick(struct raftnode *rn)
{
    struct snapshot_take *take = &rn->take;
    struct raft_snapshot *newest = rn->log.snapshot;

    if (free_space(rn) / 2 > take->free_at_failure) {
        take->retry_at = 0;
    }
    if (rn->disk.check_snapshot == nullptr || take->state != TAKE_NONE ||
        newest->index != rn->newest.index) {
        return;
    }
    /* We skip the check while the disk is busy. But if the disk is full we go
     * ahead, because the check also measures the free space. */
    bool is_disk_busy =
        snapshot_take_is_superseded(rn) || hung_disk_blocks_writes(rn);
    if (is_disk_busy && !rn->writer.lacks_space) {
        return;
    }
    take->snap = raft_snapshot_ref(newest);
    take->state = TAKE_CHECKING;
    take->is_done = false;
    rn->disk.check_snapshot(rn->disk.ctx, take->snap, on_take_job_done, rn);
}

static void finish_checking(struct raftnode *rn)
{
    struct snapshot_take *take = &rn->take;
    bool is_lost = take->rc < 0 && take->snap->index == rn->newest.index;

    if (is_lost && !take->is_lost) {
        log_error(
            rn->lg,
            "the file of the snapshot at index %" PRIu64
            " %s: do not stop this node before it has saved another snapshot",
            take->snap->index,
            take->rc == ERR_DAMAGED ? "is damaged"
                                    : "was deleted while this node is running");
    }
    take->is_lost = is_lost;
    end_take(rn);
}

/* A member is waiting for a snapshot while we are saving one. If the member can
 * use it, we prepare to send it early. Otherwise we abandon it, so that we can
 * take a newer one. Returns true if we did either.
 *
 * Some snapshots have to finish. So we never abandon two in a row, or one that
 * we need to free memory or disk space. */
static bool serve_waiting_member(struct raftnode *rn)
{
    struct snapshot_take *take = &rn->take;

    if (snapshot_send_fits(rn, take->snap)) {
        return rn->early.state == EARLY_NONE && early_snapshot_begin(rn);
    }
    if (take->has_abandoned || !list_is_empty(&rn->early.files) ||
        snapshot_makes_room(rn)) {
        return false;
    }
    log_debug(rn->lg, "snapshot at index %" PRIu64 " is too old for a member",
              take->snap->index);
    take->is_abandoned = true;
    take->has_abandoned = true;
    rn->machine.stop(take->image);
    return true;
}

bool snapshot_take_progress(struct raftnode *rn)
{
    if (rn->take.state == TAKE_SAVING && rn->take.is_done &&
        early_snapshot_end(rn, rn->take.rc == 0)) {
        finish_saving(rn);
        return true;
    }
    if (rn->take.state == TAKE_SAVING) {
        return raftnode_needs_snapshot(rn) && early_snapshot_is_possible(rn) &&
               serve_waiting_member(rn);
    }
    if (rn->take.state == TAKE_PURGING && rn->take.is_done) {
        end_take(rn);
        return true;
    }
    if (rn->take.state == TAKE_CHECKING && rn->take.is_done) {
        finish_checking(rn);
        return true;
    }
    if (rn->disk.volume->n_snapshots > rn->disk.volume->plan.n_snapshots &&
        rn->take.state == TAKE_NONE && rn->writer.phase == PHASE_IDLE) {
        begin_purge(rn);
        return true;
    }
    return snapshot_is_due(rn) && !snapshot_is_postponed(rn) &&
           maybe_begin_take(rn);
}

void snapshot_take_stop(struct raftnode *rn)
{
    rn->take.slot_bytes = 0;
    snapshot_slot_pace(rn, true);
    if (rn->take.image != nullptr) {
        rn->machine.stop(rn->take.image);
    }
}

void snapshot_take_release(struct raftnode *rn)
{
    early_snapshot_release(rn);
    rn->machine.free_image(rn->take.image);
    rn->take.image = nullptr;
    end_take(rn);
}
