/* Sends a heartbeat early if a member is waiting for one.
 *
 * A member that has just started learns who leads from a heartbeat. The leader
 * learns from the response that the member takes entries again, or that a new
 * member is ready to vote (learners.c). Each of these steps would wait for the
 * leader's next tick. So we "greet" the other side as soon as we have such
 * news: a leader with a heartbeat, and a follower with a response to one.
 *
 * Safety does not depend on greetings, and the next regular heartbeat replaces
 * one that gets lost. */

#include "proto/peer_hello.h"
#include "src/node/members/history_admission.h"
#include "src/node/members/state.h"
#include "src/raft/quorum.h"

void early_heartbeat_plan(struct raftnode *rn, uint64_t id)
{
    (void)id_set_add(&rn->members->to_greet, id);
}

/* Return whether the sender of `h` was not connected at the leader's last tick.
 * Just after an election we cannot tell, but we have then written to all voters
 * anyway. */
static bool is_newly_connected(const struct raftnode *rn, const struct hello *h)
{
    const struct follower *f = roster_follower(&rn->roster, h->id);

    if (f == nullptr) {
        return false;
    }
    return f->is_sampled ? f->process != h->process
                         : raftnode_is_learner(rn, h->id);
}

/* The response to a greeting may bring another hello, so we react to a member's
 * hellos only once per tick. */
void early_heartbeat_on_hello(struct raftnode *rn, const struct hello *h)
{
    if (raftnode_is_leader(rn) && is_newly_connected(rn, h) &&
        !id_set_contains(&rn->members->greeted, h->id)) {
        early_heartbeat_plan(rn, h->id);
    }
}

static bool may_need_snapshot(const struct raftnode *rn, uint64_t id)
{
    return rawnode_progress_of(rn->raw, id).match + 1 <
           memory_storage_first_index(&rn->log);
}

/* We cannot promote a learner while another change of the members is pending.
 * So after each change, we ask the learners again whether they are ready.
 *
 * We leave out those that wait for a snapshot. Their response would make us
 * send it again, and a node that is joining answers each snapshot with another
 * change (join_guard.c). That would go on as fast as the network allows. */
void early_heartbeat_on_change(struct raftnode *rn)
{
    const struct id_list *learners = &rn->conf_state.learners;

    for (size_t i = 0; raftnode_is_leader(rn) && i < learners->n; i++) {
        uint64_t id = learners->ids[i];

        if (!raftnode_is_copy(rn, id) && !may_need_snapshot(rn, id)) {
            early_heartbeat_plan(rn, id);
        }
    }
}

void early_heartbeat_step(struct raftnode *rn)
{
    struct id_list *planned = &rn->members->to_greet;

    while (planned->n > 0) {
        uint64_t id = planned->ids[--planned->n];

        if (raftnode_is_connected(rn, id) && admission_is_granted(rn, id)) {
            rawnode_greet(rn->raw, id);
            (void)id_set_add(&rn->members->greeted, id);
        }
    }
}

void early_heartbeat_tick(struct raftnode *rn)
{
    rn->members->greeted.n = 0;
}
