/* Protects the cluster from members that have lost their disk.
 *
 * A node that is started with --join and an empty directory may be such a
 * member, which has forgotten its votes and acknowledgements. If it voted
 * again, it could elect a leader that lacks committed entries. Until it has
 * finished joining, a node therefore
 *
 *   does not vote, campaign or take over leadership
 *   accepts only committed entries, so that it never completes a majority
 *   confirms no reads for the leader, and requests no reads
 *   reports that it is joining, so that no leader promotes it (learners.c)
 *
 * Joining ends when the node has applied a no-op entry that it has proposed
 * itself. A majority without this node has stored that entry after the disk was
 * lost. Every later leader therefore has the entry, and everything before it
 * that this node had acknowledged [Raft 5.4.3].
 *
 * The id of the entry is stored on disk until joining ends, so that the node
 * can propose the entry again after a restart.
 *
 * Some members may run etcd's example program, which is written in Go. They may
 * need the vote of a new member earlier. Joining therefore also ends in these
 * cases:
 *
 *   1. The node becomes a voter by a change that was made after joining began.
 *      A disk that was lost in the term of this change is not noticed.
 *   2. The leader that sends entries runs the example program, or its cluster
 *      uses level 1 (proto/cluster_identity.h).
 *
 * Counterpart: none in etcd, which refuses members without data. */

#include "proto/hello.h"
#include "src/base/alloc.h"
#include "src/node/loop/requests.h"
#include "src/node/members/state.h"
#include "src/node/state.h"

/* RETRY is the first delay before the entry that ends joining is proposed
 * again, and RETRY_MAX the longest. PATIENCE is the time after the start until
 * a missing leader causes a warning. All are in election timeouts. */
#define RETRY     2
#define RETRY_MAX 16
#define PATIENCE  30

bool joining_is_noted(struct raftnode *rn)
{
    uint64_t id;

    return raftnode_read_note(rn, NOTE_JOINING, &id, NULL) < 0 || id != 0;
}

int joining_init(struct raftnode *rn, const struct raftnode_recovered *found,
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
    rn->members->joining = (struct joining){0};
    rn->membership.is_joining = false;
    raftnode_end_note(rn, NOTE_JOINING);
}

/* Log `what`, the reason why the cluster may have no leader. Later calls do
 * nothing. */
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

/* --- log entry that ends the joining of a member --- */

/* Return whether to propose the entry now. It is proposed again in each new
 * term, and after a delay, because it may have been lost. */
static bool is_end_entry_due(const struct raftnode *rn)
{
    const struct joining *j = &rn->members->joining;

    if (rn->term != j->proposed_in) {
        return true;
    }
    return rn->now >= j->retry_at && rn->applied >= core_state(rn).hard.commit;
}

/* Propose the entry that ends joining, an UpdateNode of the leader without
 * effect. An UpdateNode of this node could restore a vote that an operator has
 * removed. */
static void propose_end_of_joining(struct raftnode *rn)
{
    struct joining *j = &rn->members->joining;
    struct conf_change cc = {
        .id = j->id, .type = CONF_CHANGE_UPDATE_NODE, .node_id = rn->soft.lead};

    /* Wait twice as long before each further proposal. A leader without a
     * majority cannot commit them, and its log would grow quickly. */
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

void joining_step(struct raftnode *rn)
{
    if (!rn->membership.is_joining) {
        return;
    }
    if (rn->soft.lead != RAFT_NONE) {
        if (is_end_entry_due(rn)) {
            propose_end_of_joining(rn);
        }
    } else if (rn->now >= PATIENCE * rn->cfg.election_ticks) {
        /* This node has run long enough to find a leader, but has none. */
        warn_while_joining(
            rn, SITUATION_JOINING_WITHOUT_LEADER,
            "no leader found, and this node does not vote yet, because it was "
            "first started without data, to join a cluster");
    }
}

void joining_on_loss(struct raftnode *rn)
{
    struct joining *j = &rn->members->joining;

    if (j->retry_at > rn->now + 1) {
        j->retry_at = rn->now + 1;
        j->delay /= 2; /* the next proposal doubles it again */
    }
}

static bool makes_voter(const struct conf_change *cc, uint64_t id)
{
    return cc->type == CONF_CHANGE_ADD_NODE && cc->node_id == id;
}

void joining_applied(struct raftnode *rn, const struct raft_entry *e)
{
    const struct joining *j = &rn->members->joining;
    struct conf_change cc;

    if (j->id != 0 && conf_change_decode(raft_entry_data(e), &cc) == 0 &&
        (cc.id == j->id || (makes_voter(&cc, rn->id) && j->began_in != 0 &&
                            e->term >= j->began_in))) {
        end_joining(rn);
    }
}

/* --- messages to a member that is joining --- */

/* Return whether the sender is below level 2. Its cluster can then have members
 * that run etcd's example program. */
static bool is_at_level_1(const struct raftnode *rn, uint64_t from)
{
    struct hello h;

    return rn->peers.hello(rn->peers.ctx, from, &h) &&
           h.cluster.level < CLUSTER_LEVEL_IDENTITY;
}

/* Return whether this joining node votes for the candidate that sent `m`. Only
 * clusters with etcd's example program need this vote. A candidate whose log
 * ends in term 1 may have lost its disk, and gets no vote. */
static bool may_need_vote(const struct raftnode *rn,
                          const struct raft_message *m)
{
    return m->log_term > 1 && is_at_level_1(rn, m->from);
}

/* Record the term in which this node receives the first log entry, or a
 * snapshot. */
static void record_first_leader(struct raftnode *rn,
                                const struct raft_message *m)
{
    struct members *own = rn->members;

    if (own->joining.began_in == 0 &&
        (m->type == RAFT_MSG_SNAP || (m->index == 0 && m->entries.len > 0))) {
        own->joining.began_in = m->term;
    }
}

/* Return whether the entries in `m` follow an uncommitted entry. A joining node
 * cannot append them, because it stores only committed entries. It does not
 * reject them either, because the leader would then send more. */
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

bool joining_screen(struct raftnode *rn, struct raft_message *m)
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
