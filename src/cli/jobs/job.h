/* Runs the user's COMMAND for `lock`, `watch` and `register`, and can end all
 * of it.
 *
 * A job is the command together with every process that it starts. Under a
 * lock, the job must end by a deadline, whatever happens to us: we may hang in
 * a request, be stopped with Ctrl-Z, or be killed. So we leave that duty to a
 * second process, the guard (job_guard.h), which does nothing else.
 *
 *   raftexample --orders--> guard --signals--> COMMAND --> its children
 *               <-outcome--
 *
 * Under a lock, a third process stands by in case somebody kills both us and
 * the guard (job_sweeper.h).
 *
 * The command starts with the environment, the signals, the umask and the open
 * files that we were started with, whatever we have changed since.
 *
 * Between job_init and job_release we catch the signals that people send to
 * programs, and pass them on to the job. Only one struct job can exist at a
 * time, but it can run one command after another.
 *
 * To run a command with a time limit while you do other work, set deadline_ms
 * and ends_leftovers, and leave the other times at 0. Include job_wake_fd in
 * your waits, and call job_wait once job_has_ended. If the command hangs, the
 * guard kills all of it, and reports was_cut_short.
 *
 * All times are those of platform_uptime_ms. */

#ifndef SRC_CLI_JOBS_JOB_H
#define SRC_CLI_JOBS_JOB_H

#include <signal.h>

#include "src/base/err.h"

#define JOB_NO_DEADLINE UINT64_MAX
#define JOB_N_SIGNALS   6 /* how many kinds of signals we pass on */

struct job_options {
    char *const *argv; /* the command and its arguments; borrowed */
    /* NAME=VALUE to add to the environment, or NULL; borrowed. */
    char *variable;
    /* Unless this is 0, it is a file for the job's stdout and stderr, and the
     * job gets no stdin. */
    int output;
    /* No process of the job may live after this time. */
    uint64_t deadline_ms;
    /* When we end the job, we send SIGTERM this long before SIGKILL. */
    uint64_t grace_ms;
    /* The same, for a SIGTERM that somebody has sent to us. */
    uint64_t shutdown_ms;
    /* If the command exits and leaves processes behind, end those too. */
    bool ends_leftovers;
    /* End the job even if we and the guard are killed together. This costs
     * another process, and needs ends_leftovers. */
    bool is_exclusive;
};

struct job_outcome {
    int wait_status;    /* of the command, as waitpid reports it */
    bool was_cut_short; /* by its deadline, by job_abort or by job_kill */
    bool had_leftovers; /* we have ended processes that it left behind */
    int start_error;    /* -errno if there were no resources to start it */
};

/* All fields are private to job.c. */
struct job {
    int orders[2];  /* a pipe to the guard */
    int outcome[2]; /* a pipe from the guard */
    /* The process group of the guard and the sweeper, whose leader is our
     * child. It is 0 except between job_start and job_wait. */
    pid_t guard;
    bool adopts_orphans;
    struct sigaction earlier[JOB_N_SIGNALS];
};

/* From now on, let no child of this process stay a zombie. We adopt the daemons
 * that jobs leave behind, and process 1 of a container adopts all orphans. A
 * script that waits for one of them to disappear would otherwise hang. */
void job_reap_all_children(void);

/* Begin to catch signals. Release *j only after a success. */
MUST_CHECK int job_init(struct job *j, struct errmsg *em);
void job_release(struct job *j);

/* Return a file that becomes readable when the caller should stop waiting for
 * other things. Between job_start and job_wait, that is when the job has ended.
 * At other times it is another file, which is readable once we have caught a
 * signal. */
int job_wake_fd(const struct job *j);

/* Start the job. If the command cannot be executed, the job prints the reason
 * and ends with the status 126 or 127, as in a shell. */
MUST_CHECK int job_start(struct job *j, const struct job_options *o,
                         struct errmsg *em);

void job_move_deadline(struct job *j, uint64_t deadline_ms);

/* Begin to end the job, first gently and then by force. */
void job_abort(struct job *j);

/* Have all processes of the job killed at once, without SIGTERM or any grace.
 * This does not wait for them. */
void job_kill(struct job *j);

/* Return whether job_wait would return without waiting for the job. */
bool job_has_ended(const struct job *j);

/* Wait until the job has ended. After that you may start another one.
 * ERR_STOPPED means that somebody has killed the guard, so we cannot be sure
 * that all of the job is gone. */
MUST_CHECK int job_wait(struct job *j, struct job_outcome *out,
                        struct errmsg *em);

/* Return the status that a shell would report for the command. */
int job_exit_status(const struct job_outcome *outcome);

/* Return the last signal that we have caught, or 0. */
int job_caught_signal(void);

/* End this process by that signal, as interruption_end_by does. */
[[noreturn]] void job_die_by_signal(void);

#endif /* SRC_CLI_JOBS_JOB_H */
