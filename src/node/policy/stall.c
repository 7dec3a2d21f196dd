/* Messages only record progress. Stalls are detected in stall_tick. */

#include "src/node/policy/stall.h"

#include "proto/message_extras.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/state.h"

#define STALL_ELECTIONS 2    /* election timeouts without progress in a stall */
#define STALL_MIN_MS    1000 /* lets TCP repeat a lost packet twice */
#define AWAY_ELECTIONS  60   /* election timeouts for stall.away_until */

#define LIKELY_CAUSE "large packets are probably lost, so check the MTU"

/* Return the record of member `id`, or NULL if there is none for this term. */
static struct stall_member *record_of(const struct raftnode *rn, uint64_t id)
{
    struct stall_member *s = roster_stall(&rn->roster, id);

    return s != NULL && s->term == rn->term ? s : NULL;
}

/* Return what this follower reports to its leader. */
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

        heartbeat_set_stall_mark(m, s == NULL ? STALL_MARK_NONE : s->mark);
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
    } else if (m->term == rn->term && s != NULL) {
        s->answered_at = rn->now;
        s->report = heartbeat_resp_stall_report(m);
        s->moved_at = s->report == STALL_REPORT_WORKING ? rn->now : s->moved_at;
    }
}

void raftnode_report_receiving(struct raftnode *rn, uint64_t id)
{
    struct stall_member *s = record_of(rn, id);

    rawnode_report_active(rn->raw, id);
    rn->stall.is_receiving |= id == rn->soft.lead;
    if (s != NULL && rn->now - s->answered_at >= rn->cfg.election_ticks) {
        s->moved_at = rn->now; /* its responses wait behind these bytes */
    }
}

/* Return whether a stall has passed since `tick`. It is longer for a member
 * that sends no reports, and if stepping down has just not helped. */
static bool is_long_ago(const struct raftnode *rn, const struct stall_member *s,
                        uint64_t tick)
{
    return rn->now - tick > max_u64(STALL_ELECTIONS * rn->cfg.election_ticks,
                                    STALL_MIN_MS / rn->cfg.tick_ms) *
                                (s->report == STALL_REPORT_NONE ? 4 : 1) *
                                (rn->now < rn->stall.away_until ? 4 : 1);
}

/* Update the record of one member. Implements rawnode_progress_cb. */
static void watch_member(void *ctx, const struct raft_progress_status *pr)
{
    struct raftnode *rn = ctx;
    struct stall_member *s = roster_stall(&rn->roster, pr->id);

    if (s == NULL || pr->id == rn->id) {
        return;
    }
    if (s->term != rn->term) {
        *s = (struct stall_member){
            .term = rn->term, .moved_at = rn->now, .excused_at = rn->now};
    }
    bool answers = rn->now - s->answered_at <= rn->cfg.election_ticks;
    bool is_behind = s->report == STALL_REPORT_BLOCKED ||
                     pr->pending_snapshot != 0 ||
                     pr->next < memory_storage_first_index(&rn->log);
    bool was_starved = s->is_starved;

    if (pr->match > s->match ||
        (answers && pr->match == rawnode_last_entry_id(rn->raw).index)) {
        s->moved_at = rn->now;
    }
    if (!answers || s->report == STALL_REPORT_BLOCKED) {
        s->excused_at = rn->now;
    }
    s->match = pr->match;
    s->mark = !is_long_ago(rn, s, s->moved_at) ? STALL_MARK_NONE
              : is_behind                      ? STALL_MARK_BEHIND
                                               : STALL_MARK_NETWORK;
    /* Responses of a connected member may be stuck behind a large proposal. */
    s->is_ready = answers ? is_long_ago(rn, s, s->excused_at)
                          : rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
                                raftnode_is_connected(rn, pr->id);
    s->is_starved = answers && s->is_ready && s->mark == STALL_MARK_NETWORK;
    if (s->is_starved && !was_starved) {
        log_warn(rn->lg,
                 "member %" PRI_MEMBER
                 " gets heartbeats, but no entries: " LIKELY_CAUSE,
                 pr->id);
    }
}

static void step_down_if_useful(struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n_moving = 0;
    size_t n_ready = 0;
    bool starves = false;

    for (size_t i = 0; i < voters->n; i++) {
        const struct stall_member *s = record_of(rn, voters->ids[i]);

        n_moving += s == NULL || s->mark == STALL_MARK_NONE;
        n_ready += s != NULL && s->is_ready;
        starves |= s != NULL && s->is_starved;
    }
    rn->stall.lacks_quorum = n_moving <= voters->n / 2;
    if (rn->stall.lacks_quorum && starves && n_ready > voters->n / 2) {
        log_warn(rn->lg, "stepping down, because no majority gets entries");
        rawnode_step_down(rn->raw);
    }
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
    /* The core also steps down if large proposals block the responses. */
    struct core_state now = core_state(rn);
    if (raftnode_is_leader(rn) && now.soft.role != RAFT_LEADER &&
        now.hard.term == rn->term &&
        now.hard.commit < rawnode_last_entry_id(rn->raw).index) {
        st->away_until = rn->now + AWAY_ELECTIONS * rn->cfg.election_ticks;
    }
    st->marked_ticks = st->mark == STALL_MARK_NONE ? 0 : st->marked_ticks + 1;
    if (st->marked_ticks == rn->cfg.election_ticks &&
        st->mark == STALL_MARK_NETWORK) {
        log_warn(rn->lg, "heartbeats arrive, but no entries: " LIKELY_CAUSE);
    }
}

bool stall_stays_away(const struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n = 0;

    for (size_t i = 0; i < voters->n && rn->now < rn->stall.away_until; i++) {
        n += voters->ids[i] != rn->id &&
             (rn->cfg.level < CLUSTER_LEVEL_IDENTITY ||
              raftnode_is_connected(rn, voters->ids[i]));
    }
    return n > voters->n / 2 && !raftnode_is_cut_off(rn) &&
           core_state(rn).soft.role != RAFT_LEADER;
}

bool stall_is_unhealthy(const struct raftnode *rn, const char **why)
{
    *why = rn->stall.lacks_quorum ? "this leader cannot commit its entries"
           : rn->stall.mark == STALL_MARK_BEHIND
               ? "this node waits for a snapshot, or for room for entries"
               : "heartbeats arrive, but no entries: " LIKELY_CAUSE;
    return rn->stall.lacks_quorum ||
           rn->stall.marked_ticks >= rn->cfg.election_ticks;
}
