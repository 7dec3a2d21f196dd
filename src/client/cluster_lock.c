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

#include <uv.h>

#include "src/base/alloc.h"
#include "src/client/key_calls.h"
#include "src/client/lease_calls.h"
#include "src/os/platform.h"

/* If we may not wait for the lock at all, we still give the cluster this long
 * to answer. It also limits how long we try to free a lock. */
#define ANSWER_MS 5000

/* The pause after a watch has failed, in case the next one fails too. */
#define WATCH_PAUSE_MS 100

/* What an attempt returns if our lease has ended. For roaming_repeat this is a
 * success, because no other member would tell us anything else. */
#define LEASE_IS_GONE 1

void cluster_lock_init(struct cluster_lock *l, struct roaming *cluster,
                       const struct cluster_lock_options *o)
{
    *l = (struct cluster_lock){.cluster = cluster, .o = *o};
    l->keys.owner = o->owner;
    key_put_name_for_curl(&l->keys.name, o->name);
    buf_append(&l->keys.queue, o->name.data, o->name.len);
    buf_append_byte(&l->keys.queue, '/');
    /* With a short TTL, a member that hangs must not use up all our time. */
    cluster->patience_ms = min_u64(cluster->patience_ms, o->ttl_s * 1000 / 8);
}

void cluster_lock_release(struct cluster_lock *l)
{
    buf_release(&l->keys.name);
    buf_release(&l->keys.queue);
    buf_release(&l->keys.ticket);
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

/* --- attempts, which roaming_repeat sends to one member after another --- */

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
    int rc = is_renewal_due(l) ? try_renewal(l, em) : 0;

    if (rc != 0) {
        return rc;
    }
    rc = lock_call_look(&l->cluster->to, &l->keys, choose_write(l), &l->view,
                        em);
    if (rc == 0) {
        l->is_in_queue = true;
        l->is_view_current = true;
    }
    return note_lease(rc);
}

static int try_revoke(void *ctx, struct errmsg *em)
{
    struct cluster_lock *l = ctx;

    return note_lease(lease_call_revoke(&l->cluster->to, l->keys.lease, em));
}

/* Returns 0, LEASE_IS_GONE, or an error of roaming_repeat. */
static int repeat(struct cluster_lock *l, roaming_attempt *attempt,
                  struct errmsg *em)
{
    return roaming_repeat(l->cluster, patience_ends_ms(l), attempt, l, em);
}

/* --- watching --- */

/* Return how long a watch may go on before we have something else to do. */
static uint64_t time_to_next_duty(const struct cluster_lock *l)
{
    uint64_t due_ms = min_u64(renewal_due_ms(l), patience_ends_ms(l));
    uint64_t now_ms = platform_uptime_ms();

    return due_ms > now_ms ? due_ms - now_ms : 1;
}

/* Implements call_limit.extend. If the renewal had to go to another member, we
 * end the watch, because its member has failed. We also end it if the renewal
 * fails altogether. The next step then tries again, and reports the error. */
static uint64_t renew_during_watch(void *ctx)
{
    struct cluster_lock *l = ctx;
    struct errmsg ignored;

    if (platform_uptime_ms() >= patience_ends_ms(l) ||
        repeat(l, try_renewal, &ignored) != 0 ||
        l->cluster->n_moves != l->watched_move) {
        return 0;
    }
    return time_to_next_duty(l);
}

/* Wait until the view may be out of date. A watch that fails is no error,
 * because the next look shows what we have missed. Returns 0 or ERR_STOPPED. */
static int watch(struct cluster_lock *l, struct errmsg *em)
{
    const struct call_limit limit = {.time_ms = time_to_next_duty(l),
                                     .wake_fd = l->cluster->limit.wake_fd,
                                     .extend = renew_during_watch,
                                     .ctx = l};
    struct endpoint to = l->cluster->to;
    char *url = xstrdup(to.url); /* a renewal may move on, and free to.url */

    to.url = url;
    to.limit = &limit;
    l->watched_move = l->cluster->n_moves;
    int rc = lock_call_watch(&to, &l->keys, &l->view, em);

    xfree(url);
    l->is_view_current = false;
    if (rc < 0 && rc != ERR_STOPPED && rc != ERR_TIMED_OUT) {
        uv_sleep(WATCH_PAUSE_MS);
    }
    return rc == ERR_STOPPED ? rc : 0;
}

/* --- taking the lock --- */

static int wait_for_obstacle(struct cluster_lock *l, uint64_t until_ms,
                             struct errmsg *em)
{
    const char *holder = buf_cstr(&l->view.holder);

    if (platform_uptime_ms() >= until_ms) {
        return ERR_CHANGED;
    }
    if (!l->has_waited) {
        l->has_waited = true;
        l->o.on_wait(l->o.ctx, holder);
    }
    l->give_up_ms = until_ms;
    return watch(l, em);
}

/* Take one step towards the lock. Returns 0, LEASE_IS_GONE or an error. */
static int advance(struct cluster_lock *l, uint64_t until_ms, struct errmsg *em)
{
    if (l->keys.lease == 0) {
        return repeat(l, try_grant, em);
    }
    if (!l->is_view_current) {
        return repeat(l, try_look, em);
    }
    if (!l->view.has_ticket) {
        /* Somebody has deleted our ticket. Revoke the lease, so that it does
         * not keep NAME for us. */
        int rc = repeat(l, try_revoke, em);

        return rc < 0 ? rc : LEASE_IS_GONE;
    }
    if (l->view.is_incomplete) {
        return errmsg_text(em, ERR_TOO_LARGE,
                           "too many keys begin with the name of the lock: "
                           "choose a name that is not a folder of data");
    }
    if (l->view.obstacle.len > 0) {
        return wait_for_obstacle(l, until_ms, em);
    }
    if (l->view.fence == 0) {
        return repeat(l, try_look, em);
    }
    /* The answer may have taken long, and the job should start with most of the
     * TTL ahead of it. */
    int rc = is_renewal_due(l) ? repeat(l, try_renewal, em) : 0;

    l->is_held = rc == 0;
    return rc;
}

int cluster_lock_take(struct cluster_lock *l, uint64_t until_ms,
                      struct errmsg *em)
{
    l->give_up_ms = max_u64(until_ms, platform_uptime_ms() + ANSWER_MS);
    while (!l->is_held) {
        int rc = advance(l, until_ms, em);

        if (rc == LEASE_IS_GONE) {
            l->keys.lease = 0; /* start again, at the end of the queue */
        } else if (rc < 0) {
            /* If the last read has failed, we rely on the previous view. */
            bool is_late = l->has_waited && platform_uptime_ms() >= until_ms;

            return is_late ? ERR_CHANGED : rc;
        }
    }
    return 0;
}

/* --- keeping and leaving the lock --- */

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
        return errmsg_text(em, ERR_TIMED_OUT, "it was not renewed in time");
    }
    /* A refusal is no reason to end the job early. The members may be busy. */
    do {
        rc = repeat(l, try_look, em);
    } while (rc < 0 && rc != ERR_STOPPED &&
             platform_uptime_ms() < patience_ends_ms(l));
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
    int rc = roaming_repeat(l->cluster, until_ms, try_revoke, l, em);

    l->keys.lease = 0;
    l->is_held = false;
    return rc < 0 ? rc : 0;
}
