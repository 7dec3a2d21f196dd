/* Short log writes run in worker_run_brief, all other jobs in libuv's thread
 * pool or on a thread of the member. */

#include "src/host/workers.h"

#include "src/base/alloc.h"
#include "src/host/fence.h"
#include "src/host/host.h"
#include "src/os/vfs.h"
#include "src/host/standby.h"

void worker_init(struct worker *w, uv_loop_t *loop)
{
    *w = (struct worker){.loop = loop};
}

/* Clear w->work first, because w->done may start another job. */
static void finish_worker_job(void *arg)
{
    struct worker *w = arg;

    w->work = NULL;
    w->done(w->arg);
}

static void on_late_job(uv_async_t *h)
{
    finish_worker_job(container_of(h, struct worker, late));
}

void worker_init_brief(struct worker *w, uv_loop_t *loop, struct standby *sb)
{
    int rc;

    worker_init(w, loop);
    w->standby = sb;
    rc = uv_async_init(loop, &w->late, on_late_job);
    ASSERT(rc == 0);
}

void worker_close(struct worker *w, uv_close_cb cb)
{
    ASSERT(w->work == NULL);
    uv_close((uv_handle_t *)&w->late, cb);
}

static void run_pool_job(uv_work_t *req)
{
    struct worker *w = container_of(req, struct worker, req);

    w->work(w->arg);
}

static void on_pool_job_done(uv_work_t *req, int status)
{
    ASSERT(status == 0); /* jobs are never cancelled */
    finish_worker_job(container_of(req, struct worker, req));
}

static void run_own_job(void *arg)
{
    struct worker *w = arg;

    w->has_failed = !fence_run(w->work, w->arg, &w->why);
}

/* After a fatal error in the job, w->done must not report success. */
static void on_own_job_done(void *arg)
{
    struct worker *w = arg;

    if (w->has_failed) {
        w->work = NULL;
        host_break(w->host, w->why.text);
    } else {
        host_end_job(w->host, finish_worker_job, w);
    }
}

static void worker_run(void *ctx, bool brief, void (*work_fn)(void *arg),
                       void (*done)(void *arg), void *arg)
{
    struct worker *w = ctx;
    int rc;

    ASSERT(w->work == NULL);
    w->work = work_fn;
    w->done = done;
    w->arg = arg;
    w->is_due = brief && (w->standby != NULL || w->may_block);
    if (w->is_due) {
        uv_stop(w->loop);
    } else if (w->thread != NULL) {
        w->job = (struct thread_job){run_own_job, on_own_job_done, w, {0}};
        job_thread_add(w->thread, &w->job);
    } else {
        rc = uv_queue_work(w->loop, &w->req, run_pool_job, on_pool_job_done);
        ASSERT(rc == 0);
    }
}

struct raftnode_worker worker_seam(struct worker *w)
{
    return (struct raftnode_worker){.ctx = w, .run = worker_run};
}

struct closing {
    uv_work_t req;
    struct vfs_file *file;
};

static void close_file_on_pool(uv_work_t *req)
{
    (void)vfs_close(container_of(req, struct closing, req)->file);
}

static void on_file_closed(uv_work_t *req, int status)
{
    ASSERT(status == 0);
    xfree(container_of(req, struct closing, req));
}

void worker_close_file(uv_loop_t *loop, struct vfs_file *file)
{
    struct closing *c = xcalloc(1, sizeof(*c));
    int rc;

    c->file = file;
    rc = uv_queue_work(loop, &c->req, close_file_on_pool, on_file_closed);
    ASSERT(rc == 0);
}

bool worker_run_brief(struct worker *w)
{
    uint64_t wait;

    if (!w->is_due) {
        return true;
    }
    w->is_due = false;
    wait = standby_begin_wait(w->standby);
    w->work(w->arg);
    if (!standby_end_wait(w->standby, wait)) {
        (void)uv_async_send(&w->late);
        return false;
    }
    finish_worker_job(w);
    return true;
}

bool worker_run_here(struct worker *w)
{
    if (!w->is_due) {
        return false;
    }
    w->is_due = false;
    run_own_job(w);
    on_own_job_done(w);
    return true;
}
