/* Finds out which requests a node can serve right now, and explains why it
 * cannot serve the others. The functions are documented in raftnode.h. */

#include "src/node/policy/hung_disk.h"
#include "src/node/state.h"

static bool is_still_member(const struct raftnode *rn, const char **why)
{
    if (rn->membership.is_leaving) {
        *why = "this node has been removed from the cluster";
    }
    return !rn->membership.is_leaving;
}

bool raftnode_alive(const struct raftnode *rn, const char **why)
{
    if (rn->condition != RAFTNODE_RUNNING) {
        *why = rn->why.text;
        return false;
    }
    /* With --members, a removed node waits until it gets a new id. It needs no
     * restart, so we still report it as alive. */
    return rn->cfg.seat.list != 0 || is_still_member(rn, why);
}

bool raftnode_log_is_missing(const struct raftnode *rn)
{
    return rn->writer.is_gone;
}

/* Return whether we are still waiting for the log entry that adds us to the
 * cluster. We cannot rely on is_joining, which may be cleared earlier. */
static bool awaits_registration(const struct raftnode *rn)
{
    return rn->cfg.join && rn->applying.recovered == 0 &&
           !rn->membership.is_leaving && !roster_has(&rn->roster, rn->id);
}

bool raftnode_has_cluster_state(const struct raftnode *rn, const char **why)
{
    if (raftnode_awaits_bootstrap(rn)) {
        *why = raftnode_explain_no_leader(rn);
        return false;
    }
    if (!rn->membership.is_joining && !awaits_registration(rn)) {
        if (!raftnode_is_forming(rn)) {
            return true;
        }
        *why = "the cluster is forming, and serves clients when all listed "
               "members have joined";
        return false;
    }
    *why = rn->report.lacks_room != nullptr ? rn->report.lacks_room
           : rn->soft.lead == RAFT_NONE
               ? "this node joins a cluster, and waits for a leader that sends "
                 "it the log: is it a member there? Ask another node"
               : "this node joins a cluster, and waits until it has caught up "
                 "with the leader: ask another node";
    return false;
}

bool raftnode_is_up_to_date(const struct raftnode *rn, const char **why)
{
    if (!raftnode_has_cluster_state(rn, why)) {
        return false;
    }
    *why = "this node has just started, and still reads its log: repeat it";
    return rn->applied >= rn->applying.recovered;
}

const char *raftnode_explain_no_leader(const struct raftnode *rn)
{
    if (raftnode_is_copy(rn, rn->id)) {
        return rn->copy_alone.text;
    }
    /* The first leader is elected in term 2. In term 1, we can give a better
     * reason if we know why the cluster has not been founded yet. */
    bool is_new =
        core_state(rn).hard.term == 1 || raftnode_awaits_bootstrap(rn);

    return is_new && rn->founding.reason.text[0] != '\0'
               ? rn->founding.reason.text
               : "no leader is known";
}

bool raftnode_distrusts(const struct raftnode *rn, uint64_t id)
{
    return rn->machine.distrusts(rn->machine.ctx, id);
}

bool raftnode_healthy(const struct raftnode *rn, const char **why)
{
    if (!raftnode_alive(rn, why) || !is_still_member(rn, why) ||
        !raftnode_is_up_to_date(rn, why)) {
        return false;
    }
    if (rn->writer.is_gone) {
        *why = "the data directory was deleted or moved";
        return false;
    }
    if (hung_disk_blocks_writes(rn)) {
        *why = rn->writer.lacks_space ? "the disk is full"
                                      : "the disk does not answer";
        return false;
    }
    if (rn->soft.lead == RAFT_NONE) {
        *why = raftnode_explain_no_leader(rn);
        return false;
    }
    if (rn->holds_clients) {
        *why = "this node has just started, and compares its data with that of "
               "the listed nodes";
        return false;
    }
    if (rn->report.lacks_room != nullptr) {
        *why = rn->report.lacks_room;
        return false;
    }
    if (!catch_up_is_good(rn)) {
        *why = "this node waits for data that its leader has: ask another node";
        return false;
    }
    if (rn->membership.logged.level >= CLUSTER_LEVEL_COMMANDS &&
        rn->membership.identity.level < CLUSTER_LEVEL_COMMANDS) {
        *why = "the first entries of the cluster are not applied yet";
        return false;
    }
    if (stall_is_unhealthy(rn, why)) {
        return false;
    }
    if (rn->now - rn->last.applied > 2 * rn->cfg.election_ticks) {
        *why = "the applied index does not move with the commit index";
        return false;
    }
    return true;
}
