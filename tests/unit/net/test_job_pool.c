/* Goal: a pool runs every job that is not cancelled, whatever threads it gets,
 * and reports it in the event loop. Method: jobs that record their order and
 * their threads, and jobs that block until the test releases them. */

#include "src/net/job_pool.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/test.h"

#define N_JOBS 20
#define USER   61378 /* an unused user id; root has no limit of threads */

struct record {
    struct pool_job job;
    bool blocks; /* the job posts `begun`, and waits for `released` */
    bool has_worked;
    uv_thread_t worked_on;
    int done; /* position in the order of all reports, from 1 */
};

static uv_loop_t loop;
static uv_sem_t begun;
static uv_sem_t released;
static int n_done;

static void set_up(void **state)
{
    n_done = 0;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_sem_init(&begun, 0), 0);
    assert_int_equal(uv_sem_init(&released, 0), 0);
}

static void tear_down(void **state)
{
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&begun);
    uv_sem_destroy(&released);
}

FIXTURE(set_up, tear_down);

static void work(void *arg)
{
    struct record *r = arg;

    if (r->blocks) {
        uv_sem_post(&begun);
        uv_sem_wait(&released);
    }
    r->worked_on = uv_thread_self();
    r->has_worked = true;
}

static void done(void *arg)
{
    ((struct record *)arg)->done = ++n_done;
}

static void add(struct job_pool *p, struct record *r)
{
    r->job = (struct pool_job){.work = work, .done = done, .arg = r};
    job_pool_add(p, &r->job);
}

static bool has_worked_here(const struct record *r)
{
    uv_thread_t self = uv_thread_self();

    return r->has_worked && uv_thread_equal(&r->worked_on, &self) != 0;
}

TEST(test_one_thread_runs_jobs_in_order)
{
    struct job_pool *p = job_pool_open(&loop, 1);
    struct record records[N_JOBS] = {0};

    for (int i = 0; i < N_JOBS; i++) {
        add(p, &records[i]);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    for (int i = 0; i < N_JOBS; i++) {
        assert_true(records[i].has_worked);
        assert_false(has_worked_here(&records[i]));
        assert_int_equal(records[i].done, i + 1);
    }
    job_pool_close(p);
}

TEST(test_job_overtakes_a_blocked_one_which_outlasts_the_close)
{
    struct job_pool *p = job_pool_open(&loop, 2);
    struct record slow = {.blocks = true};
    struct record quick = {0};

    add(p, &slow);
    add(p, &quick);
    while (quick.done == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    job_pool_close(p);
    assert_int_not_equal(uv_run(&loop, UV_RUN_NOWAIT), 0);
    uv_sem_post(&released);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(slow.done, 2);
}

TEST(test_only_a_waiting_job_can_be_cancelled)
{
    struct job_pool *p = job_pool_open(&loop, 1);
    struct record running = {.blocks = true};
    struct record waiting = {0};

    assert_int_equal(job_pool_start_threads(p), 0);
    add(p, &running);
    add(p, &waiting);
    uv_sem_wait(&begun);
    assert_false(job_pool_cancel(p, &running.job));
    assert_true(job_pool_cancel(p, &waiting.job));
    uv_sem_post(&released);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(running.done, 1);
    assert_false(waiting.has_worked);
    assert_int_equal(waiting.done, 0);
    job_pool_close(p);
}

TEST(test_waiting_job_is_finished_without_the_loop)
{
    struct job_pool *p = job_pool_open(&loop, 1);
    struct record r = {0};

    add(p, &r);
    assert_true(job_pool_finish_without_loop(p));
    assert_true(has_worked_here(&r));
    assert_int_equal(r.done, 1);
    assert_false(job_pool_finish_without_loop(p));
    job_pool_close(p);
}

/* Return whether a job runs on the loop's thread after this process has lost
 * the right to start threads. */
static bool runs_job_without_threads(void)
{
    struct rlimit one_task = {1, 1};
    struct record r = {0};
    uv_loop_t own;

    if (uv_loop_init(&own) < 0 || setrlimit(RLIMIT_NPROC, &one_task) < 0) {
        return false;
    }
    if (geteuid() == 0 && setuid(USER) < 0) {
        return false;
    }
    struct job_pool *p = job_pool_open(&own, 2);
    int rc = job_pool_start_threads(p);

    add(p, &r);
    job_pool_close(p);
    (void)uv_run(&own, UV_RUN_DEFAULT);
    (void)uv_loop_close(&own);
    return rc == UV_EAGAIN && has_worked_here(&r) && r.done == 1;
}

TEST(test_system_allows_no_thread)
{
    pid_t child = fork();
    int status;

    assert_true(child >= 0);
    if (child == 0) {
        _exit(runs_job_without_threads() ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}
