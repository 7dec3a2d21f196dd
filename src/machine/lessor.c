/* Counts down the leases and revokes them when they expire. Only the leader
 * does this.
 *
 * A lease may end late, but never early. Most renewals are not written to the
 * log, so by default a new leader gives each lease its full TTL again.
 *
 * If a lease has not been renewed for a while (QUIET_MS), we write its
 * remaining time to the log, and a new leader continues from there. Before we
 * renew such a lease, we must write its full TTL to the log again
 * (renewal_must_wait).
 *
 * lease_checkpoints.c stores these logged times.
 *
 * Each lease has a timer in the store's schedule (lease_schedule.h). A renewal
 * does not move the timer. We only reschedule it when it fires. A million
 * leases can need attention at once, for example after an election. We then
 * work through them as fast as the log accepts our entries, a limited number
 * per turn. Renewals, expiries and remaining times have separate queues, so
 * that they cannot hold each other up.
 *
 * Counterpart: etcd server/lease lessor.go, lease_queue.go, and its
 * checkpoints. */

#include "proto/command.h"
#include "src/base/endian.h"
#include "src/kv/lease_schedule.h"
#include "src/machine/state.h"

/* Maximum number of leases that we examine in one turn. */
#define LEASES_PER_TURN 16384

/* Maximum number of leases in one entry. */
#define LEASES_PER_ENTRY 1000

/* We stop proposing while this many leases are in entries that have not been
 * applied yet. Client writes queue up behind those entries, so this limits
 * their delay. */
#define UNAPPLIED_LEASES_MAX 8000

/* While a lease is not renewed, we log its remaining time at this interval.
 * Short leases use half their TTL instead. */
#define QUIET_MS 300000

/* We set lease_timer.end to this value when we find that the lease has expired.
 * From then on it cannot be renewed. */
#define EXPIRED UINT64_MAX

/* --- counting down leases --- */

static struct lease_schedule *schedule_of(struct kv_machine *m)
{
    return kvstore_lease_schedule(m->store);
}

/* Return whether we are in charge of the countdowns. That is the case once we
 * are the leader and have applied all entries from earlier terms. The first
 * call after that restarts the schedule. */
static bool is_running(struct kv_machine *m)
{
    struct lease_clock *c = &m->lease_clock;
    uint64_t term = raftnode_leading_term(m->rn);

    if (c->term != 0 && c->term != term) {
        c->term = 0;
    }
    if (c->term != term && raftnode_applied(m->rn).term == term &&
        kvstore_has_revisions(m->store)) {
        *c =
            (struct lease_clock){.term = term, .began_ms = clocks_steady_ms(m)};
        lease_schedule_restart(schedule_of(m));
    }
    return c->term != 0;
}

/* Return how long a lease may go without renewal before we log its remaining
 * time. */
static uint64_t quiet_ms(uint64_t ttl)
{
    return max_u64(1, min_u64(ttl * 1000 / 2, QUIET_MS));
}

/* Start counting down `left_ms` from the time `from`. We add a millisecond,
 * because `from` is rounded down and a lease must never end early. */
static void start_countdown(struct lease_timer *t, uint64_t from,
                            uint64_t left_ms)
{
    uint64_t ttl = kv_lease_of_timer(t).ttl;
    uint64_t after_quiet = ttl * 1000 - min_u64(quiet_ms(ttl), ttl * 1000);

    t->end = from + 1 + left_ms;
    t->log_at = t->end - min_u64(after_quiet, t->end);
}

/* Start a lease's countdown if we have not done so in this term, using the
 * remaining time from the log. A new leader needs a while to get through all
 * leases. So leases that existed before we took over count from that moment,
 * not from `now`. */
static void resume_countdown(struct kv_machine *m, struct lease_timer *t,
                             uint64_t now)
{
    if (t->end == 0) {
        struct kv_lease lease = kv_lease_of_timer(t);

        start_countdown(t, t->is_inherited ? m->lease_clock.began_ms : now,
                        lease_checkpoints_left_ms(m, &lease));
    }
}

/* Decide what, if anything, we need to write to the log for this lease. */
static enum lease_task task_of(const struct lease_timer *t, uint64_t now)
{
    if (t->end == EXPIRED || t->end <= now) {
        return LEASE_TASK_EXPIRY;
    }
    if (t->proposal == LEASE_PROPOSED_SOON) {
        return LEASE_TASK_RENEWAL;
    }
    /* Do not log a remaining time while a renewal is in flight. When the
     * renewal is applied, lessor_applied assumes that nothing was proposed
     * after it. */
    if (t->log_at <= now && t->proposal != LEASE_PROPOSED_RENEWAL) {
        return LEASE_TASK_REST;
    }
    return LEASE_TASK_NONE;
}

/* If the lease needs a log entry, put it into the matching queue. Otherwise set
 * its timer for the next time we need to look at it. */
static void examine_lease(struct kv_machine *m, struct lease_timer *t,
                          uint64_t now)
{
    resume_countdown(m, t, now);
    enum lease_task task = task_of(t, now);

    if (task == LEASE_TASK_NONE) {
        lease_schedule_at(schedule_of(m), t, t->log_at);
        return;
    }
    if (task == LEASE_TASK_EXPIRY) {
        t->end = EXPIRED;
    }
    lease_schedule_queue(schedule_of(m), t, task, kv_lease_of_timer(t).ttl);
}

/* --- writing leases to the log --- */

/* Return whether the entry grants a lease. If so, store its id in *id. */
static bool is_grant(const struct raft_entry *e, int64_t *id)
{
    struct bytes data = raft_entry_data(e);
    struct command c;

    if (command_kind_of(data) != COMMAND_GRANT ||
        command_decode(data, &c) < 0) {
        return false;
    }
    *id = c.grant.id;
    command_release(&c);
    return true;
}

/* Lease ids can be reused, so an unapplied entry may grant a new lease with the
 * same id as an old lease that we still have. Anything we proposed for the old
 * lease would then revoke or shorten the new one. To avoid that, we take the
 * old lease out of its queue until the next tick. */
static int put_off_granted(void *ctx, struct raft_entry *const *entries,
                           size_t n)
{
    struct kv_machine *m = ctx;

    for (size_t i = 0; i < n; i++) {
        int64_t id;

        if (!is_grant(entries[i], &id)) {
            continue;
        }
        struct lease_timer *t = kvstore_lease_timer(m->store, id);

        if (t != nullptr && t->proposal != LEASE_PROPOSED_EXPIRY) {
            lease_schedule_at(schedule_of(m), t, 0);
        }
    }
    return 0;
}

/* A group of leases that we write to the log in a single entry. */
struct lease_batch {
    enum lease_task task;
    uint64_t now;
    struct lease_timer *timers[LEASES_PER_ENTRY];
    size_t n;
};

/* Fill `b` with leases from the queue for b->task. We check each lease again,
 * because it may have been renewed or have expired while it was queued. */
static void take_due_leases(struct kv_machine *m, struct lease_batch *b)
{
    b->n = 0;
    for (size_t i = 0; i < LEASES_PER_ENTRY; i++) {
        struct lease_timer *t = lease_schedule_take(schedule_of(m), b->task);

        if (t == nullptr) {
            return;
        }
        if (task_of(t, b->now) == b->task) {
            b->timers[b->n++] = t;
        } else {
            examine_lease(m, t, b->now);
        }
    }
}

/* Return the time that we write to the log for a lease in `b`. That is the full
 * TTL for a renewal, and otherwise the remaining time. */
static uint64_t ms_to_log(const struct lease_batch *b,
                          const struct lease_timer *t)
{
    if (b->task == LEASE_TASK_RENEWAL) {
        return kv_lease_of_timer(t).ttl * 1000;
    }
    ASSERT(b->task == LEASE_TASK_REST);
    ASSERT(t->end > b->now);
    return t->end - b->now;
}

static bool propose_batch(struct kv_machine *m, const struct lease_batch *b)
{
    int64_t ids[LEASES_PER_ENTRY];
    uint64_t times[2 * LEASES_PER_ENTRY];
    struct command c = {
        .kind = COMMAND_REVOKE,
        .revoke = {.ids = ids, .term = m->lease_clock.term, .times = times},
    };

    /* Without a term, the entry would look like a client's revocation. */
    ASSERT(c.revoke.term != 0);
    for (size_t i = 0; i < b->n; i++) {
        struct kv_lease lease = kv_lease_of_timer(b->timers[i]);

        if (b->task == LEASE_TASK_EXPIRY) {
            ids[c.revoke.n++] = lease.id;
            continue;
        }
        times[c.revoke.n_times++] = (uint64_t)lease.id;
        times[c.revoke.n_times++] = ms_to_log(b, b->timers[i]);
    }
    return times_propose(m, &c);
}

/* Remember what we just proposed for this lease, and schedule its next
 * check. */
static void note_proposal(struct kv_machine *m, const struct lease_batch *b,
                          struct lease_timer *t)
{
    if (b->task == LEASE_TASK_EXPIRY) {
        /* We never propose to revoke a lease twice. The second entry could
         * revoke a new lease with this id. */
        t->proposal = LEASE_PROPOSED_EXPIRY;
        lease_schedule_retire(schedule_of(m), t);
        return;
    }
    if (b->task == LEASE_TASK_RENEWAL) {
        t->proposal = LEASE_PROPOSED_RENEWAL;
    } else {
        t->proposal = LEASE_PROPOSED_REST;
        t->log_at =
            min_u64(t->end, b->now + quiet_ms(kv_lease_of_timer(t).ttl));
    }
    lease_schedule_at(schedule_of(m), t, t->log_at);
}

/* Take a batch of leases from the queue for `task`, and propose them as one
 * entry. If raft refuses the entry, we look at these leases again on the next
 * tick. */
static void write_task(struct kv_machine *m, enum lease_task task, uint64_t now)
{
    struct lease_clock *c = &m->lease_clock;
    struct lease_batch b;

    b.task = task;
    b.now = now;
    take_due_leases(m, &b);
    if (b.n > 0 && !c->is_refused) {
        c->is_refused = !propose_batch(m, &b);
    }
    for (size_t i = 0; i < b.n; i++) {
        if (c->is_refused) {
            lease_schedule_at(schedule_of(m), b.timers[i], now);
        } else {
            note_proposal(m, &b, b.timers[i]);
            c->n_unapplied++;
        }
    }
}

/* Return whether any leases are queued for the log and we may propose more
 * entries now. */
static bool can_write_tasks(struct kv_machine *m)
{
    const struct lease_clock *c = &m->lease_clock;

    return !c->is_refused && c->n_unapplied < UNAPPLIED_LEASES_MAX &&
           lease_schedule_has_tasks(schedule_of(m));
}

/* Propose entries from the three queues in turn, until they are empty or we
 * have to wait. We also limit the number of rounds, because a round may only
 * reschedule leases without proposing anything. */
static void write_tasks(struct kv_machine *m)
{
    uint64_t now = clocks_steady_ms(m);

    if (raftnode_scan_unapplied(m->rn, m, put_off_granted) < 0) {
        m->lease_clock.is_refused = true;
    }
    for (size_t n = 0; n < UNAPPLIED_LEASES_MAX; n += LEASES_PER_ENTRY) {
        write_task(m, LEASE_TASK_RENEWAL, now);
        write_task(m, LEASE_TASK_EXPIRY, now);
        write_task(m, LEASE_TASK_REST, now);
        if (!can_write_tasks(m)) {
            return;
        }
    }
}

/* --- turns and ticks of the countdown --- */

static void examine_leases(struct kv_machine *m)
{
    struct lease_timer *t = lease_schedule_next(schedule_of(m));

    if (t == nullptr) {
        return;
    }
    uint64_t now = clocks_steady_ms(m);

    for (size_t n = 1; t != nullptr; n++) {
        examine_lease(m, t, now);
        if (n == LEASES_PER_TURN) {
            return;
        }
        t = lease_schedule_next(schedule_of(m));
    }
}

void lessor_turn(struct kv_machine *m)
{
    if (!is_running(m) || raftnode_is_ending(m->rn)) {
        return;
    }
    examine_leases(m);
    if (can_write_tasks(m)) {
        write_tasks(m);
    }
}

bool lessor_has_work(void *machine)
{
    struct kv_machine *m = machine;

    return m->lease_clock.term != 0 &&
           (lease_schedule_is_behind(schedule_of(m)) || can_write_tasks(m)) &&
           is_running(m) && !raftnode_is_ending(m->rn);
}

void lessor_tick(struct kv_machine *m)
{
    if (is_running(m)) {
        m->lease_clock.is_refused = false;
        lease_schedule_advance(schedule_of(m), clocks_steady_ms(m));
        lessor_turn(m);
    }
}

void lessor_applied(struct kv_machine *m, const struct command *c)
{
    struct lease_clock *clock = &m->lease_clock;

    if (clock->term == 0 || clock->term != c->revoke.term) {
        return;
    }
    clock->n_unapplied -=
        min_size(clock->n_unapplied, c->revoke.n + c->revoke.n_times / 2);
    for (size_t i = 0; i < c->revoke.n_times; i += 2) {
        struct lease_timer *t =
            kvstore_lease_timer(m->store, (int64_t)c->revoke.times[i]);

        if (t != nullptr && t->proposal == LEASE_PROPOSED_RENEWAL &&
            c->revoke.times[i + 1] == kv_lease_of_timer(t).ttl * 1000) {
            t->proposal = LEASE_PROPOSED_NOTHING;
        }
    }
}

/* --- queries for the remaining time of a lease --- */

/* Return whether a renewal has to wait. If the log may show less than the full
 * TTL for this lease, we must log the full TTL first. Otherwise a new leader
 * could end the lease too early.
 *
 * We only queue the lease here, so that all renewals in this turn can share one
 * entry. */
static bool renewal_must_wait(struct kv_machine *m, struct lease_timer *t)
{
    struct kv_lease lease = kv_lease_of_timer(t);

    if (t->proposal == LEASE_PROPOSED_NOTHING &&
        !lease_checkpoints_may_shorten(&lease)) {
        return false;
    }
    if (t->proposal == LEASE_PROPOSED_NOTHING ||
        t->proposal == LEASE_PROPOSED_REST) {
        t->proposal = LEASE_PROPOSED_SOON;
        lease_schedule_queue(schedule_of(m), t, LEASE_TASK_RENEWAL, lease.ttl);
    }
    return true;
}

uint64_t lessor_remaining(struct kv_machine *m, int64_t id, bool renews)
{
    bool counts = is_running(m);
    uint64_t now = clocks_steady_ms(m);
    struct lease_timer *t = kvstore_lease_timer(m->store, id);

    if (t == nullptr) {
        return LEASE_UNKNOWN;
    }
    if (!counts) {
        return LEASE_UNANSWERED;
    }
    resume_countdown(m, t, now);
    if (t->end == EXPIRED) {
        /* We cannot report the lease as gone yet. If we lose leadership before
         * the revocation is committed, the lease lives on. */
        return LEASE_UNANSWERED;
    }
    if (renews) {
        uint64_t ttl_ms = kv_lease_of_timer(t).ttl * 1000;

        if (renewal_must_wait(m, t)) {
            return LEASE_UNANSWERED;
        }
        start_countdown(t, now, ttl_ms);
        return ttl_ms;
    }
    return t->end <= now ? 0 : t->end - now;
}

/* Answer another member's question about the remaining time of a lease. The
 * first byte of the question is 1 if the lease must be renewed, otherwise 0.
 * The other 8 bytes are the lease id. */
bool lessor_answer(void *machine, struct bytes question,
                   uint8_t out[MACHINE_ANSWER_SIZE])
{
    bool renews = question.data[0] != 0;
    int64_t id = (int64_t)get_be(question.data + 1, 8);
    uint64_t left_ms = lessor_remaining(machine, id, renews);

    put_be(out, left_ms, 8);
    return left_ms != LEASE_UNANSWERED;
}
