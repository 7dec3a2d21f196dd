/* Defers SIGINT and SIGTERM (see interruption.h). */

#include "src/cli/common/interruption.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

static volatile sig_atomic_t caught_signal;

static void on_signal(int number)
{
    caught_signal = number;
}

/* Set the handler of SIGINT and SIGTERM, unless they are ignored. */
static void handle_signals(void (*handler)(int))
{
    static const int numbers[] = {SIGINT, SIGTERM};
    struct sigaction next = {.sa_handler = handler,
                             .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    struct sigaction now;

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        if (sigaction(numbers[i], NULL, &now) == 0 &&
            now.sa_handler != SIG_IGN) {
            (void)sigaction(numbers[i], &next, NULL);
        }
    }
}

/* Raise the signal that we caught earlier. A shell only stops a loop or a
 * script if the command was really killed by the signal. */
static void end_by_signal(void)
{
    (void)fflush(stdout);
    (void)raise((int)caught_signal);
}

void interruption_defer(void)
{
    handle_signals(on_signal);
}

bool interruption_is_pending(void)
{
    return caught_signal != 0;
}

void interruption_allow(void)
{
    handle_signals(SIG_DFL);
    if (caught_signal != 0) {
        (void)atexit(end_by_signal);
    }
}
