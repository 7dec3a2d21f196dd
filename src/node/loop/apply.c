/* Applies committed entries and snapshots, and answers the waiting requests.
 * src/node/members/membership.c applies the membership changes.
 *
 * Counterpart: etcd contrib/raftexample raft.go, publishEntries,
 * publishSnapshot; kvstore.go, readCommits. */

#include "src/node/loop/apply.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/node/loop/requests.h"
#include "src/node/loop/send.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/bootstrap.h"
#include "src/node/state.h"
#include "src/raft/confchange.h"

/* Remember the index at which each term starts. We put this list into
 * snapshots, so that a follower can tell whether a snapshot matches its log
 * [raft-rules FIT-1]. */
static void record_term(struct applying *a, struct entry_id id)
{
    if (a->n_terms > 0 && a->terms[a->n_terms - 1].term == id.term) {
        return;
    }
    if (a->n_terms == SNAPSHOT_TERMS_MAX) {
        a->n_terms--;
        memmove(a->terms, a->terms + 1, a->n_terms * sizeof(id));
    }
    a->terms[a->n_terms++] = id;
}

static void set_applied(struct raftnode *rn, uint64_t index, uint64_t term)
{
    rn->applying.term = term;
    record_term(&rn->applying, (struct entry_id){term, index});
    rn->applied = index;
}

int apply_replace_state(struct raftnode *rn, const struct raft_snapshot *snap,
                        struct machine_image *image, struct errmsg *em)
{
    struct raft_snapshot *head;
    int rc = rn->machine.adopt(rn->machine.ctx, snap, image, em);

    if (rc < 0) {
        return rc;
    }
    members_restore(rn, snap);
    rn->applying.n_terms = 0;
    for (size_t i = 0; i < snap->n_terms; i++) {
        record_term(&rn->applying, snap->terms[i]);
    }
    set_applied(rn, snap->index, snap->term);
    rn->newest.index = snap->index;
    rn->newest.bytes =
        raft_snapshot_preface_len(snap) + raft_snapshot_data_len(snap);
    rn->take.begun_at_bytes = rn->applying.bytes;
    rn->take.ticket = 0;
    rn->compaction.lacks_snapshot = false; /* the log now begins at `snap` */
    /* Raft needs only the metadata of the snapshot, not its content. */
    head = raft_snapshot_head(snap);
    rc = memory_storage_apply_snapshot(&rn->log, head);
    ASSERT(rc == 0);
    raft_snapshot_unref(head);
    return 0;
}

/* --- applying committed entries --- */

static void apply_change(struct raftnode *rn, const struct raft_entry *e)
{
    struct request *req;
    uint64_t id = 0;
    int rc = members_apply(rn, e, &id);

    req = proposals_applied(&rn->proposals, id, e->term);
    if (req == nullptr) {
        return;
    }
    if (rc == MEMBER_EXISTED) {
        rc = req->is_new ? ERR_MEMBER_URL_DIFFERS : 0;
    }
    raftnode_finish(rn, req, rc);
}

/* Return the feature level that the cluster must have reached before this entry
 * may be applied. */
static uint64_t required_level(const struct raftnode *rn,
                               const struct raft_entry *e)
{
    return command_is_one(raft_entry_data(e)) ? CLUSTER_LEVEL_COMMANDS
                                              : rn->machine.level;
}

/* Apply an entry that is not a membership change. Returns true if the entry is
 * only partly applied so far. */
static bool apply_normal(struct raftnode *rn, struct raft_entry *e)
{
    if (e->len == 0) {
        return false; /* a new leader's first entry, or a refused change */
    }
    if (command_kind_of(raft_entry_data(e)) == COMMAND_LEVEL) {
        bootstrap_begin_level(rn, e);
        return false;
    }
    if (rn->membership.identity.level < required_level(rn, e)) {
        bootstrap_fail_lists(rn);
        return false;
    }
    return rn->machine.apply(rn->machine.ctx, e, &rn->applying.items_left);
}

/* Apply an entry, or the next part of a long entry. Returns true if there is
 * more of it to apply. */
static bool apply_one_entry(struct raftnode *rn, struct raft_entry *e)
{
    switch (e->type) {
    case RAFT_ENTRY_NORMAL:
        return apply_normal(rn, e);
    case RAFT_ENTRY_CONF_CHANGE:
    case RAFT_ENTRY_CONF_CHANGE_V2:
        apply_change(rn, e);
        return false;
    default:
        raftnode_fail(rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 " is of the unknown type %" PRIu64,
                      e->index, e->type);
        return false;
    }
}

size_t apply_entries(struct raftnode *rn, struct raft_entry *const *entries,
                     size_t n)
{
    ASSERT(n > 0);
    for (size_t i = 0; i < n; i++) {
        struct raft_entry *e = entries[i];

        if (e->index <= rn->applied) {
            continue; /* already in the snapshot */
        }
        ASSERT(e->index == rn->applied + 1);
        if (rn->applying.items_left == 0) {
            return i;
        }
        rn->applying.is_half_done = apply_one_entry(rn, e);
        if (rn->applying.is_half_done) {
            rn->applying.items_left = 0;
            return i;
        }
        if (rn->condition == RAFTNODE_FAILED) {
            return i;
        }
        /* Large entries use up more of this turn's budget: one item per KiB. We
         * can only free log entries and old versions between turns, so a turn
         * must not apply too many bytes. */
        rn->applying.items_left -=
            min_size(rn->applying.items_left, 1 + e->len / KiB);
        set_applied(rn, e->index, e->term);
        rn->applying.bytes += sizeof(*e) + e->len;
        rn->flow.logged -= min_u64(rn->flow.logged, sizeof(*e) + e->len);
    }
    requests_repeat_lost(rn, entries[n - 1]->term);
    return n;
}

bool apply_is_possible(const struct raftnode *rn, const struct raft_entry *e)
{
    return e->type != RAFT_ENTRY_NORMAL
               ? membership_can_apply(rn, e)
               : e->len == 0 || rn->machine.can_apply(rn->machine.ctx, e);
}

/* --- the queue of committed entries --- */

static void free_apply(struct apply *p)
{
    list_remove(&p->link);
    raft_message_release(&p->m);
    xfree(p);
}

void apply_queue(struct raftnode *rn, struct raft_message *m, uint64_t after)
{
    struct apply *p = xcalloc(1, sizeof(*p));

    p->after = after;
    p->m = move_out(m);
    list_push_back(&rn->applying.queue, &p->link);
}

void apply_release(struct raftnode *rn)
{
    list_for_each_safe (it, &rn->applying.queue) {
        free_apply(container_of(it, struct apply, link));
    }
}

bool apply_progress(struct raftnode *rn)
{
    struct apply *p;
    const struct raft_entries *e;

    if (list_is_empty(&rn->applying.queue) || rn->applying.items_left == 0) {
        return false;
    }
    p = container_of(rn->applying.queue.next, struct apply, link);
    /* A membership change must not be applied until the commit index that
     * covers it is on disk (see ready_process). */
    if (p->after > rn->writer.durable_seq) {
        return false;
    }
    if (flow_holds_applying(rn)) {
        return false;
    }
    observe(&rn->cfg.observer, NODE_APPLY_BEGINS, 0);
    e = &p->m.entries;
    p->n_done += apply_entries(rn, e->items + p->n_done, e->len - p->n_done);
    observe(&rn->cfg.observer, NODE_APPLY_ENDS, 0);
    if (rn->condition == RAFTNODE_FAILED) {
        return false;
    }
    rn->last.applied = rn->now;
    if (p->n_done == e->len) {
        send_or_step(rn, p->m.responses, p->m.n_responses);
        free_apply(p);
    }
    return true;
}
