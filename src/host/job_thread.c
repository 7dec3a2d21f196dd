/* Running jobs on a thread of its own. */

#include "src/host/job_thread.h"

#include "src/net/http.h"

static void run_jobs(void *arg)
{
    struct job_thread *t = arg;

    uv_mutex_lock(&t->lock);
    while (!t->must_end) {
        struct list *it = list_pop_front(&t->waiting);
        struct thread_job *j;

        if (it == NULL) {
            uv_cond_wait(&t->changed, &t->lock);
            continue;
        }
        uv_mutex_unlock(&t->lock);
        j = container_of(it, struct thread_job, link);
        j->work(j->arg);
        uv_mutex_lock(&t->lock);
        list_push_back(&t->finished, it);
        (void)uv_async_send(&t->ended);
    }
    uv_mutex_unlock(&t->lock);
}

static void on_ended(uv_async_t *a)
{
    struct job_thread *t = container_of(a, struct job_thread, ended);
    struct list finished;
    struct list *it;

    list_init(&finished);
    uv_mutex_lock(&t->lock);
    list_splice(&finished, &t->finished);
    uv_mutex_unlock(&t->lock);
    while ((it = list_pop_front(&finished)) != NULL) {
        struct thread_job *j = container_of(it, struct thread_job, link);

        j->done(j->arg);
    }
}

int job_thread_open(struct job_thread *t, uv_loop_t *loop)
{
    int rc = uv_mutex_init(&t->lock);

    ASSERT(rc == 0);
    rc = uv_cond_init(&t->changed);
    ASSERT(rc == 0);
    list_init(&t->waiting);
    list_init(&t->finished);
    t->must_end = false;
    rc = http_start_thread(&t->thread, run_jobs, t);
    if (rc < 0) {
        uv_cond_destroy(&t->changed);
        uv_mutex_destroy(&t->lock);
        return rc;
    }
    rc = uv_async_init(loop, &t->ended, on_ended);
    ASSERT(rc == 0); /* the loop already has the descriptor for these handles */
    return 0;
}

void job_thread_add(struct job_thread *t, struct thread_job *j)
{
    uv_mutex_lock(&t->lock);
    list_push_back(&t->waiting, &j->link);
    uv_mutex_unlock(&t->lock);
    uv_cond_signal(&t->changed);
}

void job_thread_leave(struct job_thread *t)
{
    uv_mutex_lock(&t->lock);
    t->must_end = true;
    uv_mutex_unlock(&t->lock);
    uv_cond_signal(&t->changed);
    (void)uv_thread_join(&t->thread);
}

bool job_thread_run_rest(struct job_thread *t)
{
    struct list *it;
    bool has_jobs;

    while ((it = list_pop_front(&t->waiting)) != NULL) {
        struct thread_job *j = container_of(it, struct thread_job, link);

        j->work(j->arg);
        list_push_back(&t->finished, it);
    }
    has_jobs = !list_is_empty(&t->finished);
    on_ended(&t->ended);
    return has_jobs;
}

void job_thread_close(struct job_thread *t, uv_close_cb cb)
{
    job_thread_leave(t);
    ASSERT(list_is_empty(&t->waiting));
    ASSERT(list_is_empty(&t->finished));
    uv_cond_destroy(&t->changed);
    uv_mutex_destroy(&t->lock);
    uv_close((uv_handle_t *)&t->ended, cb);
}
