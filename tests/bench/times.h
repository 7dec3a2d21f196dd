/* Measured times. Each one is kept, so that quantiles are exact. */

#ifndef TESTS_BENCH_TIMES_H
#define TESTS_BENCH_TIMES_H

#include "src/base/common.h"

struct times {
    uint64_t *ns;
    size_t n;
    size_t cap;
};

/* Return the nanoseconds since some moment before the program started. */
uint64_t now_ns(void);

/* Record one time, in nanoseconds. */
void times_add(struct times *t, uint64_t ns);

void times_release(struct times *t);

/* Print {"count": ..., "seconds": ..., "errors": ..., "p50": ..., "p99": ...,
 * "p999": ..., "max": ...} and a newline to stdout. Quantiles are in
 * microseconds, or 0 without any times. Sorts `t`. */
void times_print(struct times *t, uint64_t count, uint64_t took_ns,
                 uint64_t errors);

/* End a run that cannot continue. Prints `what` and the error to stderr, and
 * exits with status 1. */
[[noreturn]] void give_up(const char *what, int err);

#endif /* TESTS_BENCH_TIMES_H */
