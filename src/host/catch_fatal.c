/* Catches a fatal error with setjmp and longjmp (see catch_fatal.h). */

#include "src/host/catch_fatal.h"

#include <setjmp.h>

#include "src/base/fatal.h"

struct fence {
    jmp_buf back;
    struct errmsg *why;
};

static void leave_fence(void *ctx, const char *line)
{
    struct fence *f = ctx;

    (void)errmsg_text(f->why, 0, "%s", line);
    longjmp(f->back, 1);
}

bool catch_fatal(void (*fn)(void *arg), void *arg, struct errmsg *why)
{
    struct fence f = {.why = why};
    const struct fatal_handler outer =
        fatal_handler_set((struct fatal_handler){leave_fence, &f});

    if (setjmp(f.back) != 0) {
        (void)fatal_handler_set(outer);
        return false;
    }
    fn(arg);
    (void)fatal_handler_set(outer);
    return true;
}
