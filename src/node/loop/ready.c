/* Splits the work in a Ready among send.c, wal_write.c and apply.c.
 *
 * Counterpart: etcd-io/raft doc.go, "Usage with Asynchronous Storage Writes".
 * Differs: we merge appends into one write, and hold vote requests back until
 * our own vote is on disk (raft.h). */

#include "src/node/loop/ready.h"

#include "src/base/alloc.h"
#include "src/node/loop/apply.h"
#include "src/node/loop/send.h"
#include "src/node/loop/wal_write.h"
#include "src/node/policy/commit_delay.h"
#include "src/node/policy/sync_delay.h"
#include "src/node/state.h"

/* Remove and return the last message if it has `type`, otherwise return NULL.
 * Messages to the local storage are at the end of the array. */
static struct raft_message *pop_local(struct raft_ready *rd,
                                      enum raft_message_type type)
{
    if (rd->n_messages == 0 ||
        rd->messages[rd->n_messages - 1].type != (uint64_t)type) {
        return nullptr;
    }
    return &rd->messages[--rd->n_messages];
}

/* Move the vote requests from the Ready to the append `a`, so that we send them
 * only once our own vote is on disk (raft.h). If `a` is NULL, raft is repeating
 * earlier requests (rawnode_repeat_transfer), and we can send them at once. */
static void hold_votes(struct raft_ready *rd, struct append *a)
{
    size_t n = 0;

    for (size_t i = 0; i < rd->n_messages; i++) {
        struct raft_message *m = &rd->messages[i];

        if (m->type == RAFT_MSG_VOTE && a != nullptr) {
            if (a->held == nullptr) {
                a->held = xcalloc(rd->n_messages, sizeof(*a->held));
            }
            a->held[a->n_held++] = move_out(m);
        } else {
            move_up(&rd->messages[n++], m);
        }
    }
    rd->n_messages = n;
}

/* Report new entries and newly committed entries to cfg.observer. */
static void report_entries(const struct raftnode *rn,
                           const struct raft_message *to_write,
                           const struct raft_message *to_apply)
{
    const struct node_observer *o = &rn->cfg.observer;

    if (to_write != nullptr && to_write->entries.len > 0) {
        const struct raft_entries *v = &to_write->entries;

        observe(o, NODE_LOG_CUT, v->items[0]->index);
        observe(o, NODE_APPENDED, v->items[v->len - 1]->index);
    }
    if (to_apply != nullptr && to_apply->entries.len > 0) {
        const struct raft_entries *v = &to_apply->entries;

        observe(o, NODE_COMMITTED, v->items[v->len - 1]->index);
    }
}

void ready_process(struct raftnode *rn)
{
    struct append *a = nullptr;
    struct raft_message *to_apply;
    struct raft_message *to_write;
    struct raft_ready rd;
    bool changes_members;

    rawnode_ready(rn->raw, &rd);
    to_apply = pop_local(&rd, RAFT_MSG_STORAGE_APPLY);
    to_write = pop_local(&rd, RAFT_MSG_STORAGE_APPEND);
    report_entries(rn, to_write, to_apply);
    flow_on_ready(rn, to_write);
    /* Sync the commit index to disk before a membership change is applied.
     * Otherwise, this node could forget in a crash that a member was removed,
     * and wait for the vote of a member that no longer runs. */
    changes_members = to_apply != nullptr &&
                      raft_entries_change_members(to_apply->entries.items,
                                                  to_apply->entries.len);
    if (to_write != nullptr || changes_members) {
        a = write_queue(rn, to_write, rd.must_sync || changes_members);
    }
    if (to_apply != nullptr) {
        apply_queue(rn, to_apply, changes_members ? a->seq : 0);
    }
    hold_votes(&rd, a);
    if (a != nullptr) {
        sync_delay_update(rn, a);
    }
    send_now(rn, &rd);
    if (changes_members) {
        commit_delay_end(rn); /* tell a removed member while we still can */
    }
    for (size_t i = 0; i < rd.n_read_states; i++) {
        reads_confirmed(&rn->reads, &rd.read_states[i]);
    }
}
