/* Saves and restores the settings of this process (see inherited.h). */

#include "src/os/inherited.h"

#include <signal.h>

#include "src/base/alloc.h"
#include "src/os/vfs.h"

extern char **environ; /* POSIX expects programs to declare it themselves */

static char **variables; /* NULL before inherited_save */
static sigset_t ignored;
static sigset_t blocked;

/* setenv and unsetenv change the array in place, but they leave the strings
 * that we were started with alone. So we copy only the array. */
static char **copy_environment(void)
{
    size_t n = 0;

    while (environ[n] != nullptr) {
        n++;
    }
    char **copy = xcalloc(n + 1, sizeof(*copy));

    memcpy(copy, environ, n * sizeof(*copy));
    return copy;
}

void inherited_save(void)
{
    if (variables != nullptr) {
        return;
    }
    variables = copy_environment();
    (void)sigprocmask(SIG_BLOCK, nullptr, &blocked);
    (void)sigemptyset(&ignored);
    for (int number = 1; number < NSIG; number++) {
        struct sigaction now;

        if (sigaction(number, nullptr, &now) == 0 &&
            now.sa_handler == SIG_IGN) {
            (void)sigaddset(&ignored, number);
        }
    }
}

void inherited_restore(void)
{
    ASSERT(variables != nullptr);
    environ = variables;
    vfs_posix_restore_umask();
    for (int number = 1; number < NSIG; number++) {
        (void)signal(number,
                     sigismember(&ignored, number) == 1 ? SIG_IGN : SIG_DFL);
    }
    (void)sigprocmask(SIG_SETMASK, &blocked, nullptr);
}
