/* Transfers leadership to another member if the leader stops, is removed or has
 * a disk that hangs, or if an operator requests it. */

#include "src/node/policy/handover.h"

#include "src/node/state.h"

bool raftnode_may_lead(const struct raftnode *rn, uint64_t id)
{
    return id_list_contains(&rn->conf_state.voters, id) &&
           !raftnode_distrusts(rn, id);
}

bool handover_begin(struct raftnode *rn, uint64_t least)
{
    uint64_t successor = RAFT_NONE;
    struct raft_status st;

    rawnode_status(rn->raw, &st);
    for (size_t i = 0; i < st.n_progress; i++) {
        const struct raft_progress_status *p = &st.progress[i];

        if (p->id != rn->id && !p->is_learner && p->recent_active &&
            p->match >= least && !raftnode_distrusts(rn, p->id)) {
            successor = p->id;
            least = p->match + 1;
        }
    }
    raft_status_release(&st);
    if (successor != RAFT_NONE) {
        log_info(rn->lg, "handing leadership to %" PRI_MEMBER, successor);
        rawnode_transfer_leader(rn->raw, rn->id); /* cancels the last attempt */
        rawnode_transfer_leader(rn->raw, successor);
    }
    return successor != RAFT_NONE;
}

bool raftnode_hand_over(struct raftnode *rn)
{
    return raftnode_is_leader(rn) && rn->condition == RAFTNODE_RUNNING &&
           handover_begin(rn, 0);
}

bool raftnode_hand_over_to(struct raftnode *rn, uint64_t id)
{
    if (!raftnode_is_leader(rn) || !raftnode_may_lead(rn, id)) {
        return false;
    }
    if (id == rn->id) {
        rn->placement.chosen_term = rn->term;
        return true;
    }
    log_info(rn->lg, "handing leadership to %" PRI_MEMBER ", as requested", id);
    rawnode_transfer_leader(rn->raw, id);
    rn->handover.to = id;
    rn->handover.ask_until = rn->now + 2 * rn->cfg.election_ticks;
    return true;
}

void handover_tick(struct raftnode *rn)
{
    /* A successor silently refuses to campaign while it applies a membership
     * change. And it skips the pre-vote, so it may not be connected to the
     * voters yet. */
    rawnode_repeat_transfer(rn->raw);
    if (rn->handover.to == RAFT_NONE ||
        rn->now % max_u64(rn->cfg.election_ticks / 2, 1) != 0) {
        return;
    }
    if (!raftnode_is_leader(rn) || rn->now >= rn->handover.ask_until) {
        rn->handover.to = RAFT_NONE;
        return;
    }
    rawnode_transfer_leader(rn->raw, rn->id); /* cancels the last attempt */
    rawnode_transfer_leader(rn->raw, rn->handover.to);
}

/* --- handover before the leader is removed --- */

/* Begin to transfer leadership before the leader is removed or becomes a
 * learner. Returns how many ticks the membership change has to wait.
 *
 * A follower requests leadership for itself, and waits longer, because messages
 * to the leader take time. */
static uint64_t request_handover(struct raftnode *rn)
{
    if (raftnode_is_leader(rn)) {
        return raftnode_hand_over(rn) ? rn->cfg.election_ticks : 0;
    }
    if (!raftnode_may_lead(rn, rn->id)) {
        return 0;
    }
    rawnode_transfer_leader(rn->raw, rn->id);
    return 2 * rn->cfg.election_ticks;
}

/* Return whether `leader` recently got a request to transfer leadership.
 * Repeated requests could move leadership back and forth between two members
 * that are both to be removed. */
static bool was_requested(const struct raftnode *rn, uint64_t leader)
{
    return rn->handover.leader == leader &&
           rn->now < rn->handover.wait_until + rn->cfg.request_timeout_ticks;
}

/* Another member must lead before the leader is removed. Otherwise, the cluster
 * would be without a leader for a while [Thesis 4.2.2]. After a time limit, the
 * change is proposed nevertheless. */
bool handover_is_awaited(struct raftnode *rn, const struct request *change)
{
    if (change == NULL || !request_takes_vote(change) ||
        change->member_id != rn->soft.lead) {
        return false;
    }
    if (!was_requested(rn, change->member_id)) {
        rn->handover.leader = change->member_id;
        rn->handover.wait_until = rn->now + request_handover(rn);
    }
    return rn->now < rn->handover.wait_until;
}
