/* Goal: brief jobs run on the thread of the event loop, all others on the
 * thread pool, and the loop continues if a brief job hangs. Method: jobs that
 * record their thread, and one that ends only after the loop has continued. */

#include "src/host/workers.h"

#include "src/host/host.h"
#include "tests/lib/test.h"

struct job {
    uv_thread_t worked_on;
    uv_thread_t done_on;
    bool worked;
    bool done;
    uv_sem_t *goes_on; /* the job waits for it; may be NULL */
};

static uv_loop_t loop;
static struct host host = {.loop = &loop};
static struct standby standby;
static struct worker worker;
static struct raftnode_worker seam;

static void set_up(void **state)
{
    standby = (struct standby){0};
    assert_int_equal(uv_loop_init(&loop), 0);
    host.log_pool = job_pool_open(&loop, 1);
    worker_init_brief(&worker, &host, &standby);
    seam = worker_seam(&worker);
}

static void tear_down(void **state)
{
    job_pool_close(worker.pool);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

FIXTURE(set_up, tear_down);

static void work(void *arg)
{
    struct job *job = arg;

    if (job->goes_on != NULL) {
        uv_sem_wait(job->goes_on);
    }
    job->worked_on = uv_thread_self();
    job->worked = true;
}

static void done(void *arg)
{
    struct job *job = arg;

    assert_true(job->worked);
    assert_false(job->done);
    job->done_on = uv_thread_self();
    job->done = true;
    worker_close(&worker, NULL);
}

static bool is_here(const uv_thread_t *thread)
{
    uv_thread_t self = uv_thread_self();

    return uv_thread_equal(thread, &self) != 0;
}

/* Run the loop as event_loop.c does. */
static bool run_loop(void *arg)
{
    while (uv_run(&loop, UV_RUN_DEFAULT) != 0) {
        if (!worker_run_brief(&worker)) {
            return false;
        }
    }
    return true;
}

TEST(test_brief_job_stops_the_loop_and_runs_there)
{
    struct job job = {0};

    seam.run(seam.ctx, true, work, done, &job);
    assert_false(job.worked);
    standby_run(&standby, run_loop, NULL);
    assert_true(job.done);
    assert_true(is_here(&job.worked_on));
}

TEST(test_long_job_runs_on_the_pool)
{
    struct job job = {0};

    seam.run(seam.ctx, false, work, done, &job);
    standby_run(&standby, run_loop, NULL);
    assert_true(job.done);
    assert_false(is_here(&job.worked_on));
    assert_true(is_here(&job.done_on));
}

static void on_idle(uv_idle_t *h)
{
    uv_sem_post(h->data);
    uv_close((uv_handle_t *)h, NULL);
}

/* The job ends only after the loop has continued, which requires another
 * thread. That thread receives the end of the job, and ends the loop. */
TEST(test_loop_goes_on_while_a_brief_job_hangs)
{
    uv_sem_t goes_on;
    uv_idle_t idle;
    struct job job = {.goes_on = &goes_on};

    assert_int_equal(uv_sem_init(&goes_on, 0), 0);
    assert_int_equal(uv_idle_init(&loop, &idle), 0);
    idle.data = &goes_on;
    seam.run(seam.ctx, true, work, done, &job); /* stops the loop at once */
    assert_int_equal(uv_idle_start(&idle, on_idle), 0);
    standby_run(&standby, run_loop, NULL);
    assert_true(job.done);
    assert_true(is_here(&job.worked_on));
    assert_false(is_here(&job.done_on));
    uv_sem_destroy(&goes_on);
}

/* Each of these writes takes long enough for the standby to take over. */
#define SLOW_WRITES   8
#define SLOW_WRITE_MS (2 * STANDBY_MS + 5)

struct writes {
    unsigned n_written;
    unsigned n_done;
    uv_async_t busy; /* keeps waking the loop, as the job pools do */
};

static void write_slowly(void *arg)
{
    struct writes *w = arg;

    uv_sleep(SLOW_WRITE_MS);
    w->n_written++;
}

static void on_written(void *arg)
{
    struct writes *w = arg;

    assert_int_equal(w->n_written, ++w->n_done);
    if (w->n_done < SLOW_WRITES) {
        seam.run(seam.ctx, true, write_slowly, on_written, w);
        return;
    }
    uv_close((uv_handle_t *)&w->busy, nullptr);
    worker_close(&worker, nullptr);
}

static void on_busy(uv_async_t *h)
{
    assert_int_equal(uv_async_send(h), 0);
    uv_sleep(2);
}

/* A loop that is awake for another handle may find the end of a late job
 * without reading its wake-up descriptor again. That descriptor then does not
 * order the two threads, and ThreadSanitizer must still see what does. */
TEST(test_busy_loop_sees_what_a_late_job_has_written)
{
    struct writes w = {};

    /* libuv looks at its handles in the order of their creation, so ours must
     * come before the worker's. */
    worker_close(&worker, nullptr);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(uv_async_init(&loop, &w.busy, on_busy), 0);
    worker_init_brief(&worker, &host, &standby);

    assert_int_equal(uv_async_send(&w.busy), 0);
    seam.run(seam.ctx, true, write_slowly, on_written, &w);
    standby_run(&standby, run_loop, nullptr);
    assert_int_equal(w.n_done, SLOW_WRITES);
}
