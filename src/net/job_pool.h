/* A pool of threads that run blocking jobs for an event loop.
 *
 * We use a separate pool for each kind of job, so that one kind never has to
 * wait for another. For example, an unresponsive name server cannot delay a
 * write to the log. Jobs start in the order in which they were added.
 *
 * A pool starts threads on demand, and keeps them until it is closed. If the
 * system refuses to create another thread, jobs wait for the existing threads.
 * If we cannot get any thread at all, jobs run on the loop's thread and block
 * it. Call job_pool_start_threads to rule that out.
 *
 * Counterpart: uv_queue_work.
 *
 * Differs: libuv has a single pool for the whole process, and a program that
 * embeds libetcdraft-member may keep that pool busy. libuv also aborts if it
 * cannot create its threads. */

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

/* Create a pool that runs up to `threads_max` jobs at once. It only keeps
 * `loop` alive while it has jobs. All job_pool functions must be called from
 * the loop's thread. */
struct job_pool *job_pool_open(uv_loop_t *loop, size_t threads_max);

/* Set the stack size for the pool's threads. Call this before any thread
 * starts. By default they get the same size as the main thread, usually 8
 * MiB. */
void job_pool_set_stack_size(struct job_pool *p, size_t bytes);

/* Start all threads now. Returns -errno if the system cannot create that
 * many. */
MUST_CHECK int job_pool_start_threads(struct job_pool *p);

/* Add a job, which must stay valid until its `done` is called. */
void job_pool_add(struct job_pool *p, struct pool_job *j);

/* Remove a job without calling its functions. Returns false, and does nothing,
 * if the job has already begun. */
MUST_CHECK bool job_pool_cancel(struct job_pool *p, struct pool_job *j);

/* Close the pool. Once the loop has finished the remaining jobs, we stop the
 * threads and free the pool. Does nothing if `p` is NULL. */
void job_pool_close(struct job_pool *p);

/* Stop all threads, and wait for them to finish their current jobs. Jobs that
 * have not started stay in the queue. */
void job_pool_end_threads(struct job_pool *p);

/* Use this if the loop will not run again. It stops the threads and finishes
 * the remaining jobs on the calling thread, but does not free the pool.
 *
 * Returns true if there were any jobs. In that case call it again, because
 * their `done` callbacks may have added more. */
bool job_pool_finish_without_loop(struct job_pool *p);

#endif /* SRC_NET_JOB_POOL_H */
