/* Threads that run blocking jobs for an event loop.
 *
 * Each kind of job has its own pool, so that it never waits for another kind.
 * For example, a name server that does not respond cannot delay a write of the
 * log. Jobs begin in the order in which they were added.
 *
 * A pool starts threads when jobs need them, and keeps them until it is closed.
 * If the system allows no further thread, jobs wait for the existing ones. If
 * the pool has no thread at all, jobs block the loop's own thread. Call
 * job_pool_start_threads to rule this out.
 *
 * Counterpart: uv_queue_work.
 * Differs: libuv has one pool for the whole process, which a program that uses
 * libetcdraft-member may keep busy, and libuv aborts if it gets no threads. */

#ifndef SRC_NET_JOB_POOL_H
#define SRC_NET_JOB_POOL_H

#include <uv.h>

#include "src/base/common.h"
#include "src/base/list.h"

struct job_pool; /* opaque */

struct pool_job {
    void (*work)(void *arg); /* runs on a thread of the pool */
    void (*done)(void *arg); /* runs later, in a callback of the event loop */
    void *arg;

    /* Private to the pool. */
    struct list link;
    bool has_begun;
};

/* Create a pool that runs up to `threads_max` jobs at the same time. It keeps
 * `loop` from ending only while it has jobs. All functions of the pool belong
 * to the thread that runs the loop. */
struct job_pool *job_pool_open(uv_loop_t *loop, size_t threads_max);

/* Set the size of the stacks, before the first thread starts. The default is
 * that of the main thread, usually 8 MiB. */
void job_pool_set_stack_size(struct job_pool *p, size_t bytes);

/* Start all threads now. Returns -errno if the system allows fewer. */
MUST_CHECK int job_pool_start_threads(struct job_pool *p);

/* Add a job, which must stay valid until its `done` is called. */
void job_pool_add(struct job_pool *p, struct pool_job *j);

/* Remove a job without calling its functions. Returns false, and does nothing,
 * if the job has already begun. */
MUST_CHECK bool job_pool_cancel(struct job_pool *p, struct pool_job *j);

/* Let the loop finish the remaining jobs, end the threads and free the pool
 * (NULL: no-op). */
void job_pool_close(struct job_pool *p);

/* End each thread after its current job. The other jobs stay unfinished. */
void job_pool_end_threads(struct job_pool *p);

/* End the threads, and finish the remaining jobs on the calling thread. Use
 * this if the loop will not run again. Returns whether there were jobs. If so,
 * repeat the call, because their `done` may have added more. The pool is not
 * freed. */
bool job_pool_finish_without_loop(struct job_pool *p);

#endif /* SRC_NET_JOB_POOL_H */
