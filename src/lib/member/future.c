/* Implements futures (future.h). The first half runs on the member's thread and
 * delivers results. The second half runs on the thread that waits. */

#include "src/lib/member/future.h"

#include "src/base/fatal.h"

#define MILLISECOND UINT64_C(1000000) /* in nanoseconds */

/* We put a result and its data into one block, so that the program can release
 * it with a single free(). */
struct copied_result {
    struct etcdraft_member_result r;
    alignas(max_align_t) char bytes[]; /* the answer, followed by r.why */
};

static struct etcdraft_member_result *copy_result(int error, const char *why,
                                                  struct bytes answer)
{
    size_t why_size = strlen(why) + 1;
    struct copied_result *c = xmalloc(sizeof(*c) + answer.len + why_size);

    if (answer.len > 0) {
        memcpy(c->bytes, answer.data, answer.len);
    }
    memcpy(c->bytes + answer.len, why, why_size);
    c->r = (struct etcdraft_member_result){.error = error,
                                           .why = c->bytes + answer.len,
                                           .data = c->bytes,
                                           .len = answer.len};
    return &c->r;
}

/* Build the result for a failed request. We report `error`, unless an attempt
 * may have taken effect. In that case we report ETCDRAFT_MEMBER_UNKNOWN. */
static struct etcdraft_member_result *
copy_failure(const struct etcdraft_member_future *f, int error, const char *why)
{
    bool is_unknown = !f->is_read && (f->is_in_flight || f->is_uncertain);

    return copy_result(is_unknown ? ETCDRAFT_MEMBER_UNKNOWN : error, why,
                       (struct bytes){});
}

static void free_future(struct etcdraft_member_future *f)
{
    uv_cond_destroy(&f->has_result);
    uv_mutex_destroy(&f->lock);
    xfree(f);
}

uintptr_t future_thread_number(void)
{
    static uintptr_t n_threads;
    static thread_local uintptr_t number;

    if (number == 0) {
        number = __atomic_add_fetch(&n_threads, 1, __ATOMIC_RELAXED);
    }
    return number;
}

/* --- delivering results --- */

/* Hand the result to the waiting thread. `f` may be freed at once, so do not
 * use it afterwards. */
static void deliver(struct etcdraft_member_future *f,
                    struct etcdraft_member_result *r)
{
    uv_mutex_lock(&f->lock);
    bool is_abandoned = f->is_abandoned;

    f->result = r;
    uv_cond_signal(&f->has_result);
    uv_mutex_unlock(&f->lock);
    if (is_abandoned) {
        xfree(r);
        free_future(f);
    }
}

void future_detach(struct call *c, const char *why)
{
    struct etcdraft_member_future *f = c->future;

    if (f != nullptr) {
        c->future = nullptr;
        c->done = nullptr;
        deliver(f, copy_failure(f, ETCDRAFT_MEMBER_ENDED, why));
    }
}

bool future_begin_attempt(struct etcdraft_member_future *f)
{
    uv_mutex_lock(&f->lock);
    bool may_begin = !f->is_abandoned;

    f->is_in_flight = may_begin;
    uv_mutex_unlock(&f->lock);
    return may_begin;
}

/* Record a failed attempt, and return whether there is time to try again.
 *
 * If the deadline passed during an attempt, we would have to report an unknown
 * outcome. So if we know that a write has had no effect so far, we only retry
 * if the next attempt is likely to finish in time. */
static bool record_failure(struct etcdraft_member_future *f,
                           const struct etcdraft_member_result *r)
{
    uint64_t now = uv_hrtime();
    uint64_t next_ns = now - f->began_ns + f->m->host.tick_ms * MILLISECOND;

    f->began_ns = now;
    uv_mutex_lock(&f->lock);
    f->is_uncertain |= r->error == ETCDRAFT_MEMBER_UNKNOWN;
    f->is_in_flight = false;
    (void)errmsg_text(&f->last_why, 0, "%s", r->why);
    bool has_time = !f->is_abandoned && (f->is_uncertain || f->is_read ||
                                         now + next_ns < f->until_ns);

    uv_mutex_unlock(&f->lock);
    return has_time;
}

/* A call with a future uses this as its `done` callback. We retry a failed
 * request if we can, and otherwise deliver the result. */
static void end_attempt(void *future, const struct etcdraft_member_result *r)
{
    struct etcdraft_member_future *f = future;

    if (r->error == 0 || r->error == ETCDRAFT_MEMBER_NO_ANSWER) {
        deliver(f,
                copy_result(r->error, r->why, (struct bytes){r->data, r->len}));
    } else if (!record_failure(f, r) || !etcdraft_member_repeat(r)) {
        deliver(f, copy_failure(f, r->error, r->why));
    }
}

void future_attach(struct call *c)
{
    struct etcdraft_member_future *f = xmalloc(sizeof(*f));

    *f = (struct etcdraft_member_future){
        .m = c->m,
        .n_forks = member_count_forks(),
        .is_read = c->begin == member_begin_read,
        .began_ns = uv_hrtime(),
        .until_ns = UINT64_MAX,
    };
    int rc = uv_mutex_init(&f->lock);

    ASSERT(rc == 0);
    rc = uv_cond_init(&f->has_result);
    ASSERT(rc == 0);
    *(struct etcdraft_member_future **)c->ctx = f;
    c->future = f;
    c->done = end_attempt;
    c->ctx = f;
}

/* --- waiting for a result --- */

/* Return whether this thread is inside a callback from any member. We can tell
 * because all callbacks, even on worker threads, run with a handler for fatal
 * errors installed (src/host/catch_fatal.h). */
static bool is_called_by_member(void)
{
    struct fatal_handler h = fatal_handler_set((struct fatal_handler){});

    (void)fatal_handler_set(h);
    return h.fn != nullptr;
}

static bool is_runner(const struct etcdraft_member *m)
{
    return __atomic_load_n(&m->runner, __ATOMIC_RELAXED) ==
           future_thread_number();
}

/* Wait for a result until the time `until_ns`, and return whether it has
 * arrived. The caller must hold f->lock. */
static bool wait_until(struct etcdraft_member_future *f, uint64_t until_ns)
{
    for (uint64_t now;
         f->result == nullptr && (now = uv_hrtime()) < until_ns;) {
        if (until_ns == UINT64_MAX) {
            uv_cond_wait(&f->has_result, &f->lock);
        } else {
            (void)uv_cond_timedwait(&f->has_result, &f->lock, until_ns - now);
        }
    }
    return f->result != nullptr;
}

/* Give up waiting for `f`, and return a failure for the program (see
 * copy_failure). */
static struct etcdraft_member_result *abandon(struct etcdraft_member_future *f,
                                              int error, const char *why)
{
    struct errmsg em;

    f->is_abandoned = true;
    (void)errmsg_text(&em, 0, "%s%s%s", why,
                      f->last_why.text[0] == '\0' ? "" : "; last attempt: ",
                      f->last_why.text);
    return copy_failure(f, error, em.text);
}

/* Wait for the result, with f->lock held.
 *
 * The thread that runs the member would wait for ever, so we refuse it. But we
 * do not refuse it at once, because it may just have started another thread to
 * take over the member. */
static struct etcdraft_member_result *
await_locked(struct etcdraft_member_future *f, int ms)
{
    uint64_t now = uv_hrtime();

    if (f->result != nullptr) {
        return f->result;
    }
    if (is_called_by_member()) {
        return abandon(f, ETCDRAFT_MEMBER_REFUSED,
                       "a function that a member calls cannot wait for a "
                       "result: pass a function as `done` instead");
    }
    if (ms >= 0) {
        f->until_ns = now + (uint64_t)ms * MILLISECOND;
    }
    if (is_runner(f->m) &&
        !wait_until(
            f, min_u64(f->until_ns, now + f->m->o.request_ms * MILLISECOND)) &&
        is_runner(f->m)) {
        return abandon(f, ETCDRAFT_MEMBER_REFUSED,
                       "the thread that runs the member cannot wait for a "
                       "result: wait on another thread");
    }
    return wait_until(f, f->until_ns)
               ? f->result
               : abandon(f, ETCDRAFT_MEMBER_NOT_DONE, "no result in time");
}

struct etcdraft_member_result *
etcdraft_member_await(struct etcdraft_member_future *f, int ms)
{
    /* We are in a child of fork(). Do not touch the lock, because a thread in
     * the parent may have held it. */
    if (f->n_forks != member_count_forks()) {
        return copy_result(ETCDRAFT_MEMBER_UNKNOWN,
                           "the request belongs to the parent of this process",
                           (struct bytes){});
    }
    uv_mutex_lock(&f->lock);
    struct etcdraft_member_result *r = await_locked(f, ms);
    bool is_abandoned = f->is_abandoned;

    uv_mutex_unlock(&f->lock);
    if (!is_abandoned) {
        free_future(f);
    }
    return r;
}
