/* Taking and keeping a lock are both loops over small steps. A step renews the
 * lease if that is due, and otherwise sends the request that the state calls
 * for. If there is nothing to send, we watch the keys, and renew the lease
 * while the watch is open.
 *
 * This is how a holder spends the default TTL, counted from its last renewal:
 *
 *   0 s     3 s                    10 s        13 s      15 s
 *   |-------|----------------------|-----------|---------|
 *           renew, at any member   stop gently by force  the lease may end */

#include "src/client/cluster_lock.h"

#include <time.h>

#include "src/base/text.h"
#include "src/client/watch_follow.h"
#include "src/client/lease_calls.h"
#include "src/kv/lease_id.h"
#include "src/os/platform.h"

/* If we may not wait for the lock at all, we still give the cluster this long
 * to answer. It also limits how long we try to free a lock. */
#define ANSWER_MS 5000

/* We cannot watch for the end of a lease without keys, so we ask this often. */
#define NAP_MS 200

#define LOOK_MS 60000 /* least time between two reads during a watch */

/* After a restore we wait for one TTL, but at most this long. A holder that can
 * reach the cluster needs far less to learn of it, and there is nothing that an
 * operator could delete to end this wait. */
#define RESTORE_WAIT_MAX_MS 15000

/* A revision can put a restore up to 9 s too late, and clocks differ. If it is
 * further ahead of our clock than this, it tells us nothing. */
#define RESTORE_AHEAD_MAX_S 60

/* What an attempt returns if our lease has ended. For retrier_repeat this is a
 * success, because no other member would tell us anything else. */
#define LEASE_IS_GONE 1

void cluster_lock_init(struct cluster_lock *l, struct retrier *cluster,
                       const struct cluster_lock_options *o)
{
    *l = (struct cluster_lock){.cluster = cluster, .o = *o};
    lock_keys_init(&l->keys, o->name);
    /* With a short TTL, a member that hangs must not use up all our time. */
    cluster->patience_ms = min_u64(cluster->patience_ms, o->ttl_s * 1000 / 8);
}

void cluster_lock_release(struct cluster_lock *l)
{
    lock_keys_release(&l->keys);
    buf_release(&l->holder);
    buf_release(&l->predecessor.owner);
    buf_release(&l->view.obstacle);
    buf_release(&l->view.holder);
}

/* --- times --- */

static uint64_t renewal_due_ms(const struct cluster_lock *l)
{
    return l->renewed_ms + l->ttl_ms / 5;
}

static bool is_renewal_due(const struct cluster_lock *l)
{
    return platform_uptime_ms() >= renewal_due_ms(l);
}

/* Return the time at which we stop trying to reach the cluster. */
static uint64_t patience_ends_ms(const struct cluster_lock *l)
{
    return l->is_held ? l->renewed_ms + l->ttl_ms * 2 / 3 : l->give_up_ms;
}

uint64_t cluster_lock_grace_ms(const struct cluster_lock *l)
{
    return l->ttl_ms / 5;
}

uint64_t cluster_lock_deadline_ms(const struct cluster_lock *l)
{
    ASSERT(l->is_held);
    return patience_ends_ms(l) + cluster_lock_grace_ms(l);
}

/* --- restores --- */

/* A restored cluster continues at a revision that is the time of the restore in
 * microseconds (src/machine/revision_bump.c). Return that time in seconds.
 * For a cluster that was never restored, we get a time in 1970. */
static int64_t restored_at_s(uint64_t revision)
{
    return (int64_t)(revision / 1000000);
}

/* Begin a wait if our new view shows that the cluster may have forgotten a
 * holder. `before` is the revision of our previous view, or 0. A cluster whose
 * machines were set back to older images only shows by a lower revision. */
static void note_restore(struct cluster_lock *l, uint64_t before)
{
    uint64_t wait_ms = min_u64(l->ttl_ms, RESTORE_WAIT_MAX_MS);
    int64_t at_s = restored_at_s(l->view.revision);
    int64_t age_s = (int64_t)time(nullptr) - at_s;
    bool is_recent =
        age_s >= -RESTORE_AHEAD_MAX_S && age_s <= (int64_t)(wait_ms / 1000);

    if ((is_recent && at_s != restored_at_s(before)) ||
        l->view.revision < before) {
        l->not_before_ms = platform_uptime_ms() + wait_ms;
    }
}

/* --- attempts, which retrier_repeat sends to one member after another --- */

static int note_lease(int rc)
{
    return rc == ERR_LEASE_NOT_FOUND ? LEASE_IS_GONE : rc;
}

static int try_grant(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;
    uint64_t sent_ms = platform_uptime_ms();
    struct granted_lease lease;
    int rc = lease_call_grant(&l->cluster->to, l->o.ttl_s, &lease, em);

    if (rc == 0) {
        lock_keys_set_lease(&l->keys, lease.id);
        l->ttl_ms = lease.ttl_s * 1000;
        l->renewed_ms = sent_ms;
        l->is_in_queue = false;
        l->is_view_current = false;
    }
    return rc;
}

static int try_renewal(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;
    uint64_t sent_ms = platform_uptime_ms();
    int rc = lease_call_renew(&l->cluster->to, l->keys.lease, em);

    if (rc < 0) {
        return note_lease(rc);
    }
    l->renewed_ms = sent_ms;
    if (l->is_held) {
        l->o.on_renewed(l->o.ctx);
    }
    return 0;
}

static enum lock_write choose_write(const struct cluster_lock *l)
{
    if (!l->is_in_queue) {
        return LOCK_WRITE_TICKET;
    }
    return l->is_view_current ? LOCK_WRITE_NAME : LOCK_WRITE_NOTHING;
}

/* Read the lock's state again. If our view is still current, it must be our
 * turn, so we also try to write NAME. Members may fail for a long time before
 * one answers, so we renew the lease between attempts. */
static int try_look(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;
    uint64_t before = l->view.revision;
    int rc = is_renewal_due(l) ? try_renewal(l, em) : 0;

    if (rc != 0) {
        return rc;
    }
    rc = lock_call_look(&l->cluster->to, &l->keys, choose_write(l), &l->view,
                        em);
    if (rc == 0) {
        note_restore(l, before);
        l->is_in_queue = true;
        l->is_view_current = true;
    }
    return note_lease(rc);
}

/* Leave l->predecessor.lease set only if the lock was deleted under a holder
 * whose lease still exists. */
static int try_predecessor(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;
    struct lock_predecessor *p = &l->predecessor;
    int rc = is_renewal_due(l) ? try_renewal(l, em) : 0;
    struct lease_times times;

    if (rc == 0 && p->lease == 0) {
        rc = lock_call_find_predecessor(&l->cluster->to, &l->keys, p, em);
    }
    if (rc != 0 || p->lease == 0) {
        return rc;
    }
    rc = lease_call_times(&l->cluster->to, p->lease, &times, em);
    if (rc == 0 && times.granted_s == 0) {
        p->lease = 0;
    }
    return rc;
}

static int try_grant_reservation(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;
    struct granted_lease lease;
    int rc = lease_call_grant(&l->cluster->to, l->o.at_least_s, &lease, em);

    if (rc == 0) {
        l->keys.reservation = lease.id;
    }
    return rc;
}

static int try_restart_reservation(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;

    return note_lease(
        lease_call_renew(&l->cluster->to, l->keys.reservation, em));
}

/* If we have held the lock, our reservation takes over. Otherwise no job has
 * run, and we cancel it. */
static int try_leave_reservation(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;
    const struct endpoint *to = &l->cluster->to;

    return note_lease(l->is_held
                          ? lock_call_hand_to_reservation(to, &l->keys, em)
                          : lease_call_revoke(to, l->keys.reservation, em));
}

static int try_revoke(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;

    return note_lease(lease_call_revoke(&l->cluster->to, l->keys.lease, em));
}

/* Returns 0, LEASE_IS_GONE, or an error of retrier_repeat. */
static int repeat(struct cluster_lock *l, retrier_attempt *attempt,
                  struct errmsg *em)
{
    return retrier_repeat(l->cluster, patience_ends_ms(l), attempt, l, em);
}

/* --- watching --- */

/* Return when we have something else to do than to watch. */
static uint64_t next_duty_ms(const struct cluster_lock *l)
{
    return min_u64(renewal_due_ms(l), patience_ends_ms(l));
}

struct lock_watch {
    struct cluster_lock *l;
    struct buf obstacle; /* that of the view with which we began */
    uint64_t look_ms;    /* when we next read the lock */
};

/* A watch can fail without a sign, for example in a proxy that hangs. So now
 * and then we read the lock, while the watch stays open. Returns whether the
 * watch is still the right one. */
static bool is_view_unchanged(struct lock_watch *w, struct errmsg *em)
{
    struct cluster_lock *l = w->l;
    uint64_t revision = l->view.revision;
    uint64_t fence = l->view.fence;

    w->look_ms = platform_uptime_ms() + LOOK_MS;
    return repeat(l, try_look, em) == 0 && l->view.has_ticket &&
           l->view.revision >= revision && l->view.fence == fence &&
           bytes_equal(buf_bytes(&l->view.obstacle), buf_bytes(&w->obstacle));
}

/* Implements follow.on_due. If the renewal fails, we end the watch. The next
 * step then tries again, and reports the error. */
static int renew_during_watch(void *ctx, uint64_t *due_ms, struct errmsg *em)
{
    struct lock_watch *w = ctx;
    struct cluster_lock *l = w->l;

    l->is_view_current = false;
    if (platform_uptime_ms() >= patience_ends_ms(l) ||
        repeat(l, try_renewal, em) != 0 ||
        (platform_uptime_ms() >= w->look_ms && !is_view_unchanged(w, em))) {
        return FOLLOW_STOP;
    }
    *due_ms = next_duty_ms(l);
    return 0;
}

/* Wait until the view may be out of date: our ticket changes, or the obstacle
 * does, or NAME if there is no obstacle. A watch that fails is no error,
 * because the next look shows what we have missed. Returns 0 or ERR_STOPPED. */
static int watch(struct cluster_lock *l, struct errmsg *em)
{
    struct lock_watch w = {.l = l, .look_ms = platform_uptime_ms() + LOOK_MS};

    buf_append(&w.obstacle, l->view.obstacle.data, l->view.obstacle.len);
    const struct bytes keys[] = {
        buf_bytes(w.obstacle.len > 0 ? &w.obstacle : &l->keys.name),
        buf_bytes(&l->keys.ticket)};
    struct follow f = {.cluster = l->cluster,
                       .source = follow_keys,
                       .keys = keys,
                       .n_keys = ARRAY_LEN(keys),
                       .revision = l->view.revision,
                       .due_ms = next_duty_ms(l),
                       .on_due = renew_during_watch,
                       .ctx = &w};
    int rc = follow_run(&f, em);

    buf_release(&w.obstacle);
    l->is_view_current = false;
    return rc == ERR_STOPPED ? rc : 0;
}

/* --- waiting for our turn --- */

static void announce(struct cluster_lock *l, enum lock_wait reason,
                     const char *why, const char *whom)
{
    if (l->announced != reason) {
        l->announced = reason;
        l->o.on_wait(l->o.ctx, why, whom);
    }
}

/* Prepare to wait for l->holder. Returns false if our time is over. */
static bool may_wait(struct cluster_lock *l, enum lock_wait reason,
                     uint64_t until_ms)
{
    if (platform_uptime_ms() >= until_ms) {
        return false;
    }
    announce(l, reason, "is taken: waiting for ", buf_cstr(&l->holder));
    l->has_waited = true;
    l->give_up_ms = until_ms;
    return true;
}

/* Sleep for a moment, after which we look again. Returns 0 or ERR_STOPPED. */
static int nap(struct cluster_lock *l, struct errmsg *em)
{
    l->is_view_current = false;
    return retrier_sleep(l->cluster, NAP_MS, em);
}

static int wait_for_obstacle(struct cluster_lock *l, uint64_t until_ms,
                             struct errmsg *em)
{
    buf_reset(&l->holder);
    buf_append_str(&l->holder, buf_cstr(&l->view.holder));
    return may_wait(l, LOCK_WAIT_HOLDER, until_ms) ? watch(l, em) : ERR_CHANGED;
}

static int wait_for_predecessor(struct cluster_lock *l, uint64_t until_ms,
                                struct errmsg *em)
{
    buf_reset(&l->holder);
    buf_printf(&l->holder,
               "%s, whose lock was deleted, but whose job may run until its "
               "lease %s ends",
               buf_cstr(&l->predecessor.owner),
               lease_id_text_of(l->predecessor.lease).text);
    return may_wait(l, LOCK_WAIT_PREDECESSOR, until_ms) ? nap(l, em)
                                                        : ERR_CHANGED;
}

static int wait_after_restore(struct cluster_lock *l, struct errmsg *em)
{
    announce(l, LOCK_WAIT_RESTORE, "may still be in use: waiting for ",
             "the end of any job from before the restore of the cluster");
    l->give_up_ms = max_u64(l->give_up_ms, l->not_before_ms + ANSWER_MS);
    return nap(l, em);
}

/* --- taking the lock --- */

static int refuse_data(const struct cluster_lock *l, struct errmsg *em)
{
    AUTO_BUF name = {};

    text_put_shown(&name, buf_bytes(&l->keys.name));
    (void)errmsg_text(em, 0, "%s holds data that never expires",
                      buf_cstr(&name));
    return errmsg_add_advice(em, ERR_REFUSED,
                             ": give the lock another name, or delete the key "
                             "if it is a lock that was taken without a TTL");
}

/* No key is in our way. Write NAME, unless an earlier job may still run. */
static int claim(struct cluster_lock *l, uint64_t until_ms, struct errmsg *em)
{
    if (platform_uptime_ms() < l->not_before_ms) {
        return wait_after_restore(l, em);
    }
    int rc = repeat(l, try_predecessor, em);

    if (rc == 0 && l->predecessor.lease != 0) {
        return wait_for_predecessor(l, until_ms, em);
    }
    if (rc == 0 && l->o.at_least_s > 0 && l->keys.reservation == 0) {
        rc = repeat(l, try_grant_reservation, em);
    }
    return rc == 0 ? repeat(l, try_look, em) : rc;
}

/* NAME is ours, but writing it may have taken long. The reservation counts from
 * the start of the job, which should also have most of the TTL ahead of it. */
static int begin_holding(struct cluster_lock *l, struct errmsg *em)
{
    int rc =
        l->keys.reservation != 0 ? repeat(l, try_restart_reservation, em) : 0;

    if (rc == 0 && is_renewal_due(l)) {
        rc = repeat(l, try_renewal, em);
    }
    l->is_held = rc == 0;
    return rc;
}

/* Take one step towards the lock. Returns 0 or an error, or LEASE_IS_GONE if we
 * have lost a lease or our ticket. */
static int advance(struct cluster_lock *l, uint64_t until_ms, struct errmsg *em)
{
    if (l->keys.lease == 0) {
        return repeat(l, try_grant, em);
    }
    if (!l->is_view_current) {
        return repeat(l, try_look, em);
    }
    if (!l->view.has_ticket) {
        return LEASE_IS_GONE;
    }
    if (l->view.is_data) {
        return refuse_data(l, em);
    }
    if (l->view.is_incomplete) {
        return errmsg_text(em, ERR_TOO_LARGE,
                           "too many keys begin with the name of the lock: "
                           "choose a name that is not a folder of data");
    }
    if (l->view.obstacle.len > 0) {
        return wait_for_obstacle(l, until_ms, em);
    }
    return l->view.fence == 0 ? claim(l, until_ms, em) : begin_holding(l, em);
}

/* Give up our leases, so that no key of ours is in anybody's way. */
static int give_up_leases(struct cluster_lock *l, uint64_t until_ms,
                          struct errmsg *em)
{
    int rc;

    /* We go on if this fails, because a reservation ends by itself. */
    if (l->keys.reservation != 0) {
        rc = retrier_repeat(l->cluster, until_ms, try_leave_reservation, l, em);
        if (rc == ERR_STOPPED) {
            return rc;
        }
    }
    rc = retrier_repeat(l->cluster, until_ms, try_revoke, l, em);
    if (rc < 0) {
        return rc;
    }
    l->keys.lease = 0;
    l->keys.reservation = 0;
    return 0;
}

/* Leave the queue after a step has returned `rc`, so that we join it again at
 * its end. A restored cluster may have our leases too, so we revoke them there.
 */
static int start_over(struct cluster_lock *l, int rc, struct errmsg *em)
{
    do {
        if (rc == ERR_NEW_CLUSTER) {
            retrier_accept_new_cluster(l->cluster);
        }
        rc = l->keys.lease != 0 ? give_up_leases(l, l->give_up_ms, em) : 0;
    } while (rc == ERR_NEW_CLUSTER);
    return rc;
}

int cluster_lock_take(struct cluster_lock *l, uint64_t until_ms,
                      struct errmsg *em)
{
    l->give_up_ms = max_u64(until_ms, platform_uptime_ms() + ANSWER_MS);
    while (!l->is_held) {
        int rc = advance(l, until_ms, em);

        if (rc == LEASE_IS_GONE || rc == ERR_NEW_CLUSTER) {
            rc = start_over(l, rc, em);
        }
        if (rc < 0) {
            /* If the last read has failed, we rely on the previous view. */
            bool is_late = l->has_waited && platform_uptime_ms() >= until_ms;

            return is_late ? ERR_CHANGED : rc;
        }
    }
    return 0;
}

/* --- keeping and leaving the lock --- */

int cluster_lock_explain_delay(const struct cluster_lock *l, struct errmsg *em)
{
    const char *why = l->cluster->trouble.why.text;

    return errmsg_text(em, ERR_TIMED_OUT, "it was not renewed in time%s%s",
                       *why == '\0' ? "" : ": ", why);
}

/* Watch our keys until something happens, and check that they are still ours.
 * Returns 0 if they are. */
static int hold(struct cluster_lock *l, struct errmsg *em)
{
    uint64_t fence = l->view.fence;
    int rc = watch(l, em);

    if (rc < 0) {
        return rc;
    }
    if (platform_uptime_ms() >= patience_ends_ms(l)) {
        return cluster_lock_explain_delay(l, em);
    }
    /* A refusal is no reason to end the job early. The members may be busy. */
    do {
        rc = repeat(l, try_look, em);
    } while (rc < 0 && rc != ERR_STOPPED && rc != ERR_NEW_CLUSTER &&
             platform_uptime_ms() < patience_ends_ms(l));
    if (rc == ERR_NEW_CLUSTER) {
        retrier_accept_new_cluster(l->cluster);
        return errmsg_text(em, ERR_CHANGED,
                           "the cluster has been restored or replaced");
    }
    if (rc < 0) {
        return errmsg_prefix(em, rc, "it was not renewed in time");
    }
    if (rc == LEASE_IS_GONE || l->view.fence != fence || !l->view.has_ticket) {
        return errmsg_text(em, ERR_CHANGED,
                           "somebody has deleted or overwritten its keys");
    }
    return 0;
}

int cluster_lock_keep(struct cluster_lock *l, struct errmsg *em)
{
    int rc;

    ASSERT(l->is_held);
    do {
        rc = hold(l, em);
    } while (rc == 0);
    return rc == ERR_STOPPED ? 0 : rc;
}

int cluster_lock_leave(struct cluster_lock *l, struct errmsg *em)
{
    if (l->keys.lease == 0) {
        return 0;
    }
    /* Once the lease has run out, there is nothing left to gain. */
    uint64_t until_ms =
        min_u64(platform_uptime_ms() + ANSWER_MS, l->renewed_ms + l->ttl_ms);
    int rc = give_up_leases(l, until_ms, em);

    l->is_held = false;
    return rc;
}
