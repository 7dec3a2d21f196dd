/* Tests the limit on threads by actually starting them (see thread_limit.h).
 *
 * After a thread has ended, the kernel still counts it for a moment. So we try
 * twice as many threads as we need. If they do not all start, the limit is
 * tight, and we wait until the kernel has released our test threads. */

#include "src/server/thread_limit.h"

#include <uv.h>

#define THREADS_MAX 32
#define FREED_MS    50

static void await(void *arg)
{
    uv_sem_wait(arg);
}

/* Return how many of `n` threads can run at the same time. */
static unsigned try_threads(unsigned n)
{
    uv_thread_t threads[2 * THREADS_MAX];
    uv_sem_t end;
    unsigned started = 0;

    if (uv_sem_init(&end, 0) < 0) {
        return 0;
    }
    while (started < n &&
           uv_thread_create(&threads[started], await, &end) == 0) {
        started++;
    }
    for (unsigned i = 0; i < started; i++) {
        uv_sem_post(&end);
    }
    for (unsigned i = 0; i < started; i++) {
        (void)uv_thread_join(&threads[i]);
    }
    uv_sem_destroy(&end);
    return started;
}

int threads_check(unsigned n, struct errmsg *em)
{
    unsigned started;

    ASSERT(n <= THREADS_MAX);
    started = try_threads(2 * n);
    if (started < n) {
        return errmsg_text(em, ERR_TOO_LARGE,
                           "only %u of %u threads can be started: raise the "
                           "limit of tasks (ulimit -u, TasksMax= of systemd, "
                           "--pids-limit of docker)",
                           started, n);
    }
    if (started < 2 * n) {
        uv_sleep(FREED_MS);
    }
    return 0;
}
