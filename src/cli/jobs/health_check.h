/* Runs the health check of `register`, which is a command for the shell.
 *
 * A check runs every few seconds, so its output must not reach our log. We keep
 * only the end of it, to explain a failure. */

#ifndef SRC_CLI_JOBS_HEALTH_CHECK_H
#define SRC_CLI_JOBS_HEALTH_CHECK_H

#include "src/base/buf.h"
#include "src/cli/jobs/job.h"

enum check_result {
    CHECK_PASSED,
    CHECK_FAILED,
    CHECK_CANNOT_RUN, /* the shell, or a program that it calls, is missing */
};

/* The caller sets the first two fields, and leaves the others at 0. */
struct check {
    struct job *job;     /* borrowed */
    const char *command; /* borrowed */
    bool is_running;     /* we have started a job, and not yet waited for it */
};

/* Run the check, and kill it if it takes longer than `limit_ms`, or if we catch
 * a signal. Unless it has passed, we append the reason to `why`, as one line
 * that begins with "its check".
 *
 * This returns in time even if the check cannot be killed, as when it waits for
 * a dead file server. Later calls then fail as well, until it has ended. */
enum check_result check_run(struct check *c, uint64_t limit_ms,
                            struct buf *why);

#endif /* SRC_CLI_JOBS_HEALTH_CHECK_H */
