/* Collects all reasons for which writes may have to wait (see write_wait.h). */

#include "src/node/policy/write_wait.h"

#include "src/node/policy/hung_disk.h"
#include "src/node/policy/startup.h"
#include "src/node/policy/sync_delay.h"
#include "src/node/state.h"

/* Return whether we know a leader that can take writes. When the leader or the
 * term changes, we return false until the next step of the loop has processed
 * the change. */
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
    if (rn->holds_clients) {
        return WAIT_FOR_HISTORIES;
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
    if (proposals_before(&rn->proposals, rn->term) != nullptr) {
        return WAIT_FOR_EARLIER_WRITES;
    }
    if (catch_up_holds_writes(rn)) {
        return WAIT_FOR_CATCH_UP;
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
    if (sync_delay_holds(rn)) {
        return WAIT_FOR_SHARED_SYNC;
    }
    return WAIT_FOR_NOTHING;
}

bool write_wait_holds_reads(const struct raftnode *rn)
{
    return !has_working_leader(rn) || raftnode_is_forming(rn) ||
           rn->holds_clients;
}

/* The follower has already checked its own reasons to wait. We only hold back
 * its writes during a transfer, after raftnode_hold_clients, or while we lack
 * the members' clocks or room in the log. */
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
    return rn->holds_clients || flow_awaits_snapshot(rn) ||
           rn->compaction.awaits_member || flow_room(rn) == 0;
}

/* --- explaining slow requests in the log --- */

void write_wait_tick(struct raftnode *rn)
{
    if (rn->proposals.n == 0) {
        return;
    }
    enum write_wait reason = write_wait_reason(rn);
    bool has_queued = !list_is_empty(&rn->proposals.writes);
    bool delays_proposed = reason == WAIT_FOR_LEADER ||
                           reason == WAIT_FOR_DISK ||
                           reason == WAIT_FOR_SHARED_SYNC;

    if (delays_proposed || (has_queued && reason != WAIT_FOR_NOTHING)) {
        rn->last_wait = (struct last_wait){reason, rn->now};
    }
}

static const char *describe_wait(enum write_wait reason)
{
    switch (reason) {
    case WAIT_FOR_NOTHING:
        return nullptr;
    case WAIT_FOR_LEADER:
        return "a leader";
    case WAIT_FOR_FORMING:
        return "the members of the new cluster";
    case WAIT_FOR_HISTORIES:
        return "the reports of the listed nodes";
    case WAIT_FOR_CONNECTION:
        return "the connection to the leader";
    case WAIT_FOR_HANDOVER:
        return "a transfer of leadership";
    case WAIT_FOR_DISK:
        return "the disk";
    case WAIT_FOR_EARLIER_WRITES:
        return "writes that were sent to the previous leader";
    case WAIT_FOR_CATCH_UP:
        return "this node to catch up";
    case WAIT_FOR_MEMORY:
        return "free memory";
    case WAIT_FOR_CLOCKS:
        return "the clocks of the other members";
    case WAIT_FOR_SNAPSHOT:
        return "a snapshot to be saved";
    case WAIT_FOR_MEMBER:
        return "a slow member";
    case WAIT_FOR_WINDOW:
        return "earlier writes to be applied";
    case WAIT_FOR_SHARED_SYNC:
        return "other writes to share a sync";
    }
    UNREACHABLE();
}

const char *raftnode_explain_wait(const struct raftnode *rn, uint64_t ms)
{
    bool is_recent = rn->now - rn->last_wait.at < ms / rn->cfg.tick_ms;

    return is_recent ? describe_wait(rn->last_wait.reason) : nullptr;
}
