/* Slows down long jobs on a worker thread, such as writing gigabytes, so that
 * requests still get the processor and the disk.
 *
 * The worker rests after each piece of work. It rests several times as long as
 * the piece took, so it backs off more on a slow or busy machine. If the worker
 * falls behind its schedule, it stops resting until it has caught up. We
 * forgive any backlog beyond PACE_ARREARS_MAX, so that it does not keep
 * disturbing requests long after a burst.
 *
 * Counterpart: PostgreSQL checkpointer.c, CheckpointWriteDelay. */

#ifndef SRC_BASE_IO_PACER_H
#define SRC_BASE_IO_PACER_H

#include "src/base/bounds.h"

#define PACE_PIECE_BYTES MiB
#define PACE_REST_TIMES  4
/* We always rest this long, because a piece that was quick may still keep the
 * disk busy afterwards. */
#define PACE_REST_MS_MIN 3
#define PACE_REST_MS_MAX 100
#define PACE_ARREARS_MAX (64 * MiB)
#define PACE_ALL         UINT64_MAX /* as pacer.due: never rest */

struct pacer {
    uint64_t (*now_ns)(void);
    void (*sleep_ms)(unsigned ms); /* if NULL, the worker never rests */
    uint64_t due; /* bytes that should be done by now; atomic */
    /* Bytes done so far, plus any backlog that we have forgiven. Reset this
     * before each job. */
    uint64_t done;
    uint64_t began_ns; /* when the current piece began */
};

/* Report `bytes` of finished work, and rest if that completes a piece. Returns
 * false if pacing is turned off. `p` may be NULL. */
static inline bool pace_step(struct pacer *p, uint64_t bytes)
{
    if (p == nullptr || p->sleep_ms == nullptr) {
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

#endif /* SRC_BASE_IO_PACER_H */
