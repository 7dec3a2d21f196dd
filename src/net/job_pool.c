/* Runs blocking jobs on threads (see job_pool.h). A thread takes a job from the
 * `waiting` list, runs it, and puts it on the `finished` list. It then wakes up
 * the loop, and on_wake calls the job's `done`. */

#include "src/net/job_pool.h"

#include <signal.h>

#include "src/base/alloc.h"

struct job_pool {
    uv_async_t wake; /* signalled when a job has ended, or needs a thread */
    uv_thread_t *threads;
    size_t n_threads;
    size_t threads_max;
    uv_thread_options_t options;
    size_t n_jobs;   /* jobs whose `done` was not called yet */
    bool is_closing; /* job_pool_close was called */

    uv_mutex_t lock; /* protects the fields below, and pool_job.has_begun */
    uv_cond_t changed;
    struct list waiting;  /* jobs that have not begun, oldest first */
    struct list finished; /* jobs whose `work` has returned */
    bool must_end;        /* tells the threads to exit */
};

/* --- threads --- */

/* Run the oldest waiting job. The caller holds the lock, which is released
 * while the job runs. */
static void run_next_job(struct job_pool *p)
{
    struct list *oldest = list_pop_front(&p->waiting);

    ASSERT(oldest != nullptr);
    struct pool_job *j = container_of(oldest, struct pool_job, link);

    j->has_begun = true;
    uv_mutex_unlock(&p->lock);
    j->work(j->arg);
    uv_mutex_lock(&p->lock);
    list_push_back(&p->finished, &j->link);
}

static void run_thread(void *arg)
{
    struct job_pool *p = arg;

    uv_mutex_lock(&p->lock);
    while (!p->must_end) {
        if (list_is_empty(&p->waiting)) {
            uv_cond_wait(&p->changed, &p->lock);
        } else {
            run_next_job(p);
            (void)uv_async_send(&p->wake);
        }
    }
    uv_mutex_unlock(&p->lock);
}

/* Start threads until there are `n`. They block all signals, so that the signal
 * handlers of the program run on the program's own threads. */
static int grow_to(struct job_pool *p, size_t n)
{
    sigset_t all;
    sigset_t before;
    int rc = 0;

    ASSERT(n <= p->threads_max);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    for (; p->n_threads < n; p->n_threads++) {
        rc = uv_thread_create_ex(&p->threads[p->n_threads], &p->options,
                                 run_thread, p);
        if (rc < 0) {
            break;
        }
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return rc;
}

static size_t threads_needed(const struct job_pool *p)
{
    return min_size(p->n_jobs, p->threads_max);
}

void job_pool_end_threads(struct job_pool *p)
{
    uv_mutex_lock(&p->lock);
    p->must_end = true;
    uv_mutex_unlock(&p->lock);
    uv_cond_broadcast(&p->changed);
    for (size_t i = 0; i < p->n_threads; i++) {
        (void)uv_thread_join(&p->threads[i]);
    }
    p->n_threads = 0;
}

/* --- work of the event loop --- */

static void run_waiting_jobs_here(struct job_pool *p)
{
    uv_mutex_lock(&p->lock);
    while (!list_is_empty(&p->waiting)) {
        run_next_job(p);
    }
    uv_mutex_unlock(&p->lock);
}

/* Call `done` for each finished job. Returns whether there were any. */
static bool report_finished_jobs(struct job_pool *p)
{
    struct list finished;
    struct list *it;

    list_init(&finished);
    uv_mutex_lock(&p->lock);
    list_splice(&finished, &p->finished);
    uv_mutex_unlock(&p->lock);
    if (list_is_empty(&finished)) {
        return false;
    }
    while ((it = list_pop_front(&finished)) != nullptr) {
        struct pool_job *j = container_of(it, struct pool_job, link);

        p->n_jobs--;
        j->done(j->arg);
    }
    return true;
}

static void free_pool(uv_handle_t *wake)
{
    AUTO_FREE struct job_pool *p = wake->data;

    uv_cond_destroy(&p->changed);
    uv_mutex_destroy(&p->lock);
    xfree(p->threads);
}

/* If there are no jobs left, stop keeping the loop alive. If job_pool_close has
 * been called, we can now free the pool. */
static void maybe_release_loop(struct job_pool *p)
{
    uv_handle_t *wake = (uv_handle_t *)&p->wake;

    if (p->n_jobs > 0 || uv_is_closing(wake)) {
        return;
    }
    uv_unref(wake);
    if (p->is_closing) {
        job_pool_end_threads(p);
        uv_close(wake, free_pool);
    }
}

/* We start threads here instead of in job_pool_add. During startup, they could
 * otherwise use up the system's thread limit before the process has created the
 * threads that it cannot do without. */
static void on_wake(uv_async_t *wake)
{
    struct job_pool *p = wake->data;

    if (p->n_threads < threads_needed(p)) {
        /* After an error, the jobs share the threads that exist. */
        (void)grow_to(p, threads_needed(p));
    }
    if (p->n_threads == 0) {
        run_waiting_jobs_here(p);
    }
    (void)report_finished_jobs(p);
    maybe_release_loop(p);
}

/* --- opening, using and closing a pool --- */

struct job_pool *job_pool_open(uv_loop_t *loop, size_t threads_max)
{
    struct job_pool *p = xcalloc(1, sizeof(*p));
    int rc;

    ASSERT(threads_max > 0);
    p->threads = xcalloc(threads_max, sizeof(*p->threads));
    p->threads_max = threads_max;
    list_init(&p->waiting);
    list_init(&p->finished);
    rc = uv_mutex_init(&p->lock);
    ASSERT(rc == 0);
    rc = uv_cond_init(&p->changed);
    ASSERT(rc == 0);
    rc = uv_async_init(loop, &p->wake, on_wake);
    ASSERT(rc == 0); /* the loop already has its wakeup descriptor */
    p->wake.data = p;
    uv_unref((uv_handle_t *)&p->wake);
    return p;
}

void job_pool_set_stack_size(struct job_pool *p, size_t bytes)
{
    ASSERT(p->n_threads == 0);
    p->options.flags = UV_THREAD_HAS_STACK_SIZE;
    p->options.stack_size = bytes;
}

int job_pool_start_threads(struct job_pool *p)
{
    return grow_to(p, p->threads_max);
}

void job_pool_add(struct job_pool *p, struct pool_job *j)
{
    ASSERT(!p->is_closing);
    p->n_jobs++;
    uv_ref((uv_handle_t *)&p->wake);
    uv_mutex_lock(&p->lock);
    j->has_begun = false;
    list_push_back(&p->waiting, &j->link);
    uv_mutex_unlock(&p->lock);
    uv_cond_signal(&p->changed);
    if (p->n_threads < threads_needed(p)) {
        (void)uv_async_send(&p->wake);
    }
}

bool job_pool_cancel(struct job_pool *p, struct pool_job *j)
{
    bool is_waiting;

    uv_mutex_lock(&p->lock);
    is_waiting = !j->has_begun;
    if (is_waiting) {
        list_remove(&j->link);
        p->n_jobs--;
    }
    uv_mutex_unlock(&p->lock);
    maybe_release_loop(p);
    return is_waiting;
}

void job_pool_close(struct job_pool *p)
{
    if (p != nullptr) {
        p->is_closing = true;
        maybe_release_loop(p);
    }
}

bool job_pool_finish_without_loop(struct job_pool *p)
{
    job_pool_end_threads(p);
    run_waiting_jobs_here(p);
    return report_finished_jobs(p);
}
