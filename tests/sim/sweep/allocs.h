/* Makes each allocation in a workload fail in turn.
 *
 * We fork at each allocation that is assigned to this job. In the child the
 * allocation fails, and the program must print one line and abort. The child's
 * SIGABRT handler then forks again. That new process restarts the program on
 * the disk in memory, and checks what it finds. The parent then goes on with
 * the workload, so each allocation costs two forks instead of a whole run.
 *
 * We have the linker replace malloc, calloc and realloc, which only
 * src/base/alloc.c calls. Allocations by the simulated disk never fail, because
 * in a real process the kernel would make them. */

#ifndef TESTS_SIM_SWEEP_ALLOCS_H
#define TESTS_SIM_SWEEP_ALLOCS_H

#include "tests/sim/sweep/sweep.h"

struct sim_vfs;

struct allocs {
    uint64_t job; /* number of this job, out of n_jobs */
    uint64_t n_jobs;
    /* Start the program on the disk as it was at the abort. */
    void (*restart)(void *ctx, struct sweep_counts *counts);
    void *ctx;
    struct sweep_counts counts;
    uint64_t n; /* allocations so far */
};

/* Begin and end counting. Only one struct allocs may be armed at a time. */
void allocs_arm(struct allocs *a);
void allocs_disarm(void);

/* Set whether the code under test is running. Only its allocations can fail. */
void allocs_watch(bool in_program);

/* Exclude the allocations of the disk `v` itself. */
void allocs_spare(struct sim_vfs *v);

#endif /* TESTS_SIM_SWEEP_ALLOCS_H */
