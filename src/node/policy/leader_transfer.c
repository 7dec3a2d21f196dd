/* Every transfer of leadership goes through this file. These are its main
 * parts:
 *
 *   rules             lists the reasons for a leader to hand over
 *   choose_successor  picks the new leader
 *   handover_begin    starts the transfer
 *   handover_tick     resends lost messages, replaces a successor that has
 *                     failed, and gives up at the deadline */

#include "src/node/policy/leader_transfer.h"

#include "proto/peer_hello.h"
#include "proto/message_extras.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/state.h"

/* --- the reasons --- */

/* We only hand over if we were already the leader when we began to stop.
 * Otherwise, two stopping nodes would pass leadership back and forth. */
static bool is_node_stopping(const struct raftnode *rn)
{
    return rn->is_draining && rn->drain_term == rn->term;
}

static bool has_corrupt_data(const struct raftnode *rn)
{
    return raftnode_distrusts(rn, rn->id);
}

static bool has_lost_vote(const struct raftnode *rn)
{
    return raftnode_is_learner(rn, rn->id);
}

/* Other members' disks may hang too. So we only accept a successor that has
 * stored the entries which our own disk is stuck on. */
static bool has_working_disk(const struct raftnode *rn, uint64_t id)
{
    return rawnode_progress_of(rn->raw, id).match >=
           hung_disk_awaited_index(rn);
}

static bool is_listed_member(const struct raftnode *rn, uint64_t id)
{
    struct hello h;

    return rn->peers.hello(rn->peers.ctx, id, &h) && h.is_listed;
}

struct rule {
    const char *because; /* the reason, as we log it */
    uint64_t timeouts;   /* election timeouts until the deadline */
    /* Returns whether this reason applies now. As long as it does, we start a
     * new transfer whenever one fails. If several rows apply, the first wins.
     * NULL if the reason is a one-time event. */
    bool (*applies)(const struct raftnode *rn);
    /* Returns whether `id` is acceptable as the successor. May be NULL. */
    bool (*accepts)(const struct raftnode *rn, uint64_t id);
};

/* clang-format off */
static const struct rule rules[N_HANDOVER_REASONS] = {
    [HANDOVER_SHUTDOWN] = {
        .because = "this member is stopping",
        .timeouts = 1,
        .applies = is_node_stopping,
    },
    [HANDOVER_DISK] = {
        .because = "this member cannot write its log",
        .timeouts = 1,
        .applies = hung_disk_blocks_writes,
        .accepts = has_working_disk,
    },
    [HANDOVER_CORRUPT] = {
        .because = "the data of this member is corrupt",
        .timeouts = 1,
        .applies = has_corrupt_data,
    },
    [HANDOVER_NO_VOTE] = {
        .because = "this member has no vote any more",
        .timeouts = 1,
        .applies = has_lost_vote,
    },
    [HANDOVER_OPERATOR] = { /* see raftnode_hand_over_to */
        .because = "an operator has requested it",
        .timeouts = 2,
    },
    [HANDOVER_REMOVAL] = { /* see request_handover */
        .because = "this member is about to lose its vote",
        .timeouts = 1,
    },
    [HANDOVER_CLAIMED] = { /* see handover_take_claim */
        .because = "that member was asked to remove or demote this one",
        .timeouts = 1,
    },
    [HANDOVER_UNLISTED] = { /* see src/autopilot/replace_members.c */
        .because = "no voter lists this member any more",
        .timeouts = 1,
        .accepts = is_listed_member,
    },
    [HANDOVER_FASTER] = { /* see leader_placement.c */
        .because = "that member is much faster",
        .timeouts = 1,
    },
};
/* clang-format on */

/* --- the successor --- */

bool raftnode_may_lead(const struct raftnode *rn, uint64_t id)
{
    return id_list_contains(&rn->conf_state.voters, id) &&
           !raftnode_distrusts(rn, id);
}

/* Return whether the member `id` can be the successor in the transfer `t`. */
static bool can_succeed(const struct raftnode *rn, const struct handover *t,
                        uint64_t id)
{
    const struct rule *rule = &rules[t->reason];

    if (id == rn->id || (t->named != RAFT_NONE && id != t->named)) {
        return false;
    }
    if (!raftnode_may_lead(rn, id) || follower_is_joining(rn, id)) {
        return false;
    }
    /* We also require a recent response, because a hung process stays connected
     * for a while. */
    if (!raftnode_may_be_connected(rn, id) ||
        follower_silence(rn, id) > rn->cfg.election_ticks) {
        return false;
    }
    return rule->accepts == nullptr || rule->accepts(rn, id);
}

/* Return whether the member has missed at most one heartbeat. */
static bool is_responsive(const struct raftnode *rn, uint64_t id)
{
    return follower_responded_within(rn, id,
                                     2 * (uint64_t)rn->cfg.heartbeat_ticks);
}

/* Prefer a member that answers heartbeats. After that, prefer the member with
 * the longer log. */
static bool is_better_successor(const struct raftnode *rn, uint64_t id,
                                uint64_t than)
{
    if (is_responsive(rn, id) != is_responsive(rn, than)) {
        return is_responsive(rn, id);
    }
    return rawnode_progress_of(rn->raw, id).match >
           rawnode_progress_of(rn->raw, than).match;
}

/* Return the best successor for `t`, or 0 if there is none. */
static uint64_t choose_successor(const struct raftnode *rn,
                                 const struct handover *t)
{
    const struct id_list *voters = &rn->conf_state.voters;
    uint64_t best = RAFT_NONE;

    if (can_succeed(rn, t, t->successor)) {
        best = t->successor;
        /* Our successor goes quiet while it syncs its vote to disk. We stay
         * with it for as long as a healthy disk may take, because a second
         * candidate could split the vote. */
        if (follower_silence(rn, best) <= rn->cfg.election_ticks / 2) {
            return best;
        }
    }
    for (size_t i = 0; i < voters->n; i++) {
        uint64_t id = voters->ids[i];

        if (can_succeed(rn, t, id) &&
            (best == RAFT_NONE || is_better_successor(rn, id, best))) {
            best = id;
        }
    }
    return best;
}

/* --- the transfer --- */

/* Return whether we are the leader in `term`. We ask the raft core too, because
 * it may have lost leadership since the last step of the loop. It would then
 * forward our transfer to the new leader. */
static bool leads_in(const struct raftnode *rn, uint64_t term)
{
    struct core_state now = core_state(rn);

    if (rn->condition != RAFTNODE_RUNNING || !raftnode_is_leader(rn)) {
        return false;
    }
    return now.soft.role == RAFT_LEADER && now.hard.term == term;
}

static bool has_transfer(const struct raftnode *rn)
{
    return leads_in(rn, rn->handover.term);
}

bool raftnode_is_handing_over(const struct raftnode *rn)
{
    return has_transfer(rn) && rn->handover.successor != RAFT_NONE;
}

/* Return whether the successor's campaign has ended our term, and is not yet
 * decided. It may need our vote, if another voter has only just restarted. */
static bool is_successor_campaigning(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);

    return rn->handover.term != 0 && now.hard.term == rn->handover.term + 1 &&
           now.soft.lead == RAFT_NONE && rn->now < rn->handover.deadline;
}

bool handover_delays_stop(const struct raftnode *rn)
{
    struct handover t = {.reason = HANDOVER_SHUTDOWN};

    if (is_successor_campaigning(rn)) {
        return true;
    }
    return is_node_stopping(rn) && leads_in(rn, rn->term) &&
           choose_successor(rn, &t) != RAFT_NONE;
}

/* Tell raft to transfer leadership to `id`. If `id` is 0, abort the transfer,
 * so that raft accepts proposals again. */
static void set_successor(struct raftnode *rn, uint64_t id)
{
    struct handover *t = &rn->handover;

    ASSERT(has_transfer(rn));
    ASSERT(id != rn->id);
    if (id != RAFT_NONE && id != t->successor) {
        log_info(rn->lg, "handing leadership to %s, because %s",
                 raftnode_name(rn, id).text, rules[t->reason].because);
    }
    t->successor = id;
    if (id == RAFT_NONE) {
        rawnode_abort_transfer(rn->raw);
    } else {
        /* Raft ignores this if it is already transferring to `id` [raft-rules
         * LT-2]. */
        rawnode_transfer_leader(rn->raw, id);
    }
}

static void cancel_transfer(struct raftnode *rn)
{
    set_successor(rn, RAFT_NONE);
    rn->handover.term = 0;
}

bool handover_begin(struct raftnode *rn, enum handover_reason reason,
                    uint64_t named)
{
    struct handover t = {
        .term = rn->term,
        .reason = reason,
        .named = named,
        .deadline = rn->now + rules[reason].timeouts * rn->cfg.election_ticks,
    };

    ASSERT(rules[reason].because != nullptr);
    ASSERT(named != rn->id);
    if (!leads_in(rn, rn->term)) {
        return false;
    }
    uint64_t successor = choose_successor(rn, &t);
    if (successor == RAFT_NONE && !raftnode_may_lead(rn, named)) {
        return false;
    }
    if (has_transfer(rn)) {
        cancel_transfer(rn);
    }
    rn->handover = t;
    set_successor(rn, successor);
    return true;
}

/* Find the first row of `rules` that applies now, and start a transfer for it.
 * Returns whether a transfer was started. */
static bool begin_for_state(struct raftnode *rn)
{
    for (enum handover_reason reason = 0; reason < N_HANDOVER_REASONS;
         reason++) {
        if (rules[reason].applies != nullptr && rules[reason].applies(rn)) {
            return handover_begin(rn, reason, RAFT_NONE);
        }
    }
    return false;
}

void handover_tick(struct raftnode *rn)
{
    const struct handover *t = &rn->handover;

    /* Give up at the deadline. We do not retry before the next tick, so that
     * waiting writes can get through. */
    if (has_transfer(rn) && rn->now >= t->deadline) {
        log_info(rn->lg, "no other member has taken over in time, although %s",
                 rules[t->reason].because);
        cancel_transfer(rn);
        return;
    }
    bool may_begin = raftnode_is_leader(rn) && !raftnode_is_handing_over(rn) &&
                     !hung_disk_ends_leadership(rn);
    if (may_begin && begin_for_state(rn)) {
        return;
    }
    if (has_transfer(rn)) {
        set_successor(rn, choose_successor(rn, t));
    }
    /* Resend the messages of a transfer. The leader repeats its MsgTimeoutNow,
     * which the successor ignores while it is applying a membership change. The
     * successor repeats its vote requests, because it may not have been
     * connected to the voters yet. */
    rawnode_repeat_transfer(rn->raw);
}

/* --- requests for a transfer --- */

bool raftnode_hand_over(struct raftnode *rn, enum handover_reason reason)
{
    return handover_begin(rn, reason, RAFT_NONE);
}

bool raftnode_hand_over_to(struct raftnode *rn, uint64_t id)
{
    if (id != rn->id) {
        return id != RAFT_NONE && handover_begin(rn, HANDOVER_OPERATOR, id);
    }
    if (!raftnode_is_leader(rn) || !raftnode_may_lead(rn, id)) {
        return false;
    }
    if (has_transfer(rn)) {
        cancel_transfer(rn);
    }
    rn->placement.chosen_term = rn->term;
    return true;
}

bool handover_take_claim(struct raftnode *rn, const struct raft_message *m)
{
    ASSERT(m->type == RAFT_MSG_TRANSFER_LEADER);
    if (!leads_in(rn, m->term)) {
        return false;
    }
    if (m->from != rn->id && m->from != RAFT_NONE) {
        (void)handover_begin(rn, HANDOVER_CLAIMED, m->from);
    }
    return true;
}

void handover_on_send(const struct raftnode *rn, struct raft_message *m)
{
    const struct handover *t = &rn->handover;
    bool is_for_transfer = m->term == t->term && m->to == t->successor;

    timeout_now_set_is_by_operator(m, is_for_transfer &&
                                          t->reason == HANDOVER_OPERATOR);
}

void handover_on_message(struct raftnode *rn, const struct raft_message *m)
{
    if (timeout_now_is_by_operator(m)) {
        rn->placement.chosen_term = m->term + 1;
    }
}

/* --- handover before the leader is removed --- */

/* The leader is about to be removed or demoted, so ask for a transfer of
 * leadership. Returns how many ticks the membership change should wait for it.
 *
 * If we are a follower, we ask to become the leader ourselves. We then wait
 * longer, because our request has to reach the leader first. */
static uint64_t request_handover(struct raftnode *rn)
{
    if (raftnode_is_leader(rn)) {
        return raftnode_hand_over(rn, HANDOVER_REMOVAL) ? rn->cfg.election_ticks
                                                        : 0;
    }
    if (!raftnode_may_lead(rn, rn->id)) {
        return 0;
    }
    rawnode_transfer_leader(rn->raw, rn->id);
    return 2 * rn->cfg.election_ticks;
}

/* Return whether we recently asked `leader` to hand over. We do not ask again,
 * because leadership could bounce between two members that are both being
 * removed. */
static bool was_requested(const struct raftnode *rn, uint64_t leader)
{
    return rn->removal_wait.leader == leader &&
           rn->now < rn->removal_wait.until + rn->cfg.request_timeout_ticks;
}

/* We move leadership away before we remove the leader. Otherwise, the cluster
 * would have no leader for a while [Thesis 4.2.2]. If that takes too long, we
 * propose the change anyway. */
bool handover_is_awaited(struct raftnode *rn, const struct request *change)
{
    if (change == nullptr || !request_takes_vote(change) ||
        change->member_id != rn->soft.lead) {
        return false;
    }
    if (!was_requested(rn, change->member_id)) {
        rn->removal_wait.leader = change->member_id;
        rn->removal_wait.until = rn->now + request_handover(rn);
    }
    return rn->now < rn->removal_wait.until;
}
