/* Implements the simple accessors that machine_services.h offers to a state
 * machine. Most of its other functions are in state.c and loop/requests.c. */

#include "src/node/machine_services.h"

#include "src/node/state.h"

/* --- the node and its surroundings --- */

const struct raftnode_config *raftnode_get_config(const struct raftnode *rn)
{
    return &rn->cfg;
}

const struct logger *raftnode_logger(const struct raftnode *rn)
{
    return rn->lg;
}

const struct machine *raftnode_machine(const struct raftnode *rn)
{
    return &rn->machine;
}

struct machine_report *raftnode_machine_report(struct raftnode *rn)
{
    return &rn->report;
}

uint64_t raftnode_now(const struct raftnode *rn)
{
    return rn->now;
}

/* --- members and leadership --- */

const struct id_list *raftnode_voters(const struct raftnode *rn)
{
    return &rn->conf_state.voters;
}

bool raftnode_peer_hello(const struct raftnode *rn, uint64_t id,
                         struct hello *out)
{
    return rn->peers.hello(rn->peers.ctx, id, out);
}

uint64_t raftnode_leading_term(const struct raftnode *rn)
{
    return rn->soft.role == RAFT_LEADER ? rn->term : 0;
}

bool raftnode_is_ending(const struct raftnode *rn)
{
    return rn->is_draining || rn->condition != RAFTNODE_RUNNING;
}

/* --- the log --- */

struct applied_entry raftnode_applied(const struct raftnode *rn)
{
    return (struct applied_entry){
        .index = rn->applied,
        .term = rn->applying.term,
        .level = rn->membership.identity.level,
    };
}

struct entry_id raftnode_last_entry(const struct raftnode *rn)
{
    return rawnode_last_entry_id(rn->raw);
}

uint64_t raftnode_commit_index(const struct raftnode *rn)
{
    return core_state(rn).hard.commit;
}

void raftnode_hold_clients(struct raftnode *rn, bool holds)
{
    rn->holds_clients = holds;
}

void raftnode_hold_campaign(struct raftnode *rn, bool holds)
{
    rn->holds_campaign = holds;
}

bool raftnode_is_replaying(const struct raftnode *rn)
{
    return rn->applied < rn->applying.recovered;
}

bool raftnode_has_applied_much(const struct raftnode *rn, uint64_t since)
{
    return raftnode_applied_bytes(rn) - since > rn->flow.window / 2;
}

bool raftnode_may_log_commands(const struct raftnode *rn)
{
    return rn->membership.logged.level >= CLUSTER_LEVEL_COMMANDS ||
           (raftnode_is_leader(rn) && rn->membership.raised_in == rn->term);
}

int raftnode_scan_unapplied(const struct raftnode *rn, void *ctx,
                            rawnode_entries_cb *scan_cb)
{
    return rawnode_scan_log(rn->raw, rn->applied, ctx, scan_cb);
}

void raftnode_report_committed(struct raftnode *rn, uint64_t index)
{
    rawnode_report_committed(rn->raw, index);
}

/* --- requests of clients --- */

struct request *raftnode_find_request(const struct raftnode *rn, uint64_t id,
                                      uint64_t term)
{
    return proposals_find(&rn->proposals, id, term);
}

struct request *raftnode_take_request(struct raftnode *rn, uint64_t id,
                                      uint64_t term)
{
    return proposals_applied(&rn->proposals, id, term);
}

/* --- snapshots and the disk --- */

struct snapshot_activity raftnode_snapshot_activity(const struct raftnode *rn)
{
    return (struct snapshot_activity){
        .newest_bytes = rn->newest.bytes,
        .is_saving = rn->take.state == TAKE_SAVING,
        .is_paused = rn->now < rn->take.paused_until,
    };
}

void raftnode_schedule_snapshot(struct raftnode *rn)
{
    rn->take.is_wanted = true;
}

void raftnode_drop_first_entry(struct raftnode *rn)
{
    if (rn->compaction.unfit == 0) {
        rn->compaction.unfit = 1;
        rn->compaction.is_due = true;
    }
}

const struct volume *raftnode_volume(const struct raftnode *rn)
{
    return rn->disk.volume;
}

/* --- log lines and failures --- */

const char *raftnode_why_failed(const struct raftnode *rn)
{
    return rn->condition == RAFTNODE_FAILED ? rn->why.text : nullptr;
}

enum log_level log_level_of_change(const struct raftnode *rn)
{
    bool is_before_joining =
        rn->cfg.seat.list != 0 && rn->membership.is_joining;

    return raftnode_is_replaying(rn) || is_before_joining ? LOG_DEBUG
                                                          : LOG_INFO;
}
