/* Calls the policies for each event of the Ready loop, in a fixed order (see
 * policies.h). */

#include "src/node/policy/policies.h"

#include "proto/message_extras.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/policy/commit_delay.h"
#include "src/node/policy/log_compaction.h"
#include "src/node/policy/failover.h"
#include "src/node/policy/bootstrap.h"
#include "src/node/policy/leader_transfer.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/read_quorum.h"
#include "src/node/policy/snapshot_due.h"
#include "src/node/state.h"

/* --- ticks --- */

/* The only voter of a cluster need not wait for an election timeout. */
static void campaign_if_alone(struct raftnode *rn)
{
    const struct conf_state *cs = &rn->conf_state;
    struct core_state now = core_state(rn);
    bool is_only_voter = cs->voters.n == 1 && cs->voters.ids[0] == rn->id &&
                         cs->voters_outgoing.n == 0;

    if (is_only_voter && now.soft.role == RAFT_FOLLOWER &&
        now.applied >= now.hard.commit) {
        (void)rawnode_campaign(rn->raw);
    }
}

/* Tick the raft core, which may then start an election. Sometimes we must
 * prevent that, and use a tick that never campaigns. We do so while we are
 * joining, while another founder may have data, after raftnode_hold_campaign,
 * and while failover.c runs the election. */
static void tick_raft(struct raftnode *rn)
{
    bool is_held = rn->holds_campaign && !raftnode_is_leader(rn);

    if (rn->membership.is_joining || bootstrap_waits(rn) || is_held) {
        /* With --members, we only search for the other nodes once we have no
         * leader. So we must still forget a leader that has gone silent. */
        if (rn->cfg.seat.list != 0 && rawnode_leader_is_silent(rn->raw)) {
            (void)rawnode_forget_leader(rn->raw);
        }
        rawnode_tick_quiesced(rn->raw);
        return;
    }
    if (failover_tick(rn)) {
        rawnode_tick_quiesced(rn->raw);
    } else {
        rawnode_tick(rn->raw);
    }
    campaign_if_alone(rn);
}

void policies_tick(struct raftnode *rn)
{
    read_quorum_tick(rn);
    hung_disk_tick(rn);
    snapshot_due_tick(rn);
    snapshot_take_tick(rn);
    /* Do this before tick_raft, which resets raft's record of which members
     * were active. */
    compaction_tick(rn);
    if (rn->condition == RAFTNODE_RUNNING && !hung_disk_stops_ticks(rn)) {
        tick_raft(rn);
        stall_tick(rn);
    }
    handover_tick(rn);
    flow_adapt(rn);
    write_wait_tick(rn);
}

/* --- the loop --- */

void policies_turn(struct raftnode *rn)
{
    compaction_turn(rn);
}

void policies_step(struct raftnode *rn)
{
    if (rn->soft.lead == RAFT_NONE) {
        failover_step(rn);
    } else if (!raftnode_is_leader(rn)) {
        catch_up_step(rn);
    }
}

void policies_on_election(struct raftnode *rn, bool leader_changed)
{
    commit_delay_restart(rn);
    read_quorum_restart(rn);
    if (leader_changed) {
        catch_up_repeat(rn);
        failover_on_leader(rn);
    }
    flow_adapt(rn);
}

/* --- messages --- */

void policies_on_send(struct raftnode *rn, struct raft_message *m)
{
    switch (m->type) {
    case RAFT_MSG_PROP:
    case RAFT_MSG_READ_INDEX:
        commit_delay_on_send(rn, m);
        break;
    case RAFT_MSG_HEARTBEAT:
        stall_on_send(rn, m);
        break;
    case RAFT_MSG_HEARTBEAT_RESP:
        heartbeat_resp_set_is_joining(m, rn->membership.is_joining);
        commit_delay_on_send(rn, m);
        stall_on_send(rn, m);
        break;
    case RAFT_MSG_TIMEOUT_NOW:
        handover_on_send(rn, m);
        break;
    default:
        break;
    }
}

void policies_before_message(struct raftnode *rn, const struct raft_message *m)
{
    commit_delay_on_message(rn, m);
    compaction_on_message(rn, m);
}

void policies_after_message(struct raftnode *rn, const struct raft_message *m)
{
    switch (m->type) {
    case RAFT_MSG_PRE_VOTE:
    case RAFT_MSG_VOTE:
        failover_on_vote_request(rn, m);
        break;
    case RAFT_MSG_HEARTBEAT:
        if (m->from == rn->soft.lead) {
            rn->leader_log.heard_at = rn->now;
        }
        stall_on_message(rn, m);
        break;
    case RAFT_MSG_HEARTBEAT_RESP:
        stall_on_message(rn, m);
        read_quorum_on_response(rn, m);
        break;
    case RAFT_MSG_TIMEOUT_NOW:
        handover_on_message(rn, m);
        break;
    default:
        break;
    }
}
