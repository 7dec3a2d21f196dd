/* Decides when we take a snapshot (see snapshot_due.h). Each reason for a
 * snapshot has its own function, and has_reason_for_snapshot combines them. */

#include "src/node/policy/snapshot_due.h"

#include "src/base/bounds.h"
#include "src/node/loop/snapshot_send_early.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/policy/snapshot_stagger.h"
#include "src/node/state.h"

/* To reduce wear on flash storage, we space out periodic snapshots:
 *
 * - The log must first grow by the size of the last snapshot.
 * - We pause after each snapshot. The pause lasts PAUSE_TICKS, plus the
 *   snapshot's duration multiplied by PAUSE_TIMES.
 * - The pause ends early if the log grows by more than PAUSE_LOG_BYTES plus
 *   half the size of the last snapshot. */
#define PAUSE_TICKS     5
#define PAUSE_TIMES     3
#define PAUSE_LOG_BYTES (8 * MiB)

/* If --snapshot-count is lower than this, there is no pause between
 * snapshots. */
#define PAUSE_COUNT_MIN 1000

/* Replaying an entry at startup has a fixed cost, apart from its size. It takes
 * about as long as loading this many bytes of a snapshot. */
#define REPLAY_ENTRY_BYTES 512

/* A node is idle if it has applied no entry for this time. */
#define IDLE_MS 3000

/* --- how long the next start would take --- */

/* Estimate the cost of replaying the log since the last snapshot. We express it
 * as the number of snapshot bytes that we could load in the same time. */
static uint64_t replay_bytes(const struct raftnode *rn)
{
    return unsaved_bytes(rn) +
           (rn->applied - rn->newest.index) * REPLAY_ENTRY_BYTES;
}

static bool is_idle(const struct raftnode *rn)
{
    return rn->applied == rn->take.idle_index &&
           (rn->now - rn->take.idle_since) * rn->cfg.tick_ms >= IDLE_MS;
}

/* Return whether replaying the log would slow down a restart too much. It would
 * if it takes longer than loading the snapshot, and more than about a second.
 * If we are idle, a snapshot disturbs nobody, so we already take one at a
 * quarter of that limit. */
static bool is_replay_slow(const struct raftnode *rn)
{
    uint64_t most = max_u64(rn->newest.bytes, LARGE_SNAPSHOT_BYTES);

    return replay_bytes(rn) > most / 4 &&
           (replay_bytes(rn) > most || is_idle(rn));
}

/* --- reasons for a snapshot --- */

bool raftnode_needs_snapshot(const struct raftnode *rn)
{
    return !list_is_empty(&rn->held_snapshots) || rn->compaction.lacks_snapshot;
}

/* Return whether a member, a backup or the state machine needs a snapshot. */
static bool is_requested(const struct raftnode *rn)
{
    bool member_needs_file =
        raftnode_needs_snapshot(rn) && rn->early.state != EARLY_MEASURING;

    return member_needs_file || rn->take.is_wanted ||
           rn->take.backup_index > rn->newest.index;
}

/* Return how far the log may grow before we need a snapshot. Normally that is
 * `wanted`. But a restart holds the state and all later entries in memory, so
 * we may have to return less.
 *
 * During a restart, the entries may use half of the memory that the state
 * leaves free. They may also use the memory for clients, which is twice
 * cfg.log_bytes, because we serve none yet. If snapshots are large, we keep a
 * third in reserve, because the log keeps growing while we wait for our
 * slot. */
static uint64_t log_bytes_max(const struct raftnode *rn, uint64_t wanted)
{
    uint64_t state = max_u64(rn->report.memory, rn->newest.bytes);
    uint64_t left = rn->cfg.start_bytes - min_u64(rn->cfg.start_bytes, state);
    uint64_t least =
        min_u64(rn->cfg.log_bytes, LOG_BYTES_MAX + rn->newest.bytes);
    uint64_t most = left / 2 + 2 * least;
    bool is_large = rn->newest.bytes >= LARGE_SNAPSHOT_BYTES;

    return max_u64(least, min_u64(wanted, is_large ? most / 3 * 2 : most));
}

/* Return whether the log is getting too long to fit in memory during a
 * restart. */
static bool is_log_too_long(const struct raftnode *rn)
{
    /* The first test is cheap, and usually saves us from computing the
     * limit. */
    return unsaved_bytes(rn) > min_u64(rn->cfg.log_bytes, LOG_BYTES_MAX) &&
           unsaved_bytes(rn) > log_bytes_max(rn, rn->newest.bytes);
}

static bool is_pause_over(const struct raftnode *rn)
{
    uint64_t bytes = unsaved_bytes(rn);

    if (rn->cfg.snapshot_count < PAUSE_COUNT_MIN) {
        return true;
    }
    if (bytes < rn->newest.bytes) {
        return false;
    }
    return rn->now >= rn->take.paused_until ||
           bytes > PAUSE_LOG_BYTES + rn->newest.bytes / 2;
}

/* Return whether the log has grown enough for a periodic snapshot. */
static bool has_log_grown(const struct raftnode *rn)
{
    bool has_enough_entries =
        rn->applied - rn->newest.index > rn->cfg.snapshot_count;
    bool waits_for_slot = rn->take.ticket > TICKET_SAVING;

    /* After a restart, wait until we have applied the whole log. After a failed
     * snapshot, wait until we have applied some more entries. */
    if (rn->applied < max_u64(rn->applying.recovered, rn->take.next_at)) {
        return false;
    }
    return waits_for_slot || is_log_too_long(rn) ||
           (has_enough_entries && (is_pause_over(rn) || is_replay_slow(rn)));
}

/* Return whether our newest snapshot is lost, or somebody has asked for a newer
 * one. */
static bool is_newer_one_needed(const struct raftnode *rn)
{
    if (rn->now < rn->take.retry_at) {
        return false;
    }
    return rn->take.is_lost ||
           (is_requested(rn) && rn->applied > rn->newest.index);
}

/* Return whether we need a snapshot to free disk space. A snapshot lets us
 * delete old log files, and on a full disk it may also replace a larger
 * snapshot. After a failure, we retry before the log has used up the remaining
 * space. */
static bool is_space_needed(const struct raftnode *rn)
{
    const struct volume *v = rn->disk.volume;
    const struct snapshot_take *take = &rn->take;
    bool may_retry = rn->now >= take->retry_at;

    /* While we replay the log after a restart, a snapshot would take up space
     * and free very little. */
    if (rn->applied <= rn->newest.index ||
        rn->applied < rn->applying.recovered) {
        return false;
    }
    if (rn->applying.bytes - take->saved_at_bytes > v->plan.log_between) {
        return may_retry || unsaved_bytes(rn) > v->plan.log_between / 4;
    }
    return (v->plan.is_full || v->use.log > v->plan.log_max) && may_retry &&
           rn->now >= take->paused_until;
}

/* --- corrupt states --- */

/* Return whether our state was found to be corrupt while we were running. We
 * then keep it away from the disk and from other members. A restart ends this,
 * because the state is then no worse than the files that we loaded it from. */
static bool is_withheld(const struct raftnode *rn)
{
    return rn->take.was_trusted && raftnode_distrusts(rn, rn->id);
}

static void watch_trust(struct raftnode *rn)
{
    bool blocks = is_withheld(rn) && raftnode_is_leader(rn) &&
                  raftnode_needs_snapshot(rn);

    if (blocks && !rn->take.blocks_member) {
        log_error(rn->lg,
                  "another member needs a snapshot, but the data in memory is "
                  "corrupt: restart this node to load the data from its disk");
    }
    rn->take.blocks_member = blocks;
    rn->take.was_trusted |= rn->applied >= rn->applying.recovered &&
                            !raftnode_distrusts(rn, rn->id);
}

/* --- the decision --- */

static bool has_reason_for_snapshot(const struct raftnode *rn)
{
    if (is_space_needed(rn)) {
        return true;
    }
    if (!has_log_grown(rn) && !is_newer_one_needed(rn)) {
        return false;
    }
    /* We avoid saving a corrupt state, unless the log would otherwise outgrow
     * our memory. */
    return !is_withheld(rn) || is_log_too_long(rn);
}

bool snapshot_is_due(const struct raftnode *rn)
{
    if (rn->disk.save_snapshot == nullptr || rn->take.state != TAKE_NONE) {
        return false;
    }
    return has_reason_for_snapshot(rn) && !rn->applying.is_half_done &&
           !snapshot_take_is_superseded(rn);
}

/* --- backups on small volumes --- */

void raftnode_count_readers(struct raftnode *rn, int change)
{
    rn->take.n_readers += change;
    ASSERT(rn->take.n_readers >= 0);
}

/* Return whether the disk has room to keep the current snapshot for a running
 * backup while we save a new one. */
static bool has_room_for_backup(const struct raftnode *rn)
{
    const struct volume *v = rn->disk.volume;
    uint64_t log = v->use.is_split ? 0 : v->plan.log_max;

    return !v->use.is_known ||
           volume_spare(v, rn->newest.bytes) > rn->newest.bytes + log;
}

bool snapshot_is_postponed(const struct raftnode *rn)
{
    if (rn->take.n_readers == 0 || has_room_for_backup(rn)) {
        return false;
    }
    bool is_needed_now = raftnode_needs_snapshot(rn) || rn->take.is_lost ||
                         rn->report.is_short || rn->disk.volume->plan.is_full;

    /* Hold up writes for at most half of their timeout, to leave the other half
     * for saving the snapshot. */
    return !is_needed_now &&
           rn->take.delayed_ticks < rn->cfg.request_timeout_ticks / 2;
}

bool snapshot_due_delays_writes(const struct raftnode *rn)
{
    const struct volume *v = rn->disk.volume;

    return snapshot_is_postponed(rn) &&
           (v->use.log > v->plan.log_max || is_log_too_long(rn));
}

/* --- slots, pace and pauses --- */

bool snapshot_makes_room(const struct raftnode *rn)
{
    const struct volume *v = rn->disk.volume;

    return rn->report.is_short || v->plan.is_full ||
           v->use.log > v->plan.log_max / 4 * 3;
}

/* Return whether to save the snapshot at once and at full speed, without
 * waiting for our slot. */
static bool is_urgent(const struct raftnode *rn)
{
    bool is_small = rn->newest.bytes < LARGE_SNAPSHOT_BYTES;
    bool is_awaited =
        is_requested(rn) || rn->take.is_lost || snapshot_take_is_superseded(rn);

    return is_small || is_awaited || snapshot_makes_room(rn);
}

bool snapshot_due_take_slot(struct raftnode *rn)
{
    uint64_t between = rn->disk.volume->plan.log_between;
    uint64_t most = min_u64(log_bytes_max(rn, 2 * rn->newest.bytes), between);
    /* Estimate how far the log will grow until the next snapshot. That one is
     * due when replaying the log takes as long as loading this snapshot. */
    uint64_t weight = max_u64(replay_bytes(rn) / (unsaved_bytes(rn) + 1), 1);
    uint64_t next =
        min_u64(log_bytes_max(rn, rn->report.memory / weight), between);

    return snapshot_slot_begin(rn, is_urgent(rn) ? 0 : most + most / 2,
                               max_u64(next, unsaved_bytes(rn)));
}

void snapshot_due_pace(struct raftnode *rn)
{
    /* When we are idle, we normally save at full speed. But if we are sending
     * the same state to a member, that would only slow down the transfer. */
    bool has_time = is_idle(rn) && !early_snapshot_is_in_use(rn);

    snapshot_slot_pace(rn, is_urgent(rn) || has_time);
}

void snapshot_due_begin_pause(struct raftnode *rn)
{
    uint64_t took = rn->now - rn->take.begun_at;

    rn->take.paused_until = rn->now + PAUSE_TICKS + PAUSE_TIMES * took;
    rn->take.delayed_ticks = 0;
}

void snapshot_due_tick(struct raftnode *rn)
{
    watch_trust(rn);
    if (rn->applied != rn->take.idle_index) {
        rn->take.idle_index = rn->applied;
        rn->take.idle_since = rn->now;
    }
    if (snapshot_due_delays_writes(rn)) {
        rn->take.delayed_ticks++;
    }
    snapshot_due_pace(rn);
}
