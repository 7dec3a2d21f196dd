/* Runs the jobs of a worker (see workers.h). Small log writes run on the loop's
 * thread, and all other jobs in a job pool. */

#include "src/host/workers.h"

#include "src/base/alloc.h"
#include "src/host/host.h"
#include "src/host/standby_thread.h"
#include "src/os/vfs.h"

/* Clear w->work first, because w->done may start another job. */
static void finish_worker_job(void *arg)
{
    struct worker *w = arg;

    w->work = nullptr;
    w->done(w->arg);
}

static void on_late_job(uv_async_t *h)
{
    struct worker *w = container_of(h, struct worker, late);

    standby_acquire_write(w->standby);
    finish_worker_job(w);
}

void worker_init_brief(struct worker *w, struct host *h, struct standby *sb)
{
    int rc;

    *w = (struct worker){.host = h, .pool = h->log_pool, .standby = sb};
    rc = uv_async_init(h->loop, &w->late, on_late_job);
    ASSERT(rc == 0);
}

void worker_close(struct worker *w, uv_close_cb cb)
{
    ASSERT(w->work == nullptr);
    uv_close((uv_handle_t *)&w->late, cb);
}

static void run_job(void *arg)
{
    struct worker *w = arg;

    w->has_failed = !host_try(w->host, w->work, w->arg, &w->why);
}

/* If the job ended with a fatal error, we do not call w->done, because it could
 * report success. */
static void on_job_done(void *arg)
{
    struct worker *w = arg;

    if (w->has_failed) {
        w->work = nullptr;
        host_break(w->host, w->why.text);
    } else {
        host_end_job(w->host, finish_worker_job, w);
    }
}

static void worker_run(void *ctx, bool brief, void (*work_fn)(void *arg),
                       void (*done)(void *arg), void *arg)
{
    struct worker *w = ctx;

    ASSERT(w->work == nullptr);
    ASSERT(w->host->log_pool != nullptr); /* the pools are still open */
    w->work = work_fn;
    w->done = done;
    w->arg = arg;
    w->is_due = brief && (w->standby != nullptr || w->may_block);
    if (w->is_due) {
        uv_stop(w->host->loop);
    } else {
        w->job =
            (struct pool_job){.work = run_job, .done = on_job_done, .arg = w};
        job_pool_add(w->pool, &w->job);
    }
}

struct raftnode_worker worker_seam(struct worker *w)
{
    return (struct raftnode_worker){.ctx = w, .run = worker_run};
}

struct closing {
    struct pool_job job;
    struct vfs_file *file;
};

static void close_file(void *arg)
{
    struct closing *c = arg;

    (void)vfs_close(c->file);
}

void worker_close_file(struct host *h, struct vfs_file *file)
{
    struct closing *c;

    if (h->work_pool == nullptr) { /* the host is closed */
        (void)vfs_close(file);
        return;
    }
    c = xcalloc(1, sizeof(*c));
    c->file = file;
    c->job = (struct pool_job){.work = close_file, .done = xfree, .arg = c};
    job_pool_add(h->work_pool, &c->job);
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
    run_job(w);
    on_job_done(w);
    return true;
}
