/* Stops a command before it fills its container (see memory_guard.h). The less
 * memory is left, the more often we measure. */

#include "src/os/memory_guard.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/os/memory.h"

/* We always allow a command this much memory. Health checks and `status` must
 * work even in a full container, and a node leaves more than this free. */
#define SMALL_BYTES (4 * MiB)

/* We keep 1/SPARE_ALONE of the limit free for the command's code and the page
 * cache. If a node runs in the same container, we keep up to 1/SPARE_SHARED
 * free, so that the node does not run short of memory
 * (src/server/memory_gauge.h). */
#define SPARE_ALONE  32
#define SPARE_SHARED 7

/* We measure again once the command has allocated 1/STEPS of the memory that
 * was left, or STEP_MIN bytes if that is more. */
#define STEPS    8
#define STEP_MIN (256 * KiB)

struct guard {
    char title[64];
    struct memory_limit limit;
    uint64_t files_at_start; /* size of tmpfs files when the command began */
    uint64_t credit;         /* bytes to allocate before we measure again */

    /* Code that loads data reports its progress to us, so that we can estimate
     * how much memory it will need. These fields describe the latest load. */
    uint64_t done;
    uint64_t total;
    uint64_t first_done;  /* value of `done` in the first report */
    uint64_t first_taken; /* our memory use at the first report */
};

/* The guard is global, because the allocator's hooks take no context argument.
 * We only watch one thread. The others allocate little, and our measurements
 * include their memory anyway. */
static struct guard guard;
static thread_local bool is_guarded;

struct reading {
    uint64_t taken;   /* memory used by this command and its tmpfs files */
    uint64_t allowed; /* the most that the command may use */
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

/* Estimate how much memory the command will use when the current load has
 * finished, assuming that it keeps growing at the same rate. Returns 0 if no
 * load is in progress. */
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

[[noreturn]] static void refuse_command(const struct guard *g, struct reading r,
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
    _Exit(1); /* skip exit handlers, as other threads may be running */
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
