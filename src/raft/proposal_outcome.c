/* Tells the application whether a proposal was committed, or was lost in a
 * change of leader.
 *
 * Counterpart: none; etcd's clients have to wait for a timeout. */

#include "src/raft/raft_internal.h"
#include "src/raft/rawnode.h"

void rawnode_last_proposal(const struct rawnode *raw, struct raft_proposal *p)
{
    const struct raft *r = &raw->raft;

    p->term = r->term;
    p->index = r->role == RAFT_LEADER ? raft_log_last_index(&r->log) : 0;
}

int rawnode_outcome(const struct rawnode *raw, const struct raft_proposal *p)
{
    const struct raft *r = &raw->raft;
    uint64_t committed = r->log.committed;
    uint64_t term;

    /* We forwarded the proposal, so we do not know its index. Even after the
     * term changes, the old leader may still pass it on to the new one. */
    if (p->index == 0) {
        return r->term == p->term ? 0 : ERR_OUTCOME_UNKNOWN;
    }
    if (raft_log_term(&r->log, min_u64(p->index, committed), &term) < 0) {
        return ERR_OUTCOME_UNKNOWN; /* a snapshot has replaced this entry */
    }
    if (p->index <= committed) {
        return term == p->term ? 1 : ERR_PROPOSAL_LOST;
    }
    /* The proposal's index is not committed yet. But terms never decrease
     * within a log, so once an entry of a later term is committed, the proposal
     * can no longer follow it. */
    return term <= p->term ? 0 : ERR_PROPOSAL_LOST;
}
