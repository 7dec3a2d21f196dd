/* Manages learners, which are members that do not vote.
 *
 * We add a new member as a learner. The leader makes it a voter once it is
 * connected and has caught up [Thesis 4.2.1]. If it were a voter from the
 * beginning, a mistyped URL could leave the cluster without a majority.
 *
 * If removing a voter would leave too few running voters for a majority, and a
 * learner is about to be promoted, the removal waits for that promotion.
 *
 * An operator can turn a learner or a voter into a permanent learner, which we
 * call a copy. No majority ever depends on a copy. The leader only promotes it
 * after an operator has allowed that.
 *
 * A learner has caught up when it has all entries that were committed one to
 * two election timeouts ago. It must also be able to vote. A new node reports
 * that it is joining until it can (join_guard.c), and we do not promote it
 * before that.
 *
 * Counterpart: etcd's learners, which all remain learners until an operator
 * promotes them. */

#include "proto/peer_hello.h"
#include "proto/message_extras.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"

/* Return whether a connected voter runs etcd's example program, which sends no
 * hello. New members must then vote immediately, because the example program
 * connects only to voters. */
static bool has_go_voter(const struct raftnode *rn)
{
    for (size_t i = 0; i < rn->conf_state.voters.n; i++) {
        uint64_t id = rn->conf_state.voters.ids[i];
        struct hello h;

        if (id != rn->id && rn->peers.hello(rn->peers.ctx, id, &h) &&
            h.takes == 0) {
            return true;
        }
    }
    return false;
}

static bool is_in_use(const struct raftnode *rn)
{
    return rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
           rn->membership.identity.level >= CLUSTER_LEVEL_IDENTITY;
}

bool learners_needed(const struct raftnode *rn)
{
    return is_in_use(rn) && !has_go_voter(rn);
}

bool learners_will_vote(const struct raftnode *rn)
{
    const struct id_list *learners = &rn->conf_state.learners;

    for (size_t i = 0; i < learners->n; i++) {
        if (!raftnode_is_copy(rn, learners->ids[i])) {
            return true;
        }
    }
    return false;
}

bool learners_hold(const struct raftnode *rn, const struct request *req)
{
    return request_takes_vote(req) && is_in_use(rn) && learners_will_vote(rn) &&
           majority_needs(rn, req->member_id);
}

bool learners_check(const struct raftnode *rn, struct request *req)
{
    bool stays = raftnode_is_copy(rn, req->member_id);

    if (req->learner == LEARNER_STAYS) {
        req->change = CONF_CHANGE_ADD_LEARNER_NODE;
        return !stays || raftnode_is_guest(rn, req->member_id);
    }
    /* To let a permanent learner be promoted, we propose an UpdateNode without
     * a URL. Such an entry has no other effect. */
    req->change = CONF_CHANGE_UPDATE_NODE;
    req->is_forced = true; /* so that learners_keep allows the promotion */
    xfree(req->url);
    req->url = nullptr;
    return stays;
}

/* An UpdateNode without a URL allows a permanent learner to be promoted. But
 * members also propose such entries for other reasons. So unless an operator
 * asked for it, we mark the entry to say that the member stays a learner. */
struct raft_entry *learners_keep(const struct raftnode *rn,
                                 struct raft_entry *e)
{
    struct conf_change cc;
    AUTO_BUF b = {};
    int rc;

    if (e->type != RAFT_ENTRY_CONF_CHANGE ||
        conf_change_decode(raft_entry_data(e), &cc) < 0 ||
        cc.type != CONF_CHANGE_UPDATE_NODE || cc.context.len > 0 ||
        !raftnode_is_copy(rn, cc.node_id) ||
        conf_change_is_forced(raft_entry_data(e))) {
        return e;
    }
    buf_append(&b, raft_entry_data(e).data, raft_entry_data(e).len);
    rc = conf_change_add_stays_learner(&b);
    ASSERT(rc == 0);
    raft_entry_unref(e);
    e = raft_entry_new(RAFT_ENTRY_CONF_CHANGE, buf_bytes(&b));
    return e;
}

/* Return whether the learner is connected, has enough space for our data, and
 * has stored the log up to `index`. */
static bool learner_has_log(struct raftnode *rn, uint64_t id, uint64_t index)
{
    uint64_t match = rawnode_progress_of(rn->raw, id).match;
    struct hello h;

    return match > 0 && match >= index &&
           rn->peers.hello(rn->peers.ctx, id, &h) &&
           rn->machine.can_hold(rn->machine.ctx, id, &h);
}

/* If we are a permanent learner and have had no leader for a long time, warn
 * the operator. All voters may have been lost. */
static void warn_of_lost_voters(struct raftnode *rn)
{
    struct members *own = rn->members;
    bool is_cut_off = raftnode_is_cut_off(rn);

    if (is_cut_off && !own->was_cut_off && raftnode_is_copy(rn, rn->id)) {
        log_warn(rn->lg, "%s", raftnode_explain_no_leader(rn));
    }
    own->was_cut_off = is_cut_off;
}

void learners_tick(struct raftnode *rn)
{
    struct learners *l = &rn->members->learners;

    warn_of_lost_voters(rn);
    if (rn->now >= l->next_at) {
        *l = (struct learners){l->next, core_state(rn).hard.commit,
                               rn->now + rn->cfg.election_ticks};
    }
    if (rn->now <= rn->cfg.election_ticks) {
        /* We have only just started and have no older commit index yet, so use
         * the current one. */
        l->reached = l->next = core_state(rn).hard.commit;
    }
}

void learners_on_message(struct raftnode *rn, const struct raft_message *m)
{
    if (m->type == RAFT_MSG_HEARTBEAT_RESP && !heartbeat_resp_is_joining(m) &&
        id_list_contains(&rn->conf_state.learners, m->from) &&
        !raftnode_is_copy(rn, m->from) && is_in_use(rn) &&
        may_propose_change(rn) &&
        learner_has_log(rn, m->from, rn->members->learners.reached)) {
        /* Include the URL of the new voter. Members that run etcd's example
         * program need it to connect to the voter. */
        propose_change(rn, CONF_CHANGE_ADD_NODE, m->from,
                       roster_url(&rn->roster, m->from));
    }
}
