/* Delays writes to the log so that they can share a sync (see sync_delay.h).
 * The states change as follows:
 *
 *   DELAY_NONE -> DELAY_ON    an append may wait, and we start the timer
 *   DELAY_ON   -> DELAY_OVER  the timer expires
 *   any        -> DELAY_OVER  an append must not wait
 *   any        -> DELAY_NONE  a write begins, and takes all queued appends
 *
 * The timer keeps running during a write, so no append is delayed by more than
 * --sync-delay. */

#include "src/node/policy/sync_delay.h"

#include "src/base/bounds.h"
#include "src/node/state.h"

/* Queues larger than this are written without a delay. */
#define DELAYED_BYTES_MAX MiB
/* We only wait for clients to come back if a sync takes at least this long. Our
 * timers are too coarse for anything shorter. */
#define SLOW_SYNC_NS 6000000
/* We score a point whenever the expected clients come back in time, and start
 * waiting for them at this score. Unrelated writes rarely reach it by
 * chance. */
#define RETURNS_NEEDED 4

/* Return whether all entries are client writes, which may wait. */
static bool has_only_writes(const struct raft_entries *v)
{
    for (size_t i = 0; i < v->len; i++) {
        if (v->items[i]->type != RAFT_ENTRY_NORMAL || v->items[i]->len == 0) {
            return false;
        }
    }
    return true;
}

/* Return whether the append only triggers acknowledgements, which can wait. A
 * rejection must go out at once, because the leader needs it to find out which
 * entries we are missing. */
static bool has_only_acknowledgements(const struct raft_message *m)
{
    for (size_t i = 0; i < m->n_responses; i++) {
        const struct raft_message *r = &m->responses[i];

        if (r->reject || (r->type != RAFT_MSG_APP_RESP &&
                          r->type != RAFT_MSG_STORAGE_APPEND_RESP)) {
            return false;
        }
    }
    return true;
}

/* Return whether `v` has the first entry of a new term. We do not delay that
 * entry, because a new leader cannot commit anything without it. */
static bool begins_new_term(struct raftnode *rn, const struct raft_entries *v)
{
    uint64_t last = memory_storage_last_index(&rn->log);
    uint64_t term;
    int rc = rn->log.base.ops->term(&rn->log.base, last, &term);

    ASSERT(rc == 0);
    return v->len > 0 && v->items[v->len - 1]->term != term;
}

static bool may_wait(struct raftnode *rn, const struct append *a)
{
    const struct hard_state *on_disk = &rn->log.hard_state;
    bool changes_vote = a->m.term != 0 && (a->m.term != on_disk->term ||
                                           a->m.vote != on_disk->vote);
    bool is_for_election =
        changes_vote || a->n_held > 0 || begins_new_term(rn, &a->m.entries);
    bool is_only_sync = a->must_sync && a->m.entries.len == 0;

    if (is_for_election || is_only_sync || a->m.snapshot != nullptr) {
        return false;
    }
    return has_only_writes(&a->m.entries) && has_only_acknowledgements(&a->m);
}

void sync_delay_update(struct raftnode *rn, const struct append *a)
{
    struct log_writer *w = &rn->writer;
    struct sync_delay *d = &w->delay;

    if (rn->cfg.sync_delay_ms + w->n_expected + w->n_returns == 0) {
        return;
    }
    w->n_returns += w->n_expected > 0 && a->m.entries.len >= w->n_expected;
    w->n_expected -= min_u64(w->n_expected, a->m.entries.len);
    d->bytes += raft_entries_size(a->m.entries.items, a->m.entries.len);
    if (!may_wait(rn, a) || d->bytes > DELAYED_BYTES_MAX) {
        d->state = DELAY_OVER;
    } else if (a->must_sync && d->state == DELAY_NONE &&
               rn->cfg.sync_delay_ms > 0) {
        d->state = DELAY_ON;
        rn->cfg.sync_timer.start(rn->cfg.sync_timer.ctx, rn->cfg.sync_delay_ms);
    }
}

/* Stop waiting for clients, and lower the score if some did not come back. A
 * single miss does not turn waiting off, because the members only get into a
 * common rhythm while all of them wait. */
static void stop_expecting(struct log_writer *w)
{
    w->n_returns -= w->n_expected > 0 ? min_u64(w->n_returns, 2) : 0;
    w->n_expected = 0;
}

void sync_delay_expect(struct raftnode *rn)
{
    struct log_writer *w = &rn->writer;
    uint64_t ns = rn->disk.syncs == nullptr ? 0 : rn->disk.syncs->last_ns;

    if (ns < SLOW_SYNC_NS) {
        w->n_returns = w->n_expected = 0;
    } else if (w->entries.len > 0 && rn->cfg.sync_delay_ms == 0 &&
               w->entries.items[0]->index <= rn->applied + 1) {
        stop_expecting(w);
        w->n_returns = min_u64(w->n_returns, UINT64_C(2) * RETURNS_NEEDED);
        w->n_expected = w->entries.len;
        rn->cfg.sync_timer.start(
            rn->cfg.sync_timer.ctx,
            min_u64(ns * 2 / 3 / 1000000, rn->cfg.tick_ms));
    }
}

bool sync_delay_holds(const struct raftnode *rn)
{
    const struct log_writer *w = &rn->writer;
    bool expects = w->n_expected > 0 && w->n_returns >= RETURNS_NEEDED;

    return w->delay.state == (expects ? DELAY_NONE : DELAY_ON) &&
           !rn->is_draining;
}

void sync_delay_restart(struct raftnode *rn)
{
    rn->writer.delay = (struct sync_delay){
        .state = list_is_empty(&rn->writer.queue) ? DELAY_NONE : DELAY_OVER};
}

void raftnode_on_sync_timer(struct raftnode *rn)
{
    stop_expecting(&rn->writer);
    if (rn->writer.delay.state == DELAY_ON) {
        rn->writer.delay.state = DELAY_OVER;
    }
}
