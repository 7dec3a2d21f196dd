/* Keeps failed writes from ending the process. See write_signals.h. */

#include "src/lib/member/write_signals.h"

#include <pthread.h>
#include <signal.h>

#include "src/base/common.h"

static void do_nothing(int)
{
}

static void replace_action(void (*from)(int), void (*to)(int))
{
    static const int numbers[] = {SIGPIPE, SIGXFSZ};
    const struct sigaction next = {.sa_handler = to, .sa_flags = SA_RESTART};
    struct sigaction now;

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        if (sigaction(numbers[i], nullptr, &now) == 0 &&
            now.sa_handler == from) {
            (void)sigaction(numbers[i], &next, nullptr);
        }
    }
}

/* Members stay in the parent, so a child that never calls exec gets the default
 * action back, too. */
static void on_fork(void)
{
    replace_action(do_nothing, SIG_DFL);
}

/* After dlclose, a signal must not call into code that is gone. This also runs
 * during exit, while threads may still write, so the default action would not
 * be safe. */
[[gnu::destructor]] static void on_unload(void)
{
    replace_action(do_nothing, SIG_IGN);
}

static void watch_forks(void)
{
    (void)pthread_atfork(nullptr, nullptr, on_fork);
}

void write_signals_catch(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, watch_forks);
    replace_action(SIG_DFL, do_nothing);
}
