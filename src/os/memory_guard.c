/* Measures the container, the more often the less is left. */

#include "src/os/memory_guard.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/os/memory.h"

/* Any command may take this much. Health checks and `status` must work in a
 * full container, and a node leaves more than this free. */
#define SMALL_BYTES (4 * MiB)

/* A command leaves 1/SPARE_ALONE of the limit free, for its code and the page
 * cache. Beside a node, it leaves up to 1/SPARE_SHARED, because the node would
 * otherwise be short of memory (src/server/gauge.h). */
#define SPARE_ALONE  32
#define SPARE_SHARED 7

/* We measure again after the command has asked for 1/STEPS of what was left. */
#define STEPS    8
#define STEP_MIN (256 * KiB)

struct guard {
    char title[64];
    struct memory_limit limit;
    uint64_t files_at_start; /* what files in memory took before the command */
    uint64_t credit;         /* bytes until the next measurement */

    /* The latest load that has reported its progress. */
    uint64_t done;
    uint64_t total;
    uint64_t first_done;  /* `done` at its first report */
    uint64_t first_taken; /* what the command had taken by then */
};

/* The allocator has no argument for a context, so there is one guard for the
 * process. Other threads allocate little, and each measurement includes it. */
static struct guard guard;
static _Thread_local bool is_guarded;

struct reading {
    uint64_t taken;   /* by this command, including its files in memory */
    uint64_t allowed; /* the most that it may take */
};

static uint64_t excess_over(uint64_t a, uint64_t b)
{
    return a - min_u64(a, b);
}

static struct reading measure_container(const struct guard *g)
{
    struct memory_use use = memory_use_of("", &g->limit);
    uint64_t taken = use.own + excess_over(use.files, g->files_at_start);
    uint64_t others = excess_over(use.processes + use.files, taken);
    uint64_t spare = max_u64(g->limit.bytes / SPARE_ALONE,
                             min_u64(others, g->limit.bytes / SPARE_SHARED));

    return (struct reading){
        .taken = taken,
        .allowed =
            max_u64(excess_over(g->limit.bytes, others + spare), SMALL_BYTES),
    };
}

/* Estimate what the command will have taken at the end of the current load, by
 * assuming that it goes on as it began. Returns 0 if no load is under way. */
static uint64_t estimate_need(const struct guard *g, uint64_t taken)
{
    if (g->done <= g->first_done || g->done >= g->total) {
        return 0;
    }
    double factor =
        (double)(g->total - g->first_done) / (double)(g->done - g->first_done);

    return g->first_taken +
           (uint64_t)((double)excess_over(taken, g->first_taken) * factor);
}

NORETURN static void refuse_command(const struct guard *g, struct reading r,
                                    size_t wanted)
{
    uint64_t least = r.taken + wanted;
    uint64_t estimate = estimate_need(g, r.taken);

    (void)fflush(stdout);
    (void)fprintf(stderr,
                  "%s: not enough memory: the command needs %s %" PRIu64
                  " MiB, but only %" PRIu64 " of its container's %" PRIu64
                  " MiB are left for it: run it in a container with more free "
                  "memory, or on another machine\n",
                  g->title, estimate > least ? "about" : "at least",
                  max_u64(estimate, least) / MiB + 1, r.allowed / MiB,
                  g->limit.bytes / MiB);
    _Exit(1); /* other threads may still run */
}

static void on_growth(size_t bytes)
{
    if (!is_guarded) {
        return;
    }
    if (bytes < guard.credit) {
        guard.credit -= bytes;
        return;
    }
    struct reading r = measure_container(&guard);

    if (bytes > excess_over(r.allowed, r.taken)) {
        refuse_command(&guard, r, bytes);
    }
    guard.credit = max_u64((r.allowed - r.taken - bytes) / STEPS, STEP_MIN);
}

static void on_progress(uint64_t done, uint64_t total)
{
    if (!is_guarded) {
        return;
    }
    if (total != guard.total || done < guard.done) { /* another load begins */
        guard.total = total;
        guard.first_done = done;
        guard.first_taken = measure_container(&guard).taken;
    }
    guard.done = done;
}

void memory_guard_start(const char *title)
{
    static const struct alloc_observer observer = {on_growth, on_progress};

    (void)memory_find_limit("", &guard.limit);
    if (guard.limit.group[0] == '\0') {
        return;
    }
    (void)snprintf(guard.title, sizeof(guard.title), "%s", title);
    guard.files_at_start = memory_use_of("", &guard.limit).files;
    guard.credit = STEP_MIN;
    is_guarded = true;
    alloc_observe(&observer);
}

uint64_t memory_guard_left(void)
{
    if (guard.limit.group[0] == '\0') {
        return UINT64_MAX;
    }
    struct reading r = measure_container(&guard);

    return excess_over(r.allowed, r.taken);
}
