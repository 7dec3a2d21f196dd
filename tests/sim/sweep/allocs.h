/* Makes each allocation of a workload fail, one per process.
 *
 * At each allocation of this job the process forks. The allocation fails in the
 * child, which must print one line and abort. Its handler of SIGABRT forks
 * again, and the new process starts the program on the disk in memory and
 * checks the result. So an allocation costs two forks, not another run.
 *
 * The linker replaces malloc, calloc and realloc, which only src/base/alloc.c
 * calls. Allocations of the disk in memory never fail, because in a real
 * process the kernel would make them. */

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
