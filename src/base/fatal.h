/* Lets a thread intercept fatal errors. ASSERT and log_fatal normally abort the
 * process, but if the thread has set a handler, they call that instead.
 * src/host/catch_fatal.h uses this. */

#ifndef SRC_BASE_FATAL_H
#define SRC_BASE_FATAL_H

#include "src/base/common.h"

/* A function to call instead of abort() after a fatal error. It must not
 * return. */
struct fatal_handler {
    void (*fn)(void *ctx, const char *line); /* NULL selects abort() */
    void *ctx;
};

/* Set the handler of this thread. Returns the previous one. */
struct fatal_handler fatal_handler_set(struct fatal_handler h);

/* Pass a fatal error message to this thread's handler. This only returns if
 * there is no handler. */
void fatal_handler_call(const char *line);

#endif /* SRC_BASE_FATAL_H */
