/* The sweeper of a job (job.h) kills what is left of it if the guard dies.
 *
 * People end a program that misbehaves with `killall -9`, `pkill -9 -f` or
 * `kill -9 $(pidof ...)`. That hits the guard together with the main process,
 * because they share their name, their command line and their file. A process
 * cannot shed the last of these without running another program. So the sweeper
 * is a few lines for /bin/sh.
 *
 * It is the guard's parent, and adopts orphans. If the guard dies, all
 * processes of the job therefore remain its descendants, whichever group or
 * session they have moved to. */

#ifndef SRC_CLI_JOBS_JOB_SWEEPER_H
#define SRC_CLI_JOBS_JOB_SWEEPER_H

#include "src/base/common.h"

/* Fork, and turn the parent into the sweeper. The child returns once the
 * sweeper is ready, or has turned out to be impossible because the system has
 * no shell. It gets a file for job_sweeper_dismiss, and must keep that open.
 *
 * Call this only if platform_adopt_orphans has returned true, and with SIGPIPE
 * blocked. If we lack the resources, nothing is forked, and we return -errno.
 */
MUST_CHECK int job_sweeper_start(void);

/* Tell the sweeper that the job is gone, so that it exits. */
void job_sweeper_dismiss(int sweeper);

#endif /* SRC_CLI_JOBS_JOB_SWEEPER_H */
