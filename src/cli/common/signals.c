/* Ends a command after a signal, at once or later (see signals.h). */

#include "src/cli/common/signals.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static volatile sig_atomic_t caught_signal;

/* Set the handler of a signal, unless it is ignored, as under nohup. */
static void handle(int number, void (*handler)(int))
{
    const struct sigaction next = {.sa_handler = handler,
                                   .sa_flags = SA_RESTART};
    struct sigaction now;

    if (sigaction(number, nullptr, &now) == 0 && now.sa_handler != SIG_IGN) {
        (void)sigaction(number, &next, nullptr);
    }
}

static void make_fatal(int number)
{
    handle(number, getpid() == 1 ? interruption_end_by : SIG_DFL);
}

void interruption_init(void)
{
    make_fatal(SIGHUP);
    make_fatal(SIGINT);
    make_fatal(SIGQUIT);
    make_fatal(SIGTERM);
}

void interruption_end_by(int number)
{
    sigset_t just_this;

    (void)signal(number, SIG_DFL);
    (void)sigemptyset(&just_this);
    (void)sigaddset(&just_this, number);
    (void)pthread_sigmask(SIG_UNBLOCK, &just_this, nullptr);
    (void)raise(number);
    _exit(128 + number);
}

/* --- deferring --- */

/* A second signal means that the user will not wait. SIGHUP does not mean that:
 * a closed terminal sends it twice, and systemd can send it after SIGTERM. */
static void take_note(int number)
{
    if (caught_signal == 0) {
        caught_signal = number;
    } else if (number != SIGHUP) {
        interruption_end_by(number);
    }
}

/* A shell only stops a loop or a script if the command was really killed by the
 * signal. */
static void end_by_caught_signal(void)
{
    (void)fflush(stdout);
    interruption_end_by((int)caught_signal);
}

void interruption_defer(void)
{
    handle(SIGHUP, take_note);
    handle(SIGINT, take_note);
    handle(SIGTERM, take_note);
}

bool interruption_is_pending(void)
{
    return caught_signal != 0;
}

void interruption_allow(void)
{
    make_fatal(SIGHUP);
    make_fatal(SIGINT);
    make_fatal(SIGTERM);
    if (caught_signal != 0) {
        (void)atexit(end_by_caught_signal);
    }
}
