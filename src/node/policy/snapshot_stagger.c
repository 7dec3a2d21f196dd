/* Makes the voters save large snapshots one after the other, and paces the
 * saving (see snapshot_stagger.h). */

#include "src/node/policy/snapshot_stagger.h"

#include "proto/peer_hello.h"
#include "src/base/io_pacer.h"
#include "src/node/state.h"

#define ANNOUNCE_MS 5000 /* members exchange a hello at least this often */

/* Take a ticket if we have none yet. Returns true once ours is the lowest
 * ticket, and the other members have had time to see it. */
static bool is_first_in_line(struct raftnode *rn)
{
    struct snapshot_take *t = &rn->take;
    struct hello h;

    if (t->ticket == 0) {
        t->ticket = TICKET_SAVING + rn->applied;
        t->announced_at = rn->now + ANNOUNCE_MS / rn->cfg.tick_ms;
    }
    for (size_t i = 0; i < rn->conf_state.voters.n; i++) {
        uint64_t id = rn->conf_state.voters.ids[i];

        if (rn->peers.hello(rn->peers.ctx, id, &h) && h.ticket != 0 &&
            (h.ticket == t->ticket ? id < rn->id : h.ticket < t->ticket)) {
            return false;
        }
    }
    return rn->now >= t->announced_at;
}

bool snapshot_slot_begin(struct raftnode *rn, uint64_t log_max,
                         uint64_t round_bytes)
{
    size_t n = max_size(rn->conf_state.voters.n, 1);

    if (unsaved_bytes(rn) < log_max && n > 1 &&
        rn->cfg.level >= CLUSTER_LEVEL_IDENTITY && !is_first_in_line(rn)) {
        return false;
    }
    rn->take.ticket =
        rn->newest.bytes >= LARGE_SNAPSHOT_BYTES ? TICKET_SAVING : 0;
    rn->take.slot_bytes = min_u64(round_bytes / n, rn->cfg.log_bytes) / 2;
    return true;
}

void snapshot_slot_pace(struct raftnode *rn, bool is_urgent)
{
    uint64_t grown = rn->applying.bytes - rn->take.job_at_bytes;
    uint64_t total = max_u64(rn->report.memory, rn->newest.bytes);
    /* If the log grows by cfg.log_bytes while we are saving, writes have to
     * wait (flow_control.c). So we switch to full speed before that happens. */
    bool is_late = grown > rn->cfg.log_bytes / 4 * 3;
    uint64_t due = is_urgent || is_late || rn->take.slot_bytes == 0
                       ? PACE_ALL
                       : total / KiB * (grown * KiB / rn->take.slot_bytes);

    if (rn->disk.pace != nullptr) {
        __atomic_store_n(&rn->disk.pace->due, due, __ATOMIC_RELAXED);
    }
}
