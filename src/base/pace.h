/* Pacing of long work on a worker thread, such as writing gigabytes. The worker
 * rests after each piece, which leaves the processor and the disk to requests.
 * A rest is a multiple of the time that the piece took, so it is longer on a
 * slow or busy machine. A worker that is behind its schedule does not rest,
 * but makes up for at most PACE_ARREARS_MAX, so that it does not disturb the
 * requests long after a burst.
 *
 * Counterpart: PostgreSQL checkpointer.c, CheckpointWriteDelay. */

#ifndef SRC_BASE_PACE_H
#define SRC_BASE_PACE_H

#include "src/base/bounds.h"

#define PACE_PIECE_BYTES MiB
#define PACE_REST_TIMES  4
#define PACE_REST_MS_MIN 3 /* for work that occupies the disk only later */
#define PACE_REST_MS_MAX 100
#define PACE_ARREARS_MAX (64 * MiB)
#define PACE_ALL         UINT64_MAX /* all work is due */

struct pacer {
    uint64_t (*now_ns)(void);
    void (*sleep_ms)(unsigned ms); /* if NULL, the worker never rests */
    uint64_t due;      /* bytes that must be done by now; access is atomic */
    uint64_t done;     /* bytes done or waived; reset before each job */
    uint64_t began_ns; /* start of the current piece */
};

/* Count `bytes` of finished work, and rest if they complete a piece. Returns
 * whether the work is paced. `p` may be NULL. */
static inline bool pace_step(struct pacer *p, uint64_t bytes)
{
    if (p == NULL || p->sleep_ms == NULL) {
        return false;
    }
    uint64_t due = __atomic_load_n(&p->due, __ATOMIC_RELAXED);

    p->done += bytes;
    if (p->done % PACE_PIECE_BYTES < bytes) {
        uint64_t ms = (p->now_ns() - p->began_ns) * PACE_REST_TIMES / 1000000;

        if (p->done > due) {
            p->sleep_ms((unsigned)min_u64(max_u64(ms, PACE_REST_MS_MIN),
                                          PACE_REST_MS_MAX));
        } else if (due != PACE_ALL && due - p->done > PACE_ARREARS_MAX) {
            p->done = due - PACE_ARREARS_MAX;
        }
        p->began_ns = p->now_ns();
    }
    return due != PACE_ALL;
}

#endif /* SRC_BASE_PACE_H */
