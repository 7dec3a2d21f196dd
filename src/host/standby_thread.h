/* Keeps the event loop running if its thread gets stuck in a write to disk.
 *
 * The loop's thread does small writes itself (workers.h), because handing a
 * write to another thread takes as long as the write. A second thread, the
 * standby, watches these writes. If one hangs, the standby takes over the loop
 * within twice STANDBY_MS. When the disk responds again, the thread that was
 * stuck becomes the new standby. Only one of the two threads uses the loop and
 * its objects at any time.
 *
 * An unnecessary takeover does no harm. It can happen if the whole process was
 * paused, for example.
 *
 * Counterpart: Go's scheduler, which gives the work of a thread to another one
 * when a system call takes long (runtime/proc.go, sysmon). */

#ifndef SRC_HOST_STANDBY_THREAD_H
#define SRC_HOST_STANDBY_THREAD_H

#include <uv.h>

#include "src/base/common.h"

/* How often the standby thread checks for a hanging write. This must be far
 * below an election timeout, but checking more often costs more CPU time. */
#define STANDBY_MS 20

struct standby {
    uv_mutex_t lock; /* protects the fields below */
    uv_cond_t changed;
    uint64_t n_waits; /* number of writes started so far */
    bool is_waiting;  /* the loop's thread is in a write */
    bool is_watching; /* the standby is awake and checking */
    bool has_ended;   /* the loop has ended */
    bool (*run)(void *arg);
    void *arg;
};

/* Run the event loop by calling run(arg), on this thread or on the standby
 * thread. run() must return true when the loop has ended. If standby_end_wait
 * returns false, run() must return false at once. */
void standby_run(struct standby *sb, bool (*run)(void *arg), void *arg);

/* Call this before a write to disk, and pass the result to standby_end_wait
 * afterwards. In between, do not use the event loop or its objects. */
uint64_t standby_begin_wait(struct standby *sb);

/* Call this after the write to disk. Returns false if another thread has taken
 * over the event loop. */
bool standby_end_wait(struct standby *sb, uint64_t number);

/* Call this on the loop's thread before using the results of a write for which
 * standby_end_wait has returned false on the other thread. */
void standby_acquire_write(struct standby *sb);

#endif /* SRC_HOST_STANDBY_THREAD_H */
