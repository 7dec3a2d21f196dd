/* Runs the node's blocking work outside the event loop.
 *
 * A worker runs one job at a time in one of the host's job pools, and tells the
 * loop when the job has ended.
 *
 * Small writes of the log are "brief" jobs. We run them on the loop's own
 * thread, which halves the latency of a PUT. If the disk hangs during such a
 * write, a second thread takes over the loop (standby_thread.h).
 *
 * Counterpart: none; etcd's raft loop blocks on each sync of its WAL. */

#ifndef SRC_HOST_WORKERS_H
#define SRC_HOST_WORKERS_H

#include <uv.h>

#include "src/net/job_pool.h"
#include "src/node/raftnode.h"

struct host;
struct standby;
struct vfs_file;

struct worker {
    struct host *host;       /* borrowed */
    struct job_pool *pool;   /* borrowed */
    struct standby *standby; /* borrowed; if set, brief jobs run on the loop */
    struct pool_job job;
    bool has_failed;   /* the job ended with a fatal error */
    struct errmsg why; /* message of that error */
    /* If another thread took over the loop during a slow log write, we use this
     * handle to tell it that the write has ended. */
    uv_async_t late;
    void (*work)(void *arg); /* NULL if there is no job */
    void (*done)(void *arg);
    void *arg;
    bool may_block;   /* the program runs brief jobs with worker_run_here */
    bool is_due;      /* a brief job is waiting to run on the loop's thread */
    bool may_be_left; /* the process may exit before the job ends */
};

static inline bool worker_is_busy(const struct worker *w)
{
    return w->work != nullptr;
}

/* Initialize a worker that does small writes of the log on the thread of the
 * loop. It must be closed with worker_close. */
void worker_init_brief(struct worker *w, struct host *h, struct standby *sb);

/* Close a worker that was initialized with worker_init_brief. It must not have
 * a job. */
void worker_close(struct worker *w, uv_close_cb cb);

/* Return the interface through which the node starts jobs. `w` must outlive it.
 * When the node starts a brief job, we make uv_run return, so that its caller
 * can run the job with worker_run_brief. */
struct raftnode_worker worker_seam(struct worker *w);

/* Close a file on another thread, because closing a large deleted file takes a
 * long time. */
void worker_close_file(struct host *h, struct vfs_file *file);

/* Run the pending log write, if any. Call this when uv_run has returned.
 * Returns false if another thread has taken over the event loop
 * (standby_thread.h). */
bool worker_run_brief(struct worker *w);

/* Like worker_run_brief, for a program that has no standby thread and sets
 * may_block instead. Returns whether there was a job. */
bool worker_run_here(struct worker *w);

#endif /* SRC_HOST_WORKERS_H */
