/* Protects the cluster from a member that has lost its disk.
 *
 * A node that starts with --join and an empty directory may be new, but it may
 * also be an old member whose disk was wiped. In that case it has forgotten how
 * it voted and which entries it acknowledged. If it voted again, it could elect
 * a leader that is missing committed entries. So until it has finished joining,
 * the node:
 *
 *   - does not vote, campaign or accept a leadership transfer
 *   - only accepts committed entries, so it never completes a majority
 *   - does not confirm reads for the leader, and requests no reads itself
 *   - reports that it is joining, so that it is not promoted (learners.c)
 *
 * To finish joining, we propose a no-op entry and wait until we have applied
 * it. By then, a majority has stored that entry without our help, and after our
 * disk was lost. So every future leader has the entry, along with all earlier
 * entries that we may have acknowledged [Raft 5.4.3]. We keep the entry's id on
 * disk, so that we can propose it again after a restart.
 *
 * Some members may be running etcd's original example program, written in Go,
 * and they can need our vote sooner. So joining also ends in two other cases:
 *
 *   1. We are made a voter by a change that is newer than the start of our
 *      joining. We can only tell this by its term, so we miss a disk that was
 *      lost in the same term as the change.
 *   2. We get entries from a leader that runs the Go program, or whose cluster
 *      is still at level 1 (proto/cluster_identity.h).
 *
 * Counterpart: none in etcd, which refuses members without data. */

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/node/loop/requests.h"
#include "src/node/members/state.h"
#include "src/node/state.h"

/* All three are in election timeouts. If our no-op entry does not come back, we
 * propose it again after RETRY, and then back off up to RETRY_MAX. If we have
 * been running for PATIENCE and have no leader, we log a warning. */
#define RETRY     2
#define RETRY_MAX 16
#define PATIENCE  30

bool join_guard_is_noted(struct raftnode *rn)
{
    uint64_t id;

    return raftnode_read_note(rn, NOTE_JOINING, &id, nullptr) < 0 || id != 0;
}

int join_guard_init(struct raftnode *rn, const struct raftnode_recovered *found,
                    struct errmsg *em)
{
    struct joining *j = &rn->members->joining;
    uint64_t noted;
    int rc = raftnode_read_note(rn, NOTE_JOINING, &noted, em);

    if (rc < 0) {
        return rc;
    }
    if (!found->is_new) {
        j->id = noted;
    } else if (rn->cfg.join && rn->cfg.level >= CLUSTER_LEVEL_IDENTITY) {
        j->id = raftnode_new_request_id(rn);
    }
    rn->membership.is_joining = j->id != 0;
    return j->id == noted ? 0 : raftnode_set_note(rn, NOTE_JOINING, j->id, em);
}

static void end_joining(struct raftnode *rn)
{
    rn->members->joining = (struct joining){};
    rn->membership.is_joining = false;
    raftnode_end_note(rn, NOTE_JOINING);
    if (rn->soft.lead != RAFT_NONE) {
        early_heartbeat_plan(rn, rn->soft.lead); /* it can promote us now */
    }
}

/* Warn the operator that the cluster may be without a leader because we do not
 * vote yet. `what` is the message. Only the first warning is logged. */
static void warn_while_joining(struct raftnode *rn, enum situation s,
                               const char *what)
{
    struct members *own = rn->members;
    struct errmsg em;

    if (!own->joining.is_logged) {
        own->joining.is_logged = true;
        (void)errmsg_text(&em, 0, "%s", what);
        (void)advise(&rn->cfg.advisor, s, 0, &em);
        log_warn(rn->lg, "%s", em.text);
    }
}

/* --- the no-op entry that ends joining --- */

/* Return whether it is time to propose our no-op entry. A proposal can get
 * lost, so we repeat it in every new term. Within a term, we repeat it once the
 * retry delay is over and we have applied all committed entries. */
static bool is_end_entry_due(const struct raftnode *rn)
{
    const struct joining *j = &rn->members->joining;

    if (rn->term != j->proposed_in) {
        return true;
    }
    return rn->now >= j->retry_at && rn->applied >= core_state(rn).hard.commit;
}

/* Propose the no-op entry that ends joining. We use an UpdateNode for the
 * leader, which changes nothing. An UpdateNode for our own id would not be
 * safe, because it could give us back a vote that an operator has taken
 * away. */
static void propose_end_of_joining(struct raftnode *rn)
{
    struct joining *j = &rn->members->joining;
    struct conf_change cc = {
        .id = j->id, .type = CONF_CHANGE_UPDATE_NODE, .node_id = rn->soft.lead};

    /* Double the delay on each retry. If the leader has no majority, it cannot
     * commit our proposals, and they would pile up in its log. */
    j->delay = rn->term == j->proposed_in
                   ? min_u64(2 * j->delay, RETRY_MAX * rn->cfg.election_ticks)
                   : RETRY * rn->cfg.election_ticks;
    j->retry_at = rn->now + j->delay;
    j->proposed_in = rn->term;
    int rc = rawnode_propose_conf_change(rn->raw, &cc);

    if (rc < 0) {
        log_debug(rn->lg, "not proposed yet: %s", err_str(rc));
    }
}

void join_guard_step(struct raftnode *rn)
{
    if (!rn->membership.is_joining) {
        return;
    }
    if (rn->soft.lead != RAFT_NONE) {
        if (is_end_entry_due(rn)) {
            propose_end_of_joining(rn);
        }
    } else if (rn->now >= PATIENCE * rn->cfg.election_ticks) {
        /* We should have found a leader by now. */
        warn_while_joining(
            rn, SITUATION_JOINING_WITHOUT_LEADER,
            "no leader found, and this node does not vote yet, because it was "
            "first started without data, to join a cluster");
    }
}

void join_guard_on_loss(struct raftnode *rn)
{
    struct joining *j = &rn->members->joining;

    if (j->retry_at > rn->now + 1) {
        j->retry_at = rn->now + 1;
        j->delay /= 2; /* cancels the doubling in the next proposal */
    }
}

static bool makes_voter(const struct conf_change *cc, uint64_t id)
{
    return cc->type == CONF_CHANGE_ADD_NODE && cc->node_id == id;
}

void join_guard_applied(struct raftnode *rn, const struct raft_entry *e)
{
    const struct joining *j = &rn->members->joining;
    struct conf_change cc;

    if (j->id != 0 && conf_change_decode(raft_entry_data(e), &cc) == 0 &&
        (cc.id == j->id || (makes_voter(&cc, rn->id) && j->began_in != 0 &&
                            e->term >= j->began_in))) {
        end_joining(rn);
    }
}

/* --- filtering incoming messages while we are joining --- */

/* Return whether the node `from` reports a level below 2. If so, some members
 * of its cluster may be running etcd's Go example program. */
static bool is_at_level_1(const struct raftnode *rn, uint64_t from)
{
    struct hello h;

    return rn->peers.hello(rn->peers.ctx, from, &h) &&
           h.cluster.level < CLUSTER_LEVEL_IDENTITY;
}

/* Return whether to let the vote request `m` through even though we are still
 * joining. We only do this in clusters that may include etcd's Go example
 * program, because those can depend on our vote. Even then, we ignore a
 * candidate whose log ends in term 1, because it may have lost its own disk. */
static bool may_need_vote(const struct raftnode *rn,
                          const struct raft_message *m)
{
    return m->log_term > 1 && is_at_level_1(rn, m->from);
}

/* Remember the term in which a leader first sent us a snapshot or the start of
 * the log. join_guard_applied uses it to tell a new promotion to voter from an
 * old one that we are only replaying. */
static void record_first_leader(struct raftnode *rn,
                                const struct raft_message *m)
{
    struct members *own = rn->members;

    if (own->joining.began_in == 0 &&
        (m->type == RAFT_MSG_SNAP || (m->index == 0 && m->entries.len > 0))) {
        own->joining.began_in = m->term;
    }
}

/* Return whether `m` appends entries after one that is not committed yet. We
 * only store committed entries while joining, so we cannot append them. The
 * caller drops the message instead of rejecting it, because a rejection would
 * make the leader send more. */
static bool follows_uncommitted(const struct raft_message *m)
{
    return m->type == RAFT_MSG_APP && m->index > m->commit;
}

static void drop_uncommitted(struct raft_message *m)
{
    while (m->entries.len > 0 &&
           m->entries.items[m->entries.len - 1]->index > m->commit) {
        m->entries.len--;
    }
}

bool join_guard_screen(struct raftnode *rn, struct raft_message *m)
{
    switch (m->type) {
    case RAFT_MSG_PRE_VOTE:
    case RAFT_MSG_VOTE:
        if (may_need_vote(rn, m)) {
            return true;
        }
        warn_while_joining(
            rn, SITUATION_JOINING_WITHOUT_VOTE,
            "this node does not vote until a leader has sent it the log, "
            "because it was first started without data, to join a cluster");
        return false;
    case RAFT_MSG_TIMEOUT_NOW:
        return false;
    case RAFT_MSG_HEARTBEAT:
        m->has_context = false;
        return true;
    case RAFT_MSG_APP:
    case RAFT_MSG_SNAP:
        if (is_at_level_1(rn, m->from)) {
            end_joining(rn);
            return true;
        }
        if (follows_uncommitted(m)) {
            return false;
        }
        drop_uncommitted(m);
        record_first_leader(rn, m);
        if (m->type == RAFT_MSG_SNAP) {
            rn->members->joining.proposed_in = 0;
        }
        return true;
    default:
        return true;
    }
}
