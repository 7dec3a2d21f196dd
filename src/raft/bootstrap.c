/* Starts a new group in a way that lets us detect a founder that has lost its
 * disk. The founders are the group's initial members.
 *
 * A founder with an empty disk cannot tell by itself whether the group is new.
 * If the group is already running, the founder has forgotten what it
 * acknowledged, and its vote could elect a leader that lacks committed entries.
 *
 * We therefore require the votes of all founders for the first election. Votes
 * are stored before they are sent, so once there has been a leader, every
 * founder has a term of at least 2 on disk. A founder that is still in term 1
 * must have lost its disk if it hears from a leader, or from a candidate that
 * has entries from a leader. It ignores such messages and stays out of the
 * group.
 *
 * A sole founder has no other founders to ask, but members that were added
 * later may still be running. So it listens for a few election timeouts before
 * it campaigns.
 *
 * Members that are added later start as learners, and become voters once they
 * have caught up. If such a member has an empty log, it refuses to vote.
 *
 * Counterpart: none. */

#include "src/raft/raft_internal.h"
#include "src/raft/rawnode.h"

/* A sole founder waits this many election timeouts before it campaigns, so that
 * a running group has time to contact it. */
#define LISTEN_TIMEOUTS 3

int rawnode_found(struct rawnode *raw, const struct raft_peer *peers, size_t n)
{
    struct raft *r = &raw->raft;
    bool is_founder = false;
    int rc = 0;

    for (size_t i = 0; i < n; i++) {
        is_founder |= peers[i].id == r->id;
    }
    r->founder.is_added = !is_founder;
    if (!is_founder) {
        return 0;
    }
    if (raft_log_last_index(&r->log) == 0) {
        rc = rawnode_bootstrap(raw, peers, n);
    }
    r->founder.is_founder = rc == 0;
    r->founder.listen_until =
        n == 1 ? r->ticks + LISTEN_TIMEOUTS * (uint64_t)r->election_timeout : 0;
    return rc;
}

/* Return whether we are a founder that is still in term 1. Either we have never
 * voted, or we have lost our disk. */
static bool is_in_first_term(const struct raft *r)
{
    return r->founder.is_founder && r->term == 1;
}

bool raft_is_first_election(const struct raft *r)
{
    return r->founder.is_founder && raft_log_last_entry_id(&r->log).term == 1;
}

bool raft_is_empty_addition(const struct raft *r)
{
    return r->founder.is_added && raft_log_last_index(&r->log) == 0;
}

bool raft_founder_listens(const struct raft *r)
{
    return is_in_first_term(r) && r->ticks < r->founder.listen_until;
}

/* Limit how often we log about the first election. A founder may wait for
 * hours, so we double the interval each time. */
static bool may_log_line(struct raft *r)
{
    if (r->ticks < r->founder.report_at) {
        return false;
    }
    r->founder.report_at = 2 * max_u64(r->ticks, (uint64_t)r->election_timeout);
    return true;
}

static bool has_responded(const struct raft *r, uint64_t id)
{
    for (size_t i = 0; i < r->trk.n_votes; i++) {
        if (r->trk.votes[i].id == id) {
            return true;
        }
    }
    return false;
}

void raft_report_missing_founder(struct raft *r)
{
    const struct id_list *founders = &r->trk.config.voters.incoming;

    if (r->role != RAFT_PRE_CANDIDATE || !raft_is_first_election(r)) {
        return;
    }
    for (size_t i = 0; i < founders->n; i++) {
        if (!has_responded(r, founders->ids[i])) {
            if (may_log_line(r)) {
                log_warn(r->lg,
                         "%" PRI_MEMBER " waits for initial member %" PRI_MEMBER
                         ": a new group begins when all initial members have "
                         "started",
                         r->id, founders->ids[i]);
            }
            return;
        }
    }
}

enum vote_result raft_first_election_result(const struct raft *r,
                                            const struct vote_tally *tally)
{
    if (tally->rejected > 0) {
        return VOTE_LOST;
    }
    return tally->granted == r->trk.config.voters.incoming.n ? VOTE_WON
                                                             : VOTE_PENDING;
}

/* Return whether `m` shows that the group has, or had, a leader. */
static bool is_from_running_group(const struct raft_message *m)
{
    switch (m->type) {
    case RAFT_MSG_VOTE:
    case RAFT_MSG_PRE_VOTE:
        return m->log_term > 1;
    case RAFT_MSG_APP:
    case RAFT_MSG_HEARTBEAT:
    case RAFT_MSG_SNAP:
    case RAFT_MSG_TIMEOUT_NOW:
        return true;
    }
    return false;
}

/* Return whether `m` is part of the first election, or is a request from our
 * own application. We ignore anything else while we are in term 1, so that it
 * cannot raise our term. */
static bool is_for_first_election(const struct raft_message *m)
{
    return m->type == RAFT_MSG_VOTE || m->type == RAFT_MSG_PRE_VOTE ||
           (m->type == RAFT_MSG_PRE_VOTE_RESP && !m->reject) || m->term <= 1;
}

bool raft_founder_ignores(struct raft *r, const struct raft_message *m, int *rc)
{
    *rc = 0;
    if (!is_in_first_term(r)) {
        return false;
    }
    if (!is_from_running_group(m)) {
        return !is_for_first_election(m);
    }
    *rc = ERR_LOG_MISMATCH;
    r->founder.listen_until =
        r->ticks + LISTEN_TIMEOUTS * (uint64_t)r->election_timeout;
    if (may_log_line(r)) {
        log_warn(r->lg,
                 "%" PRI_MEMBER
                 " has no data, but its group is already running: "
                 "its disk was lost. Remove it from the group, and add a new "
                 "member with another id",
                 r->id);
    }
    return true;
}
