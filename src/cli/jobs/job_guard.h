/* The guard of a job (job.h): a process that starts the command, and ends all
 * of the job when its time is over or when the main process is gone. */

#ifndef SRC_CLI_JOBS_JOB_GUARD_H
#define SRC_CLI_JOBS_JOB_GUARD_H

#include "src/cli/jobs/job.h"

/* Where the job's processes live. */
enum job_place {
    /* Without a terminal, the job gets a process group of its own, which we can
     * signal at one stroke. */
    PLACE_OWN_GROUP,
    /* Only one group can use a terminal. So there the job stays in the group of
     * the main process, as under flock(1), and we find it as our descendants.
     */
    PLACE_OUR_GROUP,
    /* Some systems cannot list descendants. A job in a session of its own has a
     * group, and can still read and write the terminal that it inherits. */
    PLACE_OWN_SESSION,
};

enum order_kind {
    ORDER_DEADLINE, /* `value` is the new deadline */
    ORDER_SIGNAL,   /* `value` is a signal to pass on */
    /* The same, but the terminal has sent it to the main process's group. */
    ORDER_TYPED_SIGNAL,
    ORDER_ABORT,
    ORDER_KILL,
};

struct order {
    uint64_t kind; /* an enum order_kind; this type leaves no padding */
    uint64_t value;
};

struct guard_plan {
    struct job_options o;
    enum job_place place;
    pid_t our_group; /* the group of the main process */
    int orders;      /* we read struct order from here, without blocking */
    int outcome;     /* we write one struct job_outcome here */
};

/* Run the job, report its outcome and exit. Call this in a new process, with
 * all signals blocked. */
[[noreturn]] void job_guard_run(const struct guard_plan *plan);

#endif /* SRC_CLI_JOBS_JOB_GUARD_H */
