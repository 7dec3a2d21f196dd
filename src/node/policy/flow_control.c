/* Limits the entries in flight (see flow_control.h). flow_room is the limit for
 * a leader, and flow_admits for a follower.
 *
 * We keep a running count of the backlog, and only scan the log when that count
 * has become invalid. */

#include "src/node/policy/flow_control.h"

#include "proto/peer_hello.h"
#include "src/base/bounds.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/policy/snapshot_due.h"
#include "src/node/state.h"

/* On a small disk we also shrink the window, because no snapshot can free the
 * space of entries that are not applied yet. The window is then a fraction of
 * our log's space, or of the space that a peer reports. Both give about the
 * same result. */
#define WINDOWS_PER_LOG  12 /* windows in volume_plan.log_max */
#define WINDOWS_PER_DISK 16 /* windows in hello.disk */

/* --- counting the backlog --- */

static int add_sizes(void *ctx, struct raft_entry *const *entries, size_t n)
{
    uint64_t *bytes = ctx;

    for (size_t i = 0; i < n; i++) {
        *bytes += sizeof(*entries[i]) + entries[i]->len;
    }
    return 0;
}

uint64_t flow_size(const struct raft_entries *v)
{
    uint64_t bytes = 0;

    (void)add_sizes(&bytes, v->items, v->len);
    return bytes;
}

void flow_on_ready(struct raftnode *rn, const struct raft_message *to_write)
{
    struct flow *f = &rn->flow;
    uint64_t bytes = 0;

    f->arrived = 0;
    f->charged = 0;
    if (to_write != nullptr && to_write->entries.len > 0) {
        const struct raft_entries *v = &to_write->entries;

        bytes = flow_size(v);
        f->logged += bytes;
        f->unstored += bytes;
        f->is_stale |= v->items[0]->index != f->last + 1;
        f->last = v->items[v->len - 1]->index;
    }
    /* Recount if necessary. The scan fails while a snapshot is about to replace
     * the log, and we then try again with the next Ready. */
    bytes = 0;
    if (f->is_stale &&
        rawnode_scan_log(rn->raw, rn->applied, &bytes, add_sizes) == 0) {
        f->logged = bytes;
        f->is_stale = false;
    }
}

static uint64_t backlog(const struct raftnode *rn)
{
    return rn->flow.logged + rn->flow.arrived;
}

uint64_t raftnode_held_bytes(const struct raftnode *rn)
{
    return rn->log.bytes + rn->flow.unstored + rn->proposals.bytes +
           rn->parked.write_bytes;
}

/* --- counting the apply memory --- */

static uint64_t unapplied_apply_memory(const struct raftnode *rn)
{
    const struct flow_apply_memory *s = &rn->flow.apply_memory;

    return s->term == rn->term && rn->applied < s->until ? s->bytes : 0;
}

static bool has_room_for_apply_memory(const struct raftnode *rn)
{
    uint64_t bytes = unapplied_apply_memory(rn) + rn->flow.charging;

    return bytes == 0 || bytes < rn->flow.least_window;
}

bool flow_charge(struct raftnode *rn, const struct raft_entry *e)
{
    struct flow *f = &rn->flow;

    f->charging +=
        rn->machine.apply_memory(rn->machine.ctx, e, backlog(rn) + f->charged);
    f->charged += e->len;
    return has_room_for_apply_memory(rn);
}

bool flow_charge_own(void *node, const struct request *req)
{
    struct raftnode *rn = node;

    if (req->apply_memory > 0) {
        return flow_charge(rn, req->entry);
    }
    rn->flow.charged += req->entry->len;
    return has_room_for_apply_memory(rn);
}

void flow_on_proposed(struct raftnode *rn)
{
    struct flow *f = &rn->flow;

    if (f->charging > 0) {
        f->apply_memory = (struct flow_apply_memory){
            .bytes = unapplied_apply_memory(rn) + f->charging,
            .term = rn->term,
            .until = rawnode_last_entry_id(rn->raw).index,
        };
        f->charging = 0;
    }
}

/* --- limits that depend on the members and on the free memory --- */

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a - min_u64(a, b);
}

void flow_set_memory(struct raftnode *rn, struct flow_memory memory)
{
    rn->cfg.start_bytes = memory.state;
    rn->cfg.log_bytes = memory.log;
    rn->cfg.proposal_bytes = memory.proposals;
    rn->cfg.window_bytes = memory.window;
}

uint64_t flow_borrow(const struct raftnode *rn, uint64_t most)
{
    uint64_t left = minus(rn->cfg.start_bytes, rn->report.memory);

    return min_u64(most, max_u64(left / 2, 2 * rn->flow.window));
}

/* Return our window or the window of the member `id`, whichever is smaller. */
static uint64_t window_with(const struct raftnode *rn, uint64_t id)
{
    struct hello h;

    if (id == RAFT_NONE || id == rn->id ||
        rn->cfg.level < CLUSTER_LEVEL_IDENTITY ||
        !rn->peers.hello(rn->peers.ctx, id, &h) || h.room == 0) {
        return rn->flow.window;
    }
    return min_u64(min_u64(rn->flow.window, h.room / WINDOWS_PER_ROOM + 1),
                   h.disk == 0 ? UINT64_MAX : h.disk / WINDOWS_PER_DISK + 1);
}

void flow_adapt(struct raftnode *rn)
{
    size_t n = roster_size(&rn->roster);

    rn->flow.window = min_u64(rn->cfg.window_bytes,
                              rn->disk.volume->plan.log_max / WINDOWS_PER_LOG);
    rn->flow.least_window = rn->flow.window;
    for (size_t i = 0; raftnode_is_leader(rn) && i < n; i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        uint64_t window = window_with(rn, id);

        rn->flow.least_window = min_u64(rn->flow.least_window, window);
        /* Stay well below the size of the transport's queue. If it overflowed,
         * raft would have to resend everything in it. */
        rawnode_limit_inflight(rn->raw, id,
                               min_u64(window, PEER_QUEUE_BYTES_MAX / 2));
    }
    rn->flow.share = window_with(rn, rn->soft.lead) / (max_size(n, 2) - 1) + 1;
    rn->proposals.bytes_max = (size_t)flow_borrow(rn, rn->cfg.proposal_bytes);
}

/* --- deciding whether there is room for entries --- */

static uint64_t apply_memory_since_snapshot(const struct raftnode *rn)
{
    return rn->report.apply_memory - rn->take.begun_at_apply_memory;
}

bool flow_awaits_snapshot(const struct raftnode *rn)
{
    if (rn->take.n_readers > 0 && snapshot_due_delays_writes(rn)) {
        return true;
    }
    if (rn->disk.volume->use.log > rn->disk.volume->plan.log_max &&
        snapshot_take_frees_space(rn)) {
        return true;
    }
    return rn->take.state == TAKE_SAVING &&
           (rn->report.is_short ||
            unsaved_bytes(rn) + apply_memory_since_snapshot(rn) >
                rn->cfg.log_bytes);
}

bool flow_holds_applying(const struct raftnode *rn)
{
    return rn->take.state == TAKE_SAVING && rn->report.is_short &&
           apply_memory_since_snapshot(rn) > rn->flow.window;
}

uint64_t flow_room(const struct raftnode *rn)
{
    return has_room_for_apply_memory(rn) ? minus(rn->flow.window, backlog(rn))
                                         : 0;
}

uint64_t flow_own_room(const struct raftnode *rn)
{
    uint64_t own = minus(rn->flow.share, rn->proposals.sent_bytes);

    if (!raftnode_is_leader(rn)) {
        return own;
    }
    /* Leave room for the writes of other members if some are waiting. */
    return rn->parked.write_bytes > 0 ? min_u64(own, flow_room(rn))
                                      : flow_room(rn);
}

/* Return whether our backlog can shrink without more entries from the leader
 * that sent `m`. It cannot if the backlog only has stored, uncommitted entries
 * from earlier terms. The leader can only commit those together with an entry
 * from its own term [Raft 5.4.2]. */
static bool can_drain(const struct raftnode *rn, const struct raft_message *m)
{
    return rn->flow.unstored + rn->flow.arrived > 0 ||
           rn->applied < core_state(rn).hard.commit ||
           rawnode_last_entry_id(rn->raw).term == m->term;
}

bool flow_admits(struct raftnode *rn, struct raft_message *m)
{
    uint64_t last;

    if (!flow_awaits_snapshot(rn) &&
        (backlog(rn) < 2 * rn->flow.window || !can_drain(rn, m))) {
        return true;
    }
    last = rawnode_last_entry_id(rn->raw).index;
    if (m->index > last || m->entries.len <= last - m->index) {
        return true; /* `m` does not make the log longer */
    }
    /* We have no room for the new entries. We still acknowledge the entries
     * that we have, because the leader may need that to commit them. We do so
     * only once per tick, because each acknowledgement makes the leader send
     * more. */
    if (rn->now < rn->flow.respond_at) {
        return false;
    }
    rn->flow.respond_at = rn->now + 1;
    m->entries.len = (size_t)(last - m->index);
    return true;
}
