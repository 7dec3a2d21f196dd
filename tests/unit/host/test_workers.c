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

/* Run the loop as turn.c does. */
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
