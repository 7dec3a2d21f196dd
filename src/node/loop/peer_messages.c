/* Checks messages from other members, and passes them to raft.
 *
 * Counterpart: etcd contrib/raftexample raft.go, Process.
 * Differs: refuses entries that a member could not apply, delays a membership
 * change until earlier ones are applied, and has flow control (flow_control.h).
 */

#include "src/node/loop/peer_messages.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/node/loop/apply.h"
#include "src/node/loop/requests.h"
#include "src/node/loop/snapshot_receive.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/bootstrap.h"
#include "src/node/policy/policies.h"
#include "src/node/policy/write_wait.h"
#include "src/node/state.h"

/* Refuse a proposal if any member would be unable to apply its entries. */
static int screen_proposal(struct raftnode *rn, const struct raft_message *m)
{
    for (size_t i = 0; i < m->entries.len; i++) {
        if (!apply_is_possible(rn, m->entries.items[i])) {
            log_warn(rn->lg,
                     "proposal of member %s refused: it could not be applied",
                     raftnode_name(rn, m->from).text);
            return ERR_REFUSED;
        }
    }
    return 0;
}

/* Stop the node if our log contradicts the leader's. This happens if a disk has
 * lost entries, or if we founded a second cluster by mistake. If a heartbeat
 * shows the mismatch, we know that our own disk lost the entries. Otherwise the
 * loss may be on either side. */
static int screen_leader(struct raftnode *rn, const struct raft_message *m)
{
    bool is_heartbeat = m->type == RAFT_MSG_HEARTBEAT;
    struct errmsg em;

    rn->founding.is_counted_on |= is_heartbeat && m->commit > 0;
    if (rawnode_check_log(rn->raw, m, &em) == 0) {
        return 0;
    }
    if (!is_heartbeat && bootstrap_made_second_cluster(rn)) {
        bootstrap_fail(rn);
        return ERR_STOPPED;
    }
    if (is_heartbeat) {
        rollback_note(rn, m->commit);
    }
    raftnode_fail_with_advice(
        rn, is_heartbeat ? SITUATION_ENTRIES_LOST : SITUATION_ENTRIES_DIFFER,
        "%s: %s lost data", em.text,
        is_heartbeat ? "this disk" : "this node or the others");
    return ERR_STOPPED;
}

static int screen(struct raftnode *rn, const struct raft_message *m)
{
    switch (m->type) {
    case RAFT_MSG_PROP:
        return screen_proposal(rn, m);
    case RAFT_MSG_HEARTBEAT:
    case RAFT_MSG_APP:
    case RAFT_MSG_SNAP:
        return screen_leader(rn, m);
    default:
        return 0;
    }
}

/* --- membership changes from other members --- */

static bool change_has_to_wait(const struct raftnode *rn,
                               const struct raft_message *m)
{
    bool waits = rawnode_conf_change_pending(rn->raw) ||
                 rawnode_transfer_pending(rn->raw);

    for (size_t i = 0; i < m->entries.len; i++) {
        waits = waits || majority_awaits(rn, m->entries.items[i]);
    }
    return waits;
}

static int step_change(struct raftnode *rn, const struct raft_message *m)
{
    struct raft_message filtered = *m;
    int rc;

    filtered.entries = (struct raft_entries){};
    for (size_t i = 0; i < m->entries.len; i++) {
        raft_entries_take(&filtered.entries,
                          members_filter_change(rn, m->entries.items[i]));
    }
    rc = rawnode_step(rn->raw, &filtered);
    rn->flow.arrived += rc < 0 ? 0 : flow_size(&filtered.entries);
    raft_entries_release(&filtered.entries);
    return rc;
}

/* A forwarded proposal that raft cannot take yet. For example, a membership
 * change has to wait until the previous change is applied. Otherwise raft would
 * replace it with an empty entry, and the sender would never get a result
 * [raft-rules CC-21]. */
struct parked {
    struct list link;
    uint64_t deadline; /* tick at which the proposal is dropped */
    struct raft_message m;
    size_t n_done;  /* entries of `m` that were proposed already */
    uint64_t bytes; /* how much this adds to rn->parked.write_bytes */
};

static struct parked *park(struct raftnode *rn, struct list *queue,
                           const struct raft_message *m)
{
    struct parked *p = xcalloc(1, sizeof(*p));

    raft_message_copy(&p->m, m);
    p->deadline = rn->now + rn->cfg.request_timeout_ticks;
    list_push_back(queue, &p->link);
    return p;
}

static void free_one_parked(struct parked *p)
{
    list_remove(&p->link);
    raft_message_release(&p->m);
    xfree(p);
}

void peer_messages_free_parked(struct raftnode *rn)
{
    list_splice(&rn->parked.changes, &rn->parked.writes);
    list_for_each_safe (it, &rn->parked.changes) {
        free_one_parked(container_of(it, struct parked, link));
    }
}

static void park_change(struct raftnode *rn, const struct raft_message *m)
{
    /* If the queue is full, we drop the change. Raft tolerates lost
     * messages. */
    if (rn->parked.n < PARKED_CONF_CHANGES_MAX) {
        (void)park(rn, &rn->parked.changes, m);
        rn->parked.n++;
    }
}

/* Check that the membership change `p` is still valid. The members may have
 * changed while it was waiting. */
static bool is_still_possible(const struct raftnode *rn, const struct parked *p)
{
    for (size_t i = 0; i < p->m.entries.len; i++) {
        const struct raft_entry *e = p->m.entries.items[i];

        if (e->type != RAFT_ENTRY_NORMAL && !membership_can_apply(rn, e)) {
            return false;
        }
    }
    return true;
}

void peer_messages_step_parked(struct raftnode *rn)
{
    list_for_each_safe (it, &rn->parked.changes) {
        struct parked *p = container_of(it, struct parked, link);

        if (p->deadline > rn->now) {
            if (change_has_to_wait(rn, &p->m)) {
                return;
            }
            bool may_be_logged =
                !requests_is_late(rn, &p->m) && is_still_possible(rn, p);
            int rc = may_be_logged ? step_change(rn, &p->m) : ERR_REFUSED;

            if (rc < 0) {
                log_debug(rn->lg, "parked membership change: %s", err_str(rc));
            }
        }
        rn->parked.n--;
        free_one_parked(p);
    }
}

/* --- writes from other members --- */

/* Count the entries against the leader's memory limit (flow_control.h), and
 * return how many of them fit. The first entry is always accepted. */
static size_t charge_entries(struct raftnode *rn, const struct raft_entries *v)
{
    size_t n = 0;
    bool has_room = true;

    while (n < v->len && has_room) {
        has_room = flow_charge(rn, v->items[n++]);
    }
    return n;
}

/* Propose the entries of `m`, starting at *n_done, and advance *n_done. A
 * leader stops early if applying more entries would take too much memory. */
static int step_write(struct raftnode *rn, const struct raft_message *m,
                      size_t *n_done)
{
    struct raft_message part = *m; /* shallow copy */
    bool is_stamped = m->entries.len > 0 && raftnode_is_leader(rn);
    int rc;

    if (*n_done > 0) {
        part.entries.items += *n_done;
        part.entries.len -= *n_done;
    }
    if (is_stamped) {
        part.entries.len = charge_entries(rn, &part.entries);
        rn->machine.stamp(rn->machine.ctx, part.entries.items,
                          part.entries.len);
    }
    rc = rawnode_step(rn->raw, &part);
    if (is_stamped && rc < 0) {
        rn->machine.stamp(rn->machine.ctx, nullptr, 0);
    }
    flow_on_proposed(rn);
    rn->flow.arrived += rc < 0 ? 0 : flow_size(&part.entries);
    *n_done += part.entries.len;
    return rc;
}

/* Propose forwarded writes, or queue them until the log has room. The queue is
 * limited, but it can only fill up if followers ignore flow control
 * (flow_control.h). */
static int take_write(struct raftnode *rn, const struct raft_message *m)
{
    uint64_t most = 2 * rn->cfg.window_bytes +
                    roster_size(&rn->roster) * RAFT_MAX_SIZE_PER_MSG;
    size_t n_done = 0;

    if (rn->parked.write_bytes == 0 && !write_wait_holds_forwarded(rn)) {
        int rc = step_write(rn, m, &n_done);

        if (rc < 0 || n_done == m->entries.len) {
            return rc;
        }
    }
    if (rn->parked.write_bytes >= most) {
        return ERR_PROPOSAL_DROPPED;
    }
    struct parked *p = park(rn, &rn->parked.writes, m);

    p->n_done = n_done;
    p->bytes = sizeof(*p) + flow_size(&m->entries);
    rn->parked.write_bytes += p->bytes;
    return 0;
}

bool peer_messages_step_write(struct raftnode *rn)
{
    if (rn->parked.write_bytes == 0) {
        return false;
    }
    struct parked *p =
        container_of(rn->parked.writes.next, struct parked, link);
    bool is_wanted = p->deadline > rn->now && !requests_is_late(rn, &p->m);

    if (is_wanted && write_wait_holds_forwarded(rn)) {
        return false;
    }
    if (is_wanted && step_write(rn, &p->m, &p->n_done) == 0 &&
        p->n_done < p->m.entries.len) {
        return true;
    }
    rn->parked.write_bytes -= p->bytes;
    free_one_parked(p);
    return true;
}

/* --- passing messages to raft --- */

/* Strip the entries that we have already committed from the start of an append.
 * Raft would otherwise ignore the whole message, including its new entries.
 * This can happen because a follower may commit entries on its own while the
 * leader is sending them again [raft-rules FC-1]. */
static void skip_committed(const struct raftnode *rn, struct raft_message *m)
{
    uint64_t commit = core_state(rn).hard.commit;

    if (m->index < commit && commit - m->index < m->entries.len) {
        size_t n = (size_t)(commit - m->index);

        m->log_term = m->entries.items[n - 1]->term;
        m->index = commit;
        m->entries.items += n;
        m->entries.len -= n;
    }
}

/* Pass a forwarded proposal to raft, or queue it if it has to wait. */
static int take_proposal(struct raftnode *rn, const struct raft_message *m)
{
    if (requests_is_late(rn, m)) {
        return 0; /* the sender will propose the entries again */
    }
    if (!raft_entries_change_members(m->entries.items, m->entries.len)) {
        return take_write(rn, m);
    }
    if (change_has_to_wait(rn, m)) {
        park_change(rn, m);
        return 0;
    }
    return step_change(rn, m);
}

/* Pass the leader's entries to raft, but only as many as we have memory for. */
static int take_append(struct raftnode *rn, struct raft_message *m)
{
    if (m->entries.len > 0) {
        skip_committed(rn, m);
        if (!flow_admits(rn, m)) {
            return 0; /* the leader will send the entries again */
        }
        rn->flow.arrived += flow_size(&m->entries);
        /* Forget our last acknowledgement. Otherwise is_repeated in wal_write.c
         * could drop our response to these entries as a duplicate. */
        rn->writer.acked.to = RAFT_NONE;
    }
    return rawnode_step(rn->raw, m);
}

/* Check a message and dispatch it by type. `m` must be a shallow copy, because
 * we may shorten its list of entries. */
static int step_screened(struct raftnode *rn, struct raft_message *m)
{
    int rc = screen(rn, m);

    if (rc < 0) {
        return rc;
    }
    policies_before_message(rn, m);
    switch (m->type) {
    case RAFT_MSG_SNAP:
        return snapshot_receive_take(rn, m);
    case RAFT_MSG_PROP:
        rc = take_proposal(rn, m);
        break;
    case RAFT_MSG_APP:
        rc = take_append(rn, m);
        break;
    case RAFT_MSG_TRANSFER_LEADER:
        rc = handover_take_claim(rn, m) ? 0 : rawnode_step(rn->raw, m);
        break;
    default:
        rc = rawnode_step(rn->raw, m);
        follower_on_message(rn, m);
        policies_after_message(rn, m);
        learners_on_message(rn, m);
        break;
    }
    if (rc < 0) {
        /* Errors are normal if there is no leader, or if the sender was
         * removed. */
        log_debug(rn->lg, "%s of member %" PRI_MEMBER ": %s",
                  raft_message_type_name(m->type), m->from, err_str(rc));
    }
    return 0;
}

int raftnode_step(struct raftnode *rn, const struct raft_message *m)
{
    /* Work on a shallow copy, so that we can drop entries from the message. */
    struct raft_message part = *m;

    if (rn->condition != RAFTNODE_RUNNING) {
        return ERR_STOPPED;
    }
    if (bootstrap_refuses(rn, m) || !admission_screen(rn, m) ||
        !rollback_screen(rn, m)) {
        return ERR_REFUSED;
    }
    if (rn->membership.is_joining && !join_guard_screen(rn, &part)) {
        return ERR_REFUSED;
    }
    return step_screened(rn, &part);
}

void raftnode_report_unreachable(struct raftnode *rn, uint64_t id)
{
    rawnode_report_unreachable(rn->raw, id);
    if (id == rn->soft.lead) {
        join_guard_on_loss(rn);
    }
}

void raftnode_report_snapshot(struct raftnode *rn, uint64_t id, bool ok)
{
    rawnode_report_snapshot(rn->raw, id,
                            ok ? SNAPSHOT_FINISH : SNAPSHOT_FAILURE);
}
