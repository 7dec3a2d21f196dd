/* Sends snapshots to members that need entries which we have dropped from the
 * log.
 *
 * When raft wants to send a MsgSnap, we send the file of our newest snapshot.
 * But a new member ignores a snapshot that does not list it. So if the members
 * have changed since, we take a new snapshot and send it while it is still
 * being saved (snapshot_send_early.h).
 *
 * If we cannot send a snapshot, we tell raft, which asks again with each
 * heartbeat. The transport decides when we actually try again.
 *
 * Counterpart: etcd contrib/raftexample raft.go, processMessages. Differs: etcd
 * writes the current members into an old snapshot. The receiver then applies
 * the same membership changes twice. */

#include "src/node/loop/snapshot_send.h"

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/node/loop/snapshot_send_early.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/state.h"

/* A MsgSnap that waits for a snapshot with the current members. */
struct held_snapshot {
    struct list link;
    struct raft_message m;
};

static void free_held(struct held_snapshot *h)
{
    list_remove(&h->link);
    raft_message_release(&h->m);
    xfree(h);
}

void snapshot_send_hold(struct raftnode *rn, struct raft_message *m)
{
    struct held_snapshot *h = xcalloc(1, sizeof(*h));

    ASSERT(m->type == RAFT_MSG_SNAP);
    list_for_each_safe (it, &rn->held_snapshots) {
        struct held_snapshot *old =
            container_of(it, struct held_snapshot, link);

        if (old->m.to == m->to) {
            free_held(old);
        }
    }
    h->m = *m;
    *m = (struct raft_message){};
    list_push_back(&rn->held_snapshots, &h->link);
}

/* Return whether we are still the leader of the term in which `m` was
 * created. */
static bool is_current(const struct raftnode *rn, const struct raft_message *m)
{
    struct core_state now = core_state(rn);

    return now.soft.role == RAFT_LEADER && now.hard.term == m->term;
}

/* Attach `snap` to `m` and send it. We take over the caller's reference to
 * `snap`. */
static void send_with(struct raftnode *rn, struct raft_message *m,
                      struct raft_snapshot *snap)
{
    raft_snapshot_unref(m->snapshot);
    m->snapshot = snap;
    rn->peers.send(rn->peers.ctx, m, 1);
}

static int send_newest(struct raftnode *rn, struct raft_message *m)
{
    const struct raft_snapshot *newest = rn->log.snapshot;
    struct raft_snapshot *snap;
    struct errmsg em = {{0}};
    int rc = rn->disk.open_snapshot(rn->disk.ctx, newest->term, newest->index,
                                    &snap, &em);

    if (rc < 0) {
        log_error(rn->lg,
                  "snapshot at index %" PRIu64
                  " cannot be sent to member %s: %s",
                  newest->index, raftnode_name(rn, m->to).text, em.text);
        return rc;
    }
    send_with(rn, m, snap);
    return 0;
}

bool snapshot_send_is_too_large(const struct raftnode *rn,
                                const struct raft_message *m)
{
    struct hello h;

    return (m->type == RAFT_MSG_SNAP || m->entries.len > 0) &&
           id_list_contains(&rn->conf_state.learners, m->to) &&
           rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
           rn->peers.hello(rn->peers.ctx, m->to, &h) &&
           !rn->machine.has_room(rn->machine.ctx, m->to, &h);
}

static bool has_current_members(const struct raftnode *rn,
                                const struct raft_snapshot *snap)
{
    return conf_state_equivalent(&snap->conf_state, &rn->conf_state);
}

bool snapshot_send_fits(const struct raftnode *rn,
                        const struct raft_snapshot *snap)
{
    return has_current_members(rn, snap) &&
           snap->index + 1 >= memory_storage_first_index(&rn->log);
}

static bool is_due(const struct raftnode *rn, uint64_t to)
{
    return rn->peers.takes_snapshot == nullptr ||
           rn->peers.takes_snapshot(rn->peers.ctx, to);
}

/* Send `m` with a snapshot that the member can use. Returns ERR_PENDING if the
 * message has to wait for a new snapshot, or another error if we cannot send
 * it. */
static int send_or_wait(struct raftnode *rn, struct raft_message *m)
{
    const struct raft_snapshot *newest = rn->log.snapshot;
    bool has_file =
        newest->index >= m->snapshot->index && has_current_members(rn, newest);

    if (snapshot_send_is_too_large(rn, m)) {
        return ERR_TOO_LARGE;
    }
    if (!has_file && !early_snapshot_is_ready(rn)) {
        return rn->now >= rn->take.retry_at ? ERR_PENDING : ERR_NO_SNAPSHOT;
    }
    if (!is_due(rn, m->to)) {
        return ERR_REFUSED;
    }
    if (has_file) {
        return send_newest(rn, m);
    }
    send_with(rn, m, early_snapshot_open(rn));
    return 0;
}

void snapshot_send_held(struct raftnode *rn)
{
    if (hung_disk_blocks_writes(rn)) {
        return; /* opening the snapshot file could hang, too */
    }
    list_for_each_safe (it, &rn->held_snapshots) {
        struct held_snapshot *h = container_of(it, struct held_snapshot, link);
        uint64_t to = h->m.to;
        int rc = is_current(rn, &h->m) ? send_or_wait(rn, &h->m) : 0;

        if (rc == ERR_PENDING) {
            continue;
        }
        free_held(h);
        if (rc < 0) {
            rawnode_report_snapshot(rn->raw, to, SNAPSHOT_FAILURE);
        }
    }
}

uint64_t raftnode_request_snapshot(struct raftnode *rn)
{
    rn->take.backup_index = rn->applied;
    return rn->applied;
}

uint64_t raftnode_spare_disk(const struct raftnode *rn, uint64_t bytes)
{
    return volume_spare(rn->disk.volume, bytes);
}

void raftnode_count_space_holders(struct raftnode *rn, int change)
{
    if (rn->disk.count_space_holders != nullptr) {
        rn->disk.count_space_holders(rn->disk.ctx, change);
    }
}

bool raftnode_has_replaced(const struct raftnode *rn,
                           const struct raft_snapshot *snap)
{
    return snap->index < rn->newest.index;
}

int raftnode_open_snapshot(struct raftnode *rn, uint64_t index,
                           struct raft_snapshot **out, struct errmsg *em)
{
    const struct raft_snapshot *newest = rn->log.snapshot;

    if (rn->newest.index < index || newest->index < index ||
        hung_disk_blocks_writes(rn)) {
        return ERR_PENDING;
    }
    return rn->disk.open_snapshot(rn->disk.ctx, newest->term, newest->index,
                                  out, em);
}

void snapshot_send_release(struct raftnode *rn)
{
    list_for_each_safe (it, &rn->held_snapshots) {
        free_held(container_of(it, struct held_snapshot, link));
    }
}
