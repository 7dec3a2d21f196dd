/* Writes raft's log to disk. Only one write runs at a time. Appends that arrive
 * in the meantime are queued, and go into the next write together.
 *
 *   begin_log_write    Merge the queued appends into one write, with one sync,
 *                      and submit it to the storage.
 *   on_log_written     The storage reports the result. If it had no space, the
 *                      appends are queued again. Other errors stop the node.
 *   finish_log_write   The entries, term and vote are durable; a commit index
 *                      alone is not synced. Only now send the messages that
 *                      depend on the write: acknowledgements, votes, and a
 *                      candidate's requests for votes. */

#include "src/node/loop/wal_write.h"

#include "src/base/alloc.h"
#include "src/node/loop/apply.h"
#include "src/node/loop/requests.h"
#include "src/node/loop/send.h"
#include "src/node/loop/snapshot_receive.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/commit_delay.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/sync_delay.h"
#include "src/node/state.h"

/* --- the queue --- */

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

struct append *write_queue(struct raftnode *rn, struct raft_message *m,
                           bool must_sync)
{
    struct append *a = xcalloc(1, sizeof(*a));

    a->seq = ++rn->writer.last_seq;
    a->must_sync = must_sync;
    if (m != nullptr) {
        a->m = move_out(m);
    }
    list_push_back(&rn->writer.queue, &a->link);
    return a;
}

void write_release(struct raftnode *rn)
{
    free_appends(&rn->writer.queue);
    free_appends(&rn->writer.writing);
    raft_entries_release(&rn->writer.entries);
}

/* --- beginning a write --- */

/* Return whether we can add `a` to the write that we are building. The entries
 * in one write must be consecutive. A snapshot from the leader needs a write to
 * itself. It also has to wait while we take a snapshot or apply a long
 * entry. */
static bool can_merge(const struct raftnode *rn, const struct append *a)
{
    const struct raft_entries *v = &rn->writer.entries;

    if (list_is_empty(&rn->writer.writing)) {
        return raft_snapshot_is_empty(a->m.snapshot) ||
               (!snapshot_take_is_open(rn) && !rn->applying.is_half_done);
    }
    return a->m.snapshot == nullptr &&
           (a->m.entries.len == 0 || v->len == 0 ||
            a->m.entries.items[0]->index == v->items[0]->index + v->len);
}

static void merge_append(struct raftnode *rn, struct raftnode_write *w,
                         const struct append *a)
{
    struct hard_state hs = {
        .term = a->m.term, .vote = a->m.vote, .commit = a->m.commit};

    if (!hard_state_is_empty(&hs)) {
        /* Never lower the commit index. merge_appends may have written a higher
         * one ahead of this append, to make a snapshot valid. */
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

/* The disk had no space for the current write. Put its appends back at the
 * front of the queue, so that we try again at the next tick. */
static void take_back_write(struct raftnode *rn)
{
    struct log_writer *w = &rn->writer;

    list_splice(&w->writing, &w->queue);
    list_splice(&w->queue, &w->writing);
    for (size_t i = 0;
         i < ENDED_NOTES_MAX && w->write.ended_notes[i] != nullptr; i++) {
        raftnode_end_note(rn, w->write.ended_notes[i]);
    }
    if (w->write.marker != nullptr) {
        rn->take.state = TAKE_SAVED;
    }
    raft_entries_reset(&w->entries);
    w->write = (struct raftnode_write){};
    w->phase = PHASE_IDLE;
    w->lacks_space = true;
    w->retry_at = rn->now + 1;
}

/* Called by the storage when the write has succeeded or failed. This may happen
 * before disk.submit returns, so we leave the rest to write_progress. */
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
    /* If the disk is full and we have just saved a snapshot, we first write
     * only the record that makes the snapshot valid. Then we can delete old
     * files to make room for the appends. */
    bool overtakes = rn->writer.lacks_space && rn->take.state == TAKE_SAVED;

    if (overtakes && rn->log.hard_state.commit < rn->take.snap->index) {
        w->hard_state = rn->log.hard_state;
        w->hard_state.commit = rn->take.snap->index;
    }
    while (!overtakes && !list_is_empty(&rn->writer.queue) &&
           w->snapshot == nullptr) {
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
    return w->n_entries == 0 && w->snapshot == nullptr &&
           w->marker == nullptr && w->ended_notes[0] == nullptr &&
           !w->must_sync && hard_state_is_empty(&w->hard_state);
}

/* Submit the queued appends as one write. Returns whether there was anything to
 * do. */
static bool begin_log_write(struct raftnode *rn)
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
        /* There is nothing to write, but there are responses to send. */
        rn->writer.phase = PHASE_WRITTEN;
        return true;
    }
    if (w->marker != nullptr) {
        rn->take.state = TAKE_MARKING;
    }
    rn->writer.phase = PHASE_WRITING;
    hung_disk_begin_write(rn);
    rn->disk.submit(rn->disk.ctx, w, on_log_written, rn);
    return true;
}

/* --- finishing a write --- */

/* Copy the finished write into the log in memory, and load its snapshot, if
 * any. */
static int update_memory(struct raftnode *rn)
{
    const struct raftnode_write *w = &rn->writer.write;
    struct errmsg em = {{0}};
    int rc;

    if (w->snapshot != nullptr) {
        rc = apply_replace_state(
            rn, w->snapshot, snapshot_receive_take_image(rn, w->snapshot), &em);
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

/* Return whether we have already sent the acknowledgement `m` in this tick. If
 * not, we remember it. We do allow it again in later ticks, in case the message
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
    send_or_step(rn, m, n_left);
}

static void finish_log_write(struct raftnode *rn)
{
    ASSERT(rn->writer.phase == PHASE_WRITTEN);
    if (update_memory(rn) < 0) {
        return;
    }
    rn->writer.phase = PHASE_IDLE;
    /* If we wrote only a snapshot's marker while appends were waiting, we do
     * not know yet whether they fit on the disk. */
    if (!list_is_empty(&rn->writer.writing) ||
        list_is_empty(&rn->writer.queue)) {
        rn->writer.lacks_space = false;
    }
    list_for_each_safe (it, &rn->writer.writing) {
        struct append *a = container_of(it, struct append, link);

        rn->writer.durable_seq = a->seq;
        list_remove(it);
        send_or_step(rn, a->held, a->n_held);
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
    if (rn->writer.write.marker != nullptr) {
        snapshot_take_marked(rn);
    }
    rn->writer.write = (struct raftnode_write){};
}

static bool has_something_to_write(const struct raftnode *rn)
{
    return !list_is_empty(&rn->writer.queue) || rn->take.state == TAKE_SAVED ||
           rn->writer.ended_notes[0] != nullptr;
}

bool write_progress(struct raftnode *rn)
{
    bool has_begun = rn->writer.phase == PHASE_IDLE &&
                     has_something_to_write(rn) && begin_log_write(rn);

    if (rn->writer.phase != PHASE_WRITTEN) {
        return has_begun;
    }
    finish_log_write(rn);
    return true;
}
