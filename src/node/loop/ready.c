/* The work that a Ready of raft requires: messages to send, entries and state
 * to write, entries to apply. make_progress in raftnode.c calls these
 * functions. Each entry passes through them in this order:
 *
 *   ready_process       Take the next Ready. Send the messages that need not
 *                       wait for the disk, so that the followers write at the
 *                       same time as this node. Queue the rest.
 *   ready_begin_write   Merge the queued appends into one write, with one sync,
 *                       and submit it to the storage. Its completion calls
 *                       on_log_written.
 *   ready_finish_write  The write is complete. Its entries, term and vote are
 *                       durable; a commit index alone is not synced. Only now
 *                       send the messages that depend on the write:
 *                       acknowledgements, votes, and a candidate's requests for
 *                       votes.
 *   ready_apply         Apply committed entries, which are durable on this node
 *                       by then, and answer the requests that made them.
 *
 * While a write is in progress, the appends of further Readys are queued for
 * the next write.
 *
 * Counterpart: etcd-io/raft doc.go, "Usage with Asynchronous Storage Writes".
 * Differs: appends are merged into one write, and vote requests are held
 * (raft.h). */

#include "src/node/loop/ready.h"

#include "proto/message_extras.h"
#include "src/base/alloc.h"
#include "src/node/loop/answers.h"
#include "src/node/loop/apply.h"
#include "src/node/loop/requests.h"
#include "src/node/loop/snapshot_send.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/commit_delay.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/sync_delay.h"
#include "src/node/state.h"

/* Return the contents of `m` and leave `m` empty. */
static struct raft_message move_out(struct raft_message *m)
{
    struct raft_message taken = *m;

    *m = (struct raft_message){0};
    return taken;
}

/* Move a message to an earlier position of its array, to fill a gap. */
static void move_up(struct raft_message *to, struct raft_message *from)
{
    if (to != from) {
        *to = move_out(from);
    }
}

static void free_append(struct append *a)
{
    for (size_t i = 0; i < a->n_held; i++) {
        raft_message_release(&a->held[i]);
    }
    xfree(a->held);
    raft_message_release(&a->m);
    xfree(a);
}

static void free_appends(struct list *l)
{
    list_for_each_safe (it, l) {
        list_remove(it);
        free_append(container_of(it, struct append, link));
    }
}

static void free_apply(struct apply *p)
{
    list_remove(&p->link);
    raft_message_release(&p->m);
    xfree(p);
}

void ready_release(struct raftnode *rn)
{
    free_appends(&rn->writer.queue);
    free_appends(&rn->writer.writing);
    list_for_each_safe (it, &rn->applying.queue) {
        free_apply(container_of(it, struct apply, link));
    }
    raft_entries_release(&rn->writer.entries);
}

/* --- taking a Ready from raft --- */

static struct append *queue_append(struct raftnode *rn, struct raft_message *m,
                                   bool must_sync)
{
    struct append *a = xcalloc(1, sizeof(*a));

    a->seq = ++rn->writer.last_seq;
    a->must_sync = must_sync;
    if (m != NULL) {
        a->m = move_out(m);
    }
    list_push_back(&rn->writer.queue, &a->link);
    return a;
}

static void queue_apply(struct raftnode *rn, struct raft_message *m,
                        uint64_t after)
{
    struct apply *p = xcalloc(1, sizeof(*p));

    p->after = after;
    p->m = move_out(m);
    list_push_back(&rn->applying.queue, &p->link);
}

/* Remove and return the last message if it has `type`, otherwise return NULL.
 * Messages to the local storage are at the end of the array. */
static struct raft_message *pop_local(struct raft_ready *rd,
                                      enum raft_message_type type)
{
    if (rd->n_messages == 0 ||
        rd->messages[rd->n_messages - 1].type != (uint64_t)type) {
        return NULL;
    }
    return &rd->messages[--rd->n_messages];
}

/* Hold the vote requests until `a` is durable (raft.h). Without `a` they are
 * repetitions, whose vote is durable already (rawnode_repeat_transfer). */
static void hold_votes(struct raft_ready *rd, struct append *a)
{
    size_t n = 0;

    for (size_t i = 0; i < rd->n_messages; i++) {
        struct raft_message *m = &rd->messages[i];

        if (m->type == RAFT_MSG_VOTE && a != NULL) {
            if (a->held == NULL) {
                a->held = xcalloc(rd->n_messages, sizeof(*a->held));
            }
            a->held[a->n_held++] = move_out(m);
        } else {
            move_up(&rd->messages[n++], m);
        }
    }
    rd->n_messages = n;
}

/* Return whether message `i` is a heartbeat that need not be sent, because a
 * later heartbeat goes to the same member. The later one confirms at least as
 * many reads. Announcements and other heartbeats do not replace each other. */
static bool is_outdated(const struct raft_ready *rd, size_t i)
{
    const struct raft_message *m = &rd->messages[i];

    for (size_t k = i + 1; m->type == RAFT_MSG_HEARTBEAT && k < rd->n_messages;
         k++) {
        if (rd->messages[k].type == RAFT_MSG_HEARTBEAT &&
            rd->messages[k].to == m->to &&
            (heartbeat_announced(&rd->messages[k]) == 0) ==
                (heartbeat_announced(m) == 0)) {
            return true;
        }
    }
    return false;
}

/* Send the messages that need not wait for the disk. snapshot_send.c sends each
 * MsgSnap. */
static void send_now(struct raftnode *rn, struct raft_ready *rd)
{
    size_t n = 0;

    for (size_t i = 0; i < rd->n_messages; i++) {
        struct raft_message *m = &rd->messages[i];

        if (is_outdated(rd, i) ||
            (m->type == RAFT_MSG_APP && snapshot_send_is_too_large(rn, m))) {
            raft_message_release(m);
            continue;
        }
        if (commit_delay_keep(rn, m)) {
            continue;
        }
        if (m->type == RAFT_MSG_READ_INDEX_RESP && !answers_fill_in(rn, m)) {
            continue;
        }
        if (m->type == RAFT_MSG_PROP) {
            requests_bind(rn, m);
            commit_delay_request(rn, m);
        }
        if (m->type == RAFT_MSG_READ_INDEX && m->from == rn->id) {
            read_index_set_accepts_announced(m,
                                             rn->peers.round_trip_us != NULL);
        }
        if (m->type == RAFT_MSG_HEARTBEAT_RESP) {
            /* A joining node must not become a voter yet. It rejects
             * heartbeats, because the leader promotes only members that accept
             * them. */
            heartbeat_resp_set_is_joining(m, rn->membership.is_joining);
            heartbeat_resp_set_has_watchers(m, rn->report.has_watchers);
            if (rn->report.has_watchers) {
                commit_delay_request(rn, m);
            }
        }
        if (m->type == RAFT_MSG_HEARTBEAT ||
            m->type == RAFT_MSG_HEARTBEAT_RESP) {
            stall_on_send(rn, m);
        } else if (m->type == RAFT_MSG_TIMEOUT_NOW) {
            timeout_now_set_is_by_operator(m, m->to == rn->handover.to);
        }
        if (m->type == RAFT_MSG_SNAP) {
            snapshot_send_hold(rn, m);
        } else {
            move_up(&rd->messages[n++], m);
        }
    }
    rd->n_messages = n;
    if (n > 0) {
        rn->peers.send(rn->peers.ctx, rd->messages, n);
    }
}

/* Report new entries and newly committed entries to cfg.observer. */
static void report_entries(const struct raftnode *rn,
                           const struct raft_message *to_write,
                           const struct raft_message *to_apply)
{
    const struct node_observer *o = &rn->cfg.observer;

    if (to_write != NULL && to_write->entries.len > 0) {
        const struct raft_entries *v = &to_write->entries;

        observe(o, NODE_LOG_CUT, v->items[0]->index);
        observe(o, NODE_APPENDED, v->items[v->len - 1]->index);
    }
    if (to_apply != NULL && to_apply->entries.len > 0) {
        const struct raft_entries *v = &to_apply->entries;

        observe(o, NODE_COMMITTED, v->items[v->len - 1]->index);
    }
}

void ready_process(struct raftnode *rn)
{
    struct append *a = NULL;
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
    changes_members =
        to_apply != NULL && raft_entries_change_members(to_apply->entries.items,
                                                        to_apply->entries.len);
    if (to_write != NULL || changes_members) {
        a = queue_append(rn, to_write, rd.must_sync || changes_members);
    }
    if (to_apply != NULL) {
        queue_apply(rn, to_apply, changes_members ? a->seq : 0);
    }
    hold_votes(&rd, a);
    if (a != NULL) {
        sync_delay_update(rn, a);
    }
    send_now(rn, &rd);
    if (changes_members) {
        commit_delay_end(rn); /* a removed member gets no later messages */
    }
    for (size_t i = 0; i < rd.n_read_states; i++) {
        reads_confirmed(&rn->reads, &rd.read_states[i]);
    }
}

/* --- writing the entries and state of a Ready --- */

/* Return whether `a` can be part of the current write. Entries in one write
 * must be consecutive. A snapshot from the leader needs its own write, and
 * waits while this node takes a snapshot or applies a long entry. */
static bool can_merge(const struct raftnode *rn, const struct append *a)
{
    const struct raft_entries *v = &rn->writer.entries;

    if (list_is_empty(&rn->writer.writing)) {
        return raft_snapshot_is_empty(a->m.snapshot) ||
               (!snapshot_take_is_open(rn) && !rn->applying.is_half_done);
    }
    return a->m.snapshot == NULL &&
           (a->m.entries.len == 0 || v->len == 0 ||
            a->m.entries.items[0]->index == v->items[0]->index + v->len);
}

static void merge_append(struct raftnode *rn, struct raftnode_write *w,
                         const struct append *a)
{
    struct hard_state hs = {
        .term = a->m.term, .vote = a->m.vote, .commit = a->m.commit};

    if (!hard_state_is_empty(&hs)) {
        /* A marker may have overtaken this append (merge_appends). */
        hs.commit = max_u64(hs.commit, rn->log.hard_state.commit);
        w->hard_state = hs;
    }
    raft_entries_append(&rn->writer.entries, a->m.entries.items,
                        a->m.entries.len);
    w->must_sync = w->must_sync || a->must_sync;
    if (!raft_snapshot_is_empty(a->m.snapshot)) {
        w->snapshot = a->m.snapshot;
    }
}

/* Queue the appends of a write again, after the storage had no space for it. */
static void take_back_write(struct raftnode *rn)
{
    struct log_writer *w = &rn->writer;

    list_splice(&w->writing, &w->queue);
    list_splice(&w->queue, &w->writing);
    for (size_t i = 0; i < ENDED_NOTES_MAX && w->write.ended_notes[i] != NULL;
         i++) {
        raftnode_end_note(rn, w->write.ended_notes[i]);
    }
    if (w->write.marker != NULL) {
        rn->take.state = TAKE_SAVED;
    }
    raft_entries_reset(&w->entries);
    w->write = (struct raftnode_write){0};
    w->phase = PHASE_IDLE;
    w->lacks_space = true;
    w->retry_at = rn->now + 1;
}

/* Called when the write is done, or has failed, possibly before disk.submit
 * returns. make_disk_progress then finishes the write. */
static void on_log_written(void *arg, int rc, bool fatal,
                           const struct errmsg *em)
{
    struct raftnode *rn = arg;

    ASSERT(rn->writer.phase == PHASE_WRITING);
    ASSERT(rc == 0 || rc == ERR_NO_SPACE || fatal);
    if (fatal) {
        raftnode_fail(rn, RAFTNODE_FAILED, "%s", em->text);
    } else if (rc < 0) {
        take_back_write(rn);
    } else {
        rn->writer.phase = PHASE_WRITTEN;
    }
}

/* Merge as many queued appends as possible into *w, which must be empty. */
static void merge_appends(struct raftnode *rn, struct raftnode_write *w)
{
    /* If the appends did not fit, a marker must first free old files. */
    bool overtakes = rn->writer.lacks_space && rn->take.state == TAKE_SAVED;

    if (overtakes && rn->log.hard_state.commit < rn->take.snap->index) {
        w->hard_state = rn->log.hard_state;
        w->hard_state.commit = rn->take.snap->index;
    }
    while (!overtakes && !list_is_empty(&rn->writer.queue) &&
           w->snapshot == NULL) {
        struct append *a =
            container_of(rn->writer.queue.next, struct append, link);

        if (!can_merge(rn, a)) {
            break;
        }
        list_remove(&a->link);
        list_push_back(&rn->writer.writing, &a->link);
        merge_append(rn, w, a);
    }
    w->entries = rn->writer.entries.items;
    w->n_entries = rn->writer.entries.len;
    w->marker = snapshot_take_marker(rn, w->hard_state.commit);
    memcpy(w->ended_notes, rn->writer.ended_notes, sizeof(w->ended_notes));
    memset(rn->writer.ended_notes, 0, sizeof(rn->writer.ended_notes));
}

static bool is_nothing(const struct raftnode_write *w)
{
    return w->n_entries == 0 && w->snapshot == NULL && w->marker == NULL &&
           w->ended_notes[0] == NULL && !w->must_sync &&
           hard_state_is_empty(&w->hard_state);
}

bool ready_begin_write(struct raftnode *rn)
{
    struct raftnode_write *w = &rn->writer.write;

    ASSERT(rn->writer.phase == PHASE_IDLE &&
           list_is_empty(&rn->writer.writing));
    /* Client writes may wait for others, to share a sync with them. */
    if (sync_delay_holds(rn) || rn->now < rn->writer.retry_at) {
        return false;
    }
    merge_appends(rn, w);
    sync_delay_restart(rn);
    if (is_nothing(w)) {
        if (list_is_empty(&rn->writer.writing)) {
            return false;
        }
        rn->writer.phase =
            PHASE_WRITTEN; /* nothing to write, only responses to send */
        return true;
    }
    if (w->marker != NULL) {
        rn->take.state = TAKE_MARKING;
    }
    rn->writer.phase = PHASE_WRITING;
    hung_disk_begin_write(rn);
    rn->disk.submit(rn->disk.ctx, w, on_log_written, rn);
    return true;
}

/* Copy the finished write into the log in memory, and load its snapshot, if
 * any. */
static int update_memory(struct raftnode *rn)
{
    const struct raftnode_write *w = &rn->writer.write;
    struct errmsg em = {{0}};
    int rc;

    if (w->snapshot != NULL) {
        rc = apply_replace_state(rn, w->snapshot, &em);
        if (rc < 0) {
            raftnode_fail(rn, RAFTNODE_FAILED,
                          "snapshot at index %" PRIu64 ": %s",
                          w->snapshot->index, em.text);
            return rc;
        }
        log_info(rn->lg, "restored from a snapshot at index %" PRIu64,
                 w->snapshot->index);
        requests_end_unknown(rn, w->snapshot->term);
        rn->flow.is_stale = true;
    }
    if (!hard_state_is_empty(&w->hard_state)) {
        memory_storage_set_hard_state(&rn->log, &w->hard_state);
    }
    memory_storage_append(&rn->log, w->entries, w->n_entries);
    identity_logged(rn, w->entries, w->n_entries);
    return 0;
}

/* Pass the messages for this node to raft, and send the others, in the given
 * order. */
static void deliver(struct raftnode *rn, const struct raft_message *m, size_t n)
{
    size_t i = 0;

    while (i < n) {
        size_t from = i;

        for (; i < n && m[i].to != rn->id; i++) {
        }
        if (i > from) {
            rn->peers.send(rn->peers.ctx, &m[from], i - from);
        }
        for (; i < n && m[i].to == rn->id; i++) {
            int rc = rawnode_step(rn->raw, &m[i]);

            /* ERR_STEP_PEER_NOT_FOUND: this node is no longer a member. */
            ASSERT(rc == 0 || rc == ERR_STEP_PEER_NOT_FOUND);
        }
    }
}

/* Return whether the acknowledgement `m` was already sent in this tick. If not,
 * record that it is sent now. It is repeated in later ticks, in case a message
 * was lost. */
static bool is_repeated(struct log_writer *w, const struct raft_message *m,
                        uint64_t now)
{
    struct acked a = {m->to, m->term, m->index, now};

    if (m->type != RAFT_MSG_APP_RESP || m->reject) {
        return false;
    }
    if (a.to == w->acked.to && a.term == w->acked.term &&
        a.index == w->acked.index && a.at == w->acked.at) {
        return true;
    }
    w->acked = a;
    return false;
}

static void send_responses(struct raftnode *rn, struct raft_message *m,
                           size_t n)
{
    size_t n_left = 0;

    for (size_t i = 0; i < n; i++) {
        if (m[i].to == rn->id || !is_repeated(&rn->writer, &m[i], rn->now)) {
            move_up(&m[n_left++], &m[i]);
        }
    }
    deliver(rn, m, n_left);
}

void ready_finish_write(struct raftnode *rn)
{
    ASSERT(rn->writer.phase == PHASE_WRITTEN);
    if (update_memory(rn) < 0) {
        return;
    }
    rn->writer.phase = PHASE_IDLE;
    rn->writer.lacks_space &=
        list_is_empty(&rn->writer.writing) && !list_is_empty(&rn->writer.queue);
    list_for_each_safe (it, &rn->writer.writing) {
        struct append *a = container_of(it, struct append, link);

        rn->writer.durable_seq = a->seq;
        list_remove(it);
        deliver(rn, a->held, a->n_held);
        send_responses(rn, a->m.responses, a->m.n_responses);
        free_append(a);
    }
    if (rn->now < rn->commit_delay.announce_until &&
        rn->writer.entries.len > 0) {
        commit_delay_announce(rn);
    }
    sync_delay_expect(rn);
    rn->flow.unstored -= flow_size(&rn->writer.entries);
    raft_entries_reset(&rn->writer.entries);
    if (rn->writer.write.marker != NULL) {
        snapshot_take_marked(rn);
    }
    rn->writer.write = (struct raftnode_write){0};
}

/* --- applying the entries of a Ready --- */

bool ready_apply(struct raftnode *rn)
{
    struct apply *p;
    const struct raft_entries *e;

    if (list_is_empty(&rn->applying.queue) || rn->applying.items_left == 0) {
        return false;
    }
    p = container_of(rn->applying.queue.next, struct apply, link);
    /* A membership change waits until its commit index is on disk. */
    if (p->after > rn->writer.durable_seq) {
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
        deliver(rn, p->m.responses, p->m.n_responses);
        free_apply(p);
    }
    return true;
}
