/* A thread that runs jobs for the event loop, one after the other.
 *
 * A server runs its jobs on libuv's thread pool. A program that contains a
 * member (src/lib/member) may use this pool, too. The member then has
 * threads of its own, so that neither waits for the jobs of the other. */

#ifndef SRC_HOST_JOB_THREAD_H
#define SRC_HOST_JOB_THREAD_H

#include <uv.h>

#include "src/base/common.h"
#include "src/base/list.h"

struct thread_job {
    void (*work)(void *arg); /* runs on the thread */
    void (*done)(void *arg); /* runs later, on the thread of the event loop */
    void *arg;
    struct list link; /* link in a list of the thread */
};

struct job_thread {
    uv_thread_t thread;
    uv_async_t ended; /* wakes the event loop when a job has ended */
    uv_mutex_t lock;  /* protects the fields below */
    uv_cond_t changed;
    struct list waiting;  /* jobs that have not begun, oldest first */
    struct list finished; /* jobs whose `done` was not called yet */
    bool must_end;
};

/* Start the thread. Returns -errno if the system allows no more threads. */
MUST_CHECK int job_thread_open(struct job_thread *t, uv_loop_t *loop);

/* Add a job, which must stay valid until its `done` is called. */
void job_thread_add(struct job_thread *t, struct thread_job *j);

/* End the thread, which must have no jobs. `cb` is called with `t->ended`. */
void job_thread_close(struct job_thread *t, uv_close_cb cb);

/* End the thread after its current job, if the event loop will not run
 * again. */
void job_thread_leave(struct job_thread *t);

/* After job_thread_leave, run and finish the remaining jobs on the calling
 * thread. Returns whether there were any. Their `done` may add further jobs. */
bool job_thread_run_rest(struct job_thread *t);

#endif /* SRC_HOST_JOB_THREAD_H */
