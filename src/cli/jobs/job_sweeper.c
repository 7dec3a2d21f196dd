/* Starts the sweeper (see job_sweeper.h). Its stdin and stdout are pipes to the
 * guard. It writes a line when it is ready, and waits for a line that dismisses
 * it. If its input ends without that line, the guard is dead. */

#include "src/cli/jobs/job_sweeper.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "src/os/platform.h"

/* When we kill our children, their children become ours, so we repeat that
 * until none is left. The subshell makes any shell wait, and thus reap the
 * dead. The text must not contain our name, or `pkill -f` would match it. */
static const char script[] =
    "exec 2>/dev/null; echo; read -r dismissed && exit; "
    "while read -r pids </proc/$$/task/$$/children; [ -n \"$pids\" ]; "
    "do (kill -KILL $pids; sleep 0.02); done";

/* A service manager may send SIGTERM to all processes of a service, and the job
 * can outlive that. A shell keeps ignoring what was ignored at its start. */
static void ignore_signals(void)
{
    sigset_t none;

    for (int number = 1; number < NSIG; number++) {
        (void)signal(number, number == SIGCHLD ? SIG_DFL : SIG_IGN);
    }
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, nullptr);
}

/* GCC's analyser takes the results of dup2 for descriptors that we leak. */
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wanalyzer-fd-leak"
#endif

[[noreturn]] static void become_sweeper(int input, int output)
{
    /* The user's variables could change what the shell does. */
    char *const no_variables[] = {nullptr};

    ignore_signals();
    if (dup2(input, STDIN_FILENO) >= 0 && dup2(output, STDOUT_FILENO) >= 0) {
        (void)execle("/bin/sh", "sh", "-c", script, "job-sweeper",
                     (char *)nullptr, no_variables);
    }
    _exit(1);
}

int job_sweeper_start(void)
{
    int input[2];
    int output[2];
    char ready;

    if (platform_pipe(input) < 0 || platform_pipe(output) < 0) {
        return -errno; /* our caller exits, which closes the files */
    }
    pid_t guard = fork();

    if (guard < 0) {
        return -errno;
    }
    if (guard > 0) {
        become_sweeper(input[0], output[1]);
    }
    (void)close(input[0]);
    (void)close(output[1]);
    /* Until the shell runs, the sweeper still has our name. */
    while (read(output[0], &ready, 1) < 0 && errno == EINTR) {
    }
    (void)close(output[0]);
    return input[1];
}

void job_sweeper_dismiss(int sweeper)
{
    ssize_t n = write(sweeper, "\n", 1);

    (void)n; /* it fails only if there is no sweeper any more */
}
