/* Catches a fatal log line and jumps back to the test (see fatal.h). */

#include "tests/lib/fatal.h"

#include <stdio.h>

void fatal_trap_log(void *ctx, enum log_level level, const char *line)
{
    struct fatal_trap *t = ctx;

    if (level != LOG_FATAL) {
        return;
    }
    (void)snprintf(t->text, sizeof t->text, "%s", line);
    if (!t->armed) {
        fail_msg("fatal: %s", line);
    }
    longjmp(t->env, 1);
}
