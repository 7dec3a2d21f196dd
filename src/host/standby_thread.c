/* Runs a second thread that takes over the event loop if a write to disk hangs
 * (see standby_thread.h). The thread sleeps while there are no writes. */

#include "src/host/standby_thread.h"

#define STANDBY_NS (STANDBY_MS * UINT64_C(1000000))

/* Wait for STANDBY_MS, and return true if one write was in progress for that
 * whole time. If there was no write at all, we sleep until the next one
 * starts. */
static bool is_long(struct standby *sb)
{
    uint64_t seen = sb->n_waits;

    (void)uv_cond_timedwait(&sb->changed, &sb->lock, STANDBY_NS);
    if (sb->n_waits == seen && !sb->is_waiting) {
        sb->is_watching = false;
        while (!sb->is_waiting && !sb->has_ended) {
            uv_cond_wait(&sb->changed, &sb->lock);
        }
        sb->is_watching = true;
        return false;
    }
    return sb->n_waits == seen;
}

/* Wait until the thread that runs the event loop hangs in a write to disk, and
 * take over the loop. Returns false if the loop has ended. */
static bool standby_take_over(struct standby *sb)
{
    bool has_ended;

    uv_mutex_lock(&sb->lock);
    sb->is_watching = true;
    while (!sb->has_ended && !is_long(sb)) {
    }
    sb->is_watching = false;
    sb->is_waiting = false;
    has_ended = sb->has_ended;
    uv_mutex_unlock(&sb->lock);
    return !has_ended;
}

/* Run the event loop until it ends. Also return if the other thread has taken
 * over the loop during a slow write to disk. */
static void use_loop(struct standby *sb)
{
    if (sb->run(sb->arg)) {
        uv_mutex_lock(&sb->lock);
        sb->has_ended = true;
        uv_cond_signal(&sb->changed);
        uv_mutex_unlock(&sb->lock);
    }
}

static void stand_by(void *arg)
{
    while (standby_take_over(arg)) {
        use_loop(arg);
    }
}

void standby_run(struct standby *sb, bool (*run)(void *arg), void *arg)
{
    uv_thread_t other;
    int rc = uv_mutex_init(&sb->lock);

    ASSERT(rc == 0);
    rc = uv_cond_init(&sb->changed);
    ASSERT(rc == 0);
    sb->run = run;
    sb->arg = arg;
    rc = uv_thread_create(&other, stand_by, sb);
    ASSERT(rc == 0); /* the server ran threads_check at startup */
    use_loop(sb);
    stand_by(sb);
    (void)uv_thread_join(&other);
    uv_cond_destroy(&sb->changed);
    uv_mutex_destroy(&sb->lock);
}

uint64_t standby_begin_wait(struct standby *sb)
{
    uint64_t number;
    bool is_watched;

    uv_mutex_lock(&sb->lock);
    number = ++sb->n_waits;
    sb->is_waiting = true;
    is_watched = sb->is_watching;
    uv_mutex_unlock(&sb->lock);
    if (!is_watched) {
        uv_cond_signal(&sb->changed);
    }
    return number;
}

bool standby_end_wait(struct standby *sb, uint64_t number)
{
    bool is_mine;

    uv_mutex_lock(&sb->lock);
    /* If the other thread took over, it may be in a write of its own by now. We
     * must not clear is_waiting for that write. */
    is_mine = sb->is_waiting && sb->n_waits == number;
    sb->is_waiting = sb->is_waiting && !is_mine;
    uv_mutex_unlock(&sb->lock);
    return is_mine;
}

/* The other thread has told us of its write with uv_async_send, which already
 * orders its accesses before ours. But ThreadSanitizer cannot see the atomic
 * instructions inside libuv. So we take the lock that the other thread has
 * released after its write. A suppression would also hide real races. */
void standby_acquire_write(struct standby *sb)
{
    uv_mutex_lock(&sb->lock);
    uv_mutex_unlock(&sb->lock);
}
