/* All reasons for which writes wait before they are proposed. */

#include "src/node/policy/write_wait.h"

#include "src/node/policy/hung_disk.h"
#include "src/node/policy/startup.h"
#include "src/node/state.h"

/* Return whether a leader is known and works. After a change of the leader or
 * the term, this is false until the next step of the loop has processed it. */
static bool has_working_leader(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);
    bool is_current =
        now.soft.lead == rn->soft.lead && now.hard.term == rn->term;

    return is_current && rn->soft.lead != RAFT_NONE &&
           !hung_disk_ends_leadership(rn);
}

static bool waits_for_clocks(const struct raftnode *rn)
{
    return !rn->startup.is_over && startup_holds_writes(rn);
}

enum write_wait write_wait_reason(const struct raftnode *rn)
{
    if (!has_working_leader(rn)) {
        return WAIT_FOR_LEADER;
    }
    if (raftnode_is_forming(rn)) {
        return WAIT_FOR_FORMING;
    }
    if (rn->requests.awaits_connection) {
        return WAIT_FOR_CONNECTION;
    }
    if (rawnode_transfer_pending(rn->raw)) {
        return WAIT_FOR_HANDOVER;
    }
    if (hung_disk_blocks_writes(rn)) {
        return WAIT_FOR_DISK;
    }
    if (proposals_before(&rn->proposals, rn->term) != NULL) {
        return WAIT_FOR_EARLIER_WRITES;
    }
    if (comparison_holds_writes(rn)) {
        return WAIT_FOR_COMPARISON;
    }
    if (rn->report.is_short && rn->report.is_freeing) {
        return WAIT_FOR_MEMORY;
    }
    if (waits_for_clocks(rn)) {
        return WAIT_FOR_CLOCKS;
    }
    if (flow_awaits_snapshot(rn)) {
        return WAIT_FOR_SNAPSHOT;
    }
    if (rn->compaction.awaits_member && raftnode_is_leader(rn)) {
        return WAIT_FOR_MEMBER;
    }
    if (flow_own_room(rn) == 0) {
        return WAIT_FOR_WINDOW;
    }
    return WAIT_FOR_NOTHING;
}

bool write_wait_holds_reads(const struct raftnode *rn)
{
    return !has_working_leader(rn) || raftnode_is_forming(rn);
}

/* The sender has checked its own reasons, so only those of a leader are left.
 */
bool write_wait_holds_forwarded(const struct raftnode *rn)
{
    if (!raftnode_is_leader(rn)) {
        return false;
    }
    /* Raft drops proposals during a transfer. If the transfer fails, the term
     * stays the same, so the sender would never repeat them. */
    if (rawnode_transfer_pending(rn->raw) || waits_for_clocks(rn)) {
        return true;
    }
    return flow_awaits_snapshot(rn) || rn->compaction.awaits_member ||
           flow_room(rn) == 0;
}
