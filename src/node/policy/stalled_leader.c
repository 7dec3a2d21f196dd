/* Detects that a leader's entries are not getting through (see
 * stalled_leader.h). When messages arrive, we only record progress. All
 * decisions are made in stall_tick. */

#include "src/node/policy/stalled_leader.h"

#include "proto/message_extras.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/state.h"

/* A member has stalled after this many election timeouts without progress. */
#define STALL_ELECTIONS 2
/* We always wait at least this long, so that TCP can resend a lost packet
 * twice. */
#define STALL_MIN_MS 1000
/* After failing as the leader, we let others campaign first for this many
 * election timeouts. */
#define AWAY_ELECTIONS 60

#define LIKELY_CAUSE "large packets are probably lost, so check the MTU"

/* Return our record of the member `id`. Returns NULL if we are not the leader,
 * or if `id` is not one of our followers. */
static struct stall_member *record_of(const struct raftnode *rn, uint64_t id)
{
    if (rn->soft.role != RAFT_LEADER || id == rn->id) {
        return nullptr;
    }
    struct follower *f = roster_follower(&rn->roster, id);

    return f == nullptr ? nullptr : &f->stall;
}

/* Return what we tell the leader about our progress in a heartbeat response. */
static enum stall_report own_report(const struct raftnode *rn)
{
    bool was_full = rn->now < rn->flow.respond_at + rn->cfg.election_ticks;

    if (rn->membership.is_joining || hung_disk_blocks_writes(rn) || was_full) {
        return STALL_REPORT_BLOCKED;
    }
    if (rn->stall.is_receiving || rn->flow.unstored > 0) {
        return STALL_REPORT_WORKING;
    }
    return STALL_REPORT_IDLE;
}

void stall_on_send(struct raftnode *rn, struct raft_message *m)
{
    if (m->type == RAFT_MSG_HEARTBEAT) {
        const struct stall_member *s = record_of(rn, m->to);

        heartbeat_set_stall_mark(m, s == nullptr ? STALL_MARK_NONE : s->mark);
    } else {
        ASSERT(m->type == RAFT_MSG_HEARTBEAT_RESP);
        heartbeat_resp_set_stall_report(m, own_report(rn));
    }
    rn->stall.is_receiving = false;
}

void stall_on_message(struct raftnode *rn, const struct raft_message *m)
{
    struct stall_member *s = record_of(rn, m->from);

    if (m->term == rn->term && m->type == RAFT_MSG_HEARTBEAT) {
        rn->stall.mark = heartbeat_stall_mark(m);
    } else if (m->term == rn->term && s != nullptr) {
        s->answered_at = rn->now;
        s->report = heartbeat_resp_stall_report(m);
        if (s->report == STALL_REPORT_WORKING) {
            s->moved_at = rn->now;
        }
    }
}

void raftnode_report_receiving(struct raftnode *rn, uint64_t id)
{
    struct stall_member *s = record_of(rn, id);

    rawnode_report_active(rn->raw, id);
    rn->stall.is_receiving |= id == rn->soft.lead;
    if (s != nullptr && rn->now - s->answered_at >= rn->cfg.election_ticks) {
        /* The member is sending us data, and its responses may be queued behind
         * it. So we count that as progress. */
        s->moved_at = rn->now;
    }
}

/* Return whether the time since `tick` is long enough to count as a stall. */
static bool is_long_ago(const struct raftnode *rn, const struct stall_member *s,
                        uint64_t tick)
{
    uint64_t limit = max_u64(STALL_ELECTIONS * rn->cfg.election_ticks,
                             STALL_MIN_MS / rn->cfg.tick_ms);

    ASSERT(tick <= rn->now);
    /* Go nodes do not report that they are receiving a large entry, so we give
     * them more time. */
    if (s->report == STALL_REPORT_NONE) {
        limit *= 4;
    }
    /* If we recently stepped down and were elected again, stepping down did not
     * help. So we wait longer this time. */
    if (rn->now < rn->stall.away_until) {
        limit *= 4;
    }
    return rn->now - tick > limit;
}

static bool is_answering(const struct raftnode *rn,
                         const struct stall_member *s)
{
    return rn->now - s->answered_at <= rn->cfg.election_ticks;
}

/* Record whether the member has made progress since the last tick. Also record
 * if it is silent or blocked, because then the lack of progress is not our
 * fault. */
static void record_progress(const struct raftnode *rn, struct stall_member *s,
                            const struct raft_progress_status *pr)
{
    bool has_all = pr->match == rawnode_last_entry_id(rn->raw).index;

    if (pr->match > s->match || (has_all && is_answering(rn, s))) {
        s->moved_at = rn->now;
    }
    if (!is_answering(rn, s) || s->report == STALL_REPORT_BLOCKED) {
        s->excused_at = rn->now;
    }
    s->match = pr->match;
}

/* Return why the member has stalled, or STALL_MARK_NONE if it has not. */
static enum stall_mark diagnose_stall(const struct raftnode *rn,
                                      const struct stall_member *s,
                                      const struct raft_progress_status *pr)
{
    bool needs_snapshot = pr->pending_snapshot != 0 ||
                          pr->next < memory_storage_first_index(&rn->log);

    if (!is_long_ago(rn, s, s->moved_at)) {
        return STALL_MARK_NONE;
    }
    if (needs_snapshot || s->report == STALL_REPORT_BLOCKED) {
        return STALL_MARK_BEHIND;
    }
    return STALL_MARK_NETWORK;
}

/* Return whether the member `id` would be able to store entries if another node
 * were the leader. */
static bool could_follow_another(const struct raftnode *rn,
                                 const struct stall_member *s, uint64_t id)
{
    if (is_answering(rn, s)) {
        return is_long_ago(rn, s, s->excused_at);
    }
    /* A silent member that is still connected may be fine. Its responses could
     * be stuck behind a large proposal. */
    return rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
           raftnode_is_connected(rn, id);
}

/* Update the record of one member. Implements rawnode_progress_cb. */
static void watch_member(void *ctx, const struct raft_progress_status *pr)
{
    struct raftnode *rn = ctx;
    struct stall_member *s = record_of(rn, pr->id);

    if (s == nullptr) {
        return;
    }
    bool was_starved = s->is_starved;

    record_progress(rn, s, pr);
    s->mark = diagnose_stall(rn, s, pr);
    s->is_ready = could_follow_another(rn, s, pr->id);
    s->is_starved =
        is_answering(rn, s) && s->is_ready && s->mark == STALL_MARK_NETWORK;
    if (s->is_starved && !was_starved) {
        log_warn(rn->lg,
                 "member %s gets heartbeats, but no entries: " LIKELY_CAUSE,
                 raftnode_name(rn, pr->id).text);
    }
}

/* Step down if our entries do not reach a majority, provided that the other
 * voters could form a majority without us. */
static void step_down_if_useful(struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n_moving = 0;
    size_t n_ready = 0;
    bool starves = false;

    for (size_t i = 0; i < voters->n; i++) {
        const struct stall_member *s = record_of(rn, voters->ids[i]);

        n_moving += s == nullptr || s->mark == STALL_MARK_NONE;
        n_ready += s != nullptr && s->is_ready;
        starves |= s != nullptr && s->is_starved;
    }
    rn->stall.lacks_quorum = n_moving <= voters->n / 2;
    if (rn->stall.lacks_quorum && starves && n_ready > voters->n / 2) {
        log_warn(rn->lg, "stepping down, because no majority gets entries");
        rawnode_step_down(rn->raw);
    }
}

/* Return whether we stepped down in this tick, leaving entries that we could
 * not commit. The raft core may also have stepped down by itself, because large
 * proposals blocked the members' responses. */
static bool has_just_failed(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);
    bool has_stepped_down = raftnode_is_leader(rn) &&
                            now.soft.role != RAFT_LEADER &&
                            now.hard.term == rn->term;

    return has_stepped_down &&
           now.hard.commit < rawnode_last_entry_id(rn->raw).index;
}

/* Return why the leader's entries do not reach us. With --members, it ignores
 * our responses until it has connected to us, which stale DNS can delay. */
static const char *explain_stall(const struct raftnode *rn)
{
    return raftnode_is_connected(rn, rn->soft.lead)
               ? "heartbeats arrive, but no entries: " LIKELY_CAUSE
               : "heartbeats arrive, but no entries: the leader has not yet "
                 "connected to the peer URL of this node";
}

void stall_tick(struct raftnode *rn)
{
    struct stall *st = &rn->stall;

    st->lacks_quorum = false;
    if (raftnode_is_leader(rn) && core_state(rn).soft.role == RAFT_LEADER) {
        st->mark = STALL_MARK_NONE;
        rawnode_with_progress(rn->raw, rn, watch_member);
        step_down_if_useful(rn);
    }
    if (has_just_failed(rn)) {
        st->away_until = rn->now + AWAY_ELECTIONS * rn->cfg.election_ticks;
    }
    st->marked_ticks = st->mark == STALL_MARK_NONE ? 0 : st->marked_ticks + 1;
    if (st->marked_ticks == rn->cfg.election_ticks &&
        st->mark == STALL_MARK_NETWORK) {
        log_warn(rn->lg, "%s", explain_stall(rn));
    }
}

bool stall_stays_away(const struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n_others = 0;

    if (rn->now >= rn->stall.away_until ||
        core_state(rn).soft.role == RAFT_LEADER) {
        return false;
    }
    for (size_t i = 0; i < voters->n; i++) {
        n_others += voters->ids[i] != rn->id &&
                    raftnode_may_be_connected(rn, voters->ids[i]);
    }
    /* We only stay away if the others can elect a leader without us, and have
     * not already taken too long. */
    return n_others > voters->n / 2 && !raftnode_is_cut_off(rn);
}

bool stall_is_unhealthy(const struct raftnode *rn, const char **why)
{
    if (rn->stall.lacks_quorum) {
        *why = "this leader cannot commit its entries";
        return true;
    }
    *why = rn->stall.mark == STALL_MARK_BEHIND
               ? "this node waits for a snapshot, or for room for entries"
               : explain_stall(rn);
    return rn->stall.marked_ticks >= rn->cfg.election_ticks;
}
