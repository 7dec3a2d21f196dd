/* Drops old entries from the log in memory.
 *
 * After a snapshot, we drop the entries that it covers. We keep the last few
 * for slow members, up to --snapshot-catchup-entries and CATCHUP_BYTES_MAX. The
 * leader keeps more while a member is catching up or receiving a snapshot.
 *
 * If the log grows beyond spare_bytes() before the next snapshot, we drop
 * applied entries early. They are still in the log files on disk. The leader
 * keeps entries that a member still needs, unless the log exceeds `log_bytes`
 * or the free memory. A member that needs a dropped entry gets a new snapshot.
 *
 * A member that is away may not return for days. So the leader keeps only
 * away_bytes() for it, which is enough for a restart. Once it has missed more,
 * it needs a snapshot anyway, and we keep nothing for it until it is back.
 *
 * On a small machine, the log only has room for a moment's worth of writes. A
 * member that pauses to save its own snapshot would fall too far behind, and
 * never catch up. So such a leader holds back new writes until a connected
 * member has caught up. It gives up if writes wait for more than half of the
 * time, or so long that requests would time out.
 *
 * Counterpart: etcd 3.6 server.go, compactRaftLog. */

#include "src/node/policy/log_compaction.h"

#include "proto/peer_hello.h"
#include "src/base/bounds.h"
#include "src/node/loop/snapshot_send_early.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/state.h"

/* Maximum number of entries that one call of compaction_turn drops. */
#define COMPACT_PER_TURN 4096

/* After we have given up on a slow member, we do not hold back writes for any
 * member for this many election timeouts. */
#define IMPATIENT_ELECTIONS 30

/* The entries for a member that is away may take 1/AWAY_SHARE as much memory as
 * the state. */
#define AWAY_SHARE 5

/* Return how many bytes of entries we keep even though all members have them.
 * They are useful after a leader change, when a member would otherwise need a
 * snapshot. With little data a snapshot is cheap, so we keep less. */
static uint64_t spare_bytes(const struct raftnode *rn)
{
    return min_u64(rn->cfg.spare_log_bytes,
                   max_u64(rn->newest.bytes / 8, SPARE_LOG_BYTES_MIN));
}

/* Return how many bytes of entries we keep for members that are away. With a
 * large state we keep more, because a restart then takes longer, and so does
 * sending a snapshot. */
static uint64_t away_bytes(const struct raftnode *rn)
{
    return max_u64(max_u64(rn->report.memory, rn->newest.bytes) / AWAY_SHARE,
                   CATCHUP_BYTES_MAX);
}

/* Return the index of the last entry that was dropped. */
static uint64_t dropped_index(const struct raftnode *rn)
{
    return memory_storage_first_index(&rn->log) - 1;
}

/* Return whether so many entries follow the newest snapshot that it is cheaper
 * to take a new one than to send them. Snapshots are sent compressed, but
 * entries are not. */
static bool is_snapshot_stale(const struct raftnode *rn)
{
    return rn->applying.bytes - rn->compaction.marked_at_bytes >
               max_u64(rn->newest.bytes / 16, SPARE_LOG_BYTES) &&
           rn->applied > rn->newest.index && rn->take.n_retries == 0 &&
           !raftnode_distrusts(rn, rn->id);
}

/* Get a snapshot for raft to send. Implements raft_storage_ops.snapshot. */
static int get_snapshot_to_send(struct raft_storage *s,
                                struct raft_snapshot **out)
{
    struct memory_storage *log = container_of(s, struct memory_storage, base);
    struct raftnode *rn = container_of(log, struct raftnode, log);
    bool is_too_old =
        log->snapshot->index < dropped_index(rn) || is_snapshot_stale(rn);

    rn->compaction.lacks_snapshot = is_too_old && !early_snapshot_is_ready(rn);
    if (rn->compaction.lacks_snapshot) {
        return ERR_SNAPSHOT_TEMPORARILY_UNAVAILABLE;
    }
    *out = raft_snapshot_ref(is_too_old ? rn->take.snap : log->snapshot);
    return 0;
}

void compaction_init(struct raftnode *rn)
{
    rn->compaction.ops = *rn->log.base.ops;
    rn->compaction.ops.snapshot = get_snapshot_to_send;
    rn->log.base.ops = &rn->compaction.ops;
}

void compaction_on_message(struct raftnode *rn, const struct raft_message *m)
{
    if (m->type != RAFT_MSG_HEARTBEAT_RESP) {
        return;
    }
    struct follower *f = roster_follower(&rn->roster, m->from);

    if (f != nullptr && !raftnode_is_connected(rn, m->from)) {
        f->returning_until = rn->now + rn->cfg.election_ticks;
    }
}

static bool is_returning(const struct raftnode *rn, uint64_t id)
{
    const struct follower *f = roster_follower(&rn->roster, id);

    return f != nullptr && rn->now < f->returning_until;
}

/* Return the index of the last entry that we assume a member to have. */
static uint64_t assumed_index(const struct raft_progress_status *pr)
{
    return pr->inflight > 0 ? pr->match : pr->next - 1;
}

/* Return the index from which a member will continue. It needs all entries
 * after that index. */
static uint64_t resume_index(const struct raftnode *rn,
                             const struct raft_progress_status *pr)
{
    uint64_t index = assumed_index(pr);

    if (index >= dropped_index(rn)) {
        return index;
    }
    /* A member that needs a snapshot also needs the entries after it. */
    return snapshot_take_is_open(rn) ? rn->take.snap->index : rn->newest.index;
}

/* Return whether we should keep entries for this member. If `has_room` is
 * false, keeping them means that we hold back writes, so we are stricter. */
static bool is_worth_waiting_for(const struct raftnode *rn,
                                 const struct raft_progress_status *pr,
                                 bool has_room)
{
    bool is_present =
        raftnode_is_connected(rn, pr->id) || is_returning(rn, pr->id);

    if (has_room) {
        /* The transfer of a snapshot resumes when the connection is back. */
        return is_present || pr->pending_snapshot != 0;
    }
    return is_present && pr->match + 1 != rn->compaction.stuck_at;
}

/* Context for take_least_needed and take_least_match, which find how far we can
 * compact without dropping entries that a member still needs. */
struct awaited {
    const struct raftnode *rn;
    uint64_t index; /* lowest index found so far */
    bool has_room;  /* passed to is_worth_waiting_for */
};

static void take_least_needed(void *ctx, const struct raft_progress_status *pr)
{
    struct awaited *a = ctx;
    uint64_t index = resume_index(a->rn, pr);

    if (index >= dropped_index(a->rn) && index < a->index &&
        is_worth_waiting_for(a->rn, pr, a->has_room)) {
        a->index = index;
    }
}

static void take_least_match(void *ctx, const struct raft_progress_status *pr)
{
    struct awaited *a = ctx;

    if (pr->match < a->index &&
        (assumed_index(pr) >= dropped_index(a->rn) ||
         is_worth_waiting_for(a->rn, pr, a->has_room))) {
        a->index = pr->match;
    }
}

/* Return the index up to which nobody needs our entries any more. We must have
 * applied them, and if we are the leader, all members must have stored them. A
 * member that is away does not count if we have already dropped an entry that
 * it lacks. */
static uint64_t unneeded_index(const struct raftnode *rn)
{
    struct awaited a = {rn, rn->applied, true};

    if (rn->soft.role == RAFT_LEADER) {
        rawnode_with_progress(rn->raw, &a, take_least_match);
    }
    return a.index;
}

/* Return the index up to which only members that are away need our entries. */
static uint64_t unused_index(const struct raftnode *rn)
{
    struct awaited a = {rn, rn->applied, true};

    if (raftnode_is_leader(rn)) {
        rawnode_with_progress(rn->raw, &a, take_least_needed);
    }
    return a.index;
}

/* Return the index up to which we may drop entries when memory is short. `most`
 * is the memory that the log may use. */
static uint64_t unawaited_index(const struct raftnode *rn, uint64_t most)
{
    struct awaited a = {rn, rn->applied, false};
    bool is_log_small = most < 2 * CATCHUP_BYTES_MAX;
    bool may_wait = raftnode_is_leader(rn) &&
                    rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
                    rn->now >= rn->compaction.patient_at;

    if (is_log_small && may_wait) {
        rawnode_with_progress(rn->raw, &a, take_least_needed);
    }
    return a.index;
}

/* Return the index up to which we may drop entries because a snapshot covers
 * them. We keep entries that a member still needs, as long as they fit in
 * memory and are cheaper to send than a snapshot. */
static uint64_t replaced_index(const struct raftnode *rn, uint64_t most)
{
    struct awaited a = {rn, rn->newest.index, true};

    if (a.index > dropped_index(rn) && raftnode_is_leader(rn) &&
        rn->log.bytes <= min_u64(most, rn->newest.bytes + CATCHUP_BYTES_MAX)) {
        rawnode_with_progress(rn->raw, &a, take_least_needed);
        /* With a lot of data, even a plain restart takes a member a minute. So
         * we also keep entries for members that are disconnected. */
        if (rn->newest.bytes > CATCHUP_BYTES_MAX) {
            a.index = min_u64(a.index, unneeded_index(rn));
        }
    }
    return a.index;
}

/* Like memory_storage_compact_point, but look no further than we can drop in
 * one turn. After a restart the log can have millions of entries, and we must
 * not scan them all in every turn. */
static uint64_t next_point(const struct raftnode *rn, uint64_t index,
                           uint64_t limit, uint64_t bytes_max)
{
    limit = min_u64(limit, dropped_index(rn) + COMPACT_PER_TURN);
    return memory_storage_compact_point(&rn->log, index, limit, bytes_max);
}

/* Return the index up to which we may drop entries. We try five rules in order,
 * and use the first that drops anything. The others get their chance in a later
 * turn. */
static uint64_t compact_point(struct raftnode *rn)
{
    struct compaction *c = &rn->compaction;
    uint64_t dropped = dropped_index(rn);
    uint64_t most = flow_borrow(rn, rn->cfg.log_bytes);
    uint64_t unawaited = unawaited_index(rn, most);
    uint64_t replaced = replaced_index(rn, most);
    uint64_t n_kept =
        min_u64(rn->newest.index, rn->cfg.snapshot_catchup_entries);
    uint64_t to;

    ASSERT(replaced <= rn->newest.index);
    ASSERT(unawaited <= rn->applied);
    c->is_due = replaced < rn->newest.index || c->unfit > dropped;

    /* 1. Drop the entries that the snapshot covers, except for the last n_kept.
     * Also drop any that check_volume does not want us to send. */
    to = max_u64(min_u64(rn->newest.index - n_kept, replaced), c->unfit);
    if (to > dropped) {
        return to;
    }

    /* 2. If the remaining covered entries are large, drop some of them too. */
    to = next_point(rn, to, min_u64(replaced, unawaited),
                    min_u64(CATCHUP_BYTES_MAX, most / 2));
    if (to > dropped) {
        return to;
    }

    /* 3. Drop the entries that all members have, except for spare_bytes. */
    if (rn->log.bytes > spare_bytes(rn)) {
        to = next_point(rn, 0, unneeded_index(rn), spare_bytes(rn));
    }
    if (to > dropped) {
        return to;
    }

    /* 4. Drop the entries that only members which are away lack, except for
     * away_bytes. */
    if (rn->log.bytes > away_bytes(rn)) {
        to = next_point(rn, 0, unused_index(rn), away_bytes(rn));
    }
    if (to > dropped || rn->log.bytes <= most) {
        return to;
    }

    /* 5. The log uses too much memory. Drop entries even if members still need
     * them. If we are waiting for those members, hold back writes instead. */
    to = next_point(rn, 0, unawaited, most / 2);
    c->awaits_member = to <= dropped && unawaited < rn->applied;
    return to;
}

/* A returning member may be missing more entries than its disk can hold,
 * because we may not have limited the history for it while it was away. In that
 * case, we drop the next entry that it needs, so that it gets a snapshot
 * instead. */
static void check_volume(void *ctx, const struct raft_progress_status *pr)
{
    struct raftnode *rn = ctx;
    struct hello h;
    bool was_away = pr->id != rn->id && !pr->recent_active;
    bool gets_old_entries =
        pr->next > dropped_index(rn) && pr->next <= rn->applied;

    if (!was_away || !gets_old_entries) {
        return;
    }
    if (!rn->peers.hello(rn->peers.ctx, pr->id, &h) || h.disk == 0) {
        return;
    }
    uint64_t fits = h.disk / 4;

    if (rn->log.bytes > fits &&
        pr->next <
            memory_storage_compact_point(&rn->log, 0, rn->applied, fits)) {
        rn->compaction.unfit = max_u64(rn->compaction.unfit, pr->next);
        rn->compaction.is_due = true;
    }
}

void compaction_tick(struct raftnode *rn)
{
    struct compaction *c = &rn->compaction;

    if (raftnode_is_leader(rn) && rn->cfg.level >= CLUSTER_LEVEL_IDENTITY) {
        rawnode_with_progress(rn->raw, rn, check_volume);
    }
    if (!c->awaits_member) {
        c->waited -= c->waited > 0;
    } else if (++c->waited > rn->cfg.request_timeout_ticks / 2) {
        c->stuck_at = unneeded_index(rn) + 1;
        c->patient_at = rn->now + IMPATIENT_ELECTIONS * rn->cfg.election_ticks;
    }
}

void compaction_turn(struct raftnode *rn)
{
    uint64_t to;
    int rc;

    rn->compaction.awaits_member = false;
    if (!rn->compaction.is_due && rn->log.bytes <= spare_bytes(rn)) {
        return;
    }
    /* Never drop entries that raft does not yet know to be applied. It scans
     * them for membership changes before it campaigns. */
    to = min_u64(compact_point(rn), core_state(rn).applied);
    if (to > dropped_index(rn)) {
        rn->compaction.is_due = true;
        rc = memory_storage_compact(
            &rn->log, min_u64(to, dropped_index(rn) + COMPACT_PER_TURN));
        ASSERT(rc == 0);
    }
}
