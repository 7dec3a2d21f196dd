/* Checks at startup that the system allows us enough threads, so that a low
 * limit gives a clear error instead of a failure later on. */

#ifndef SRC_SERVER_THREAD_LIMIT_H
#define SRC_SERVER_THREAD_LIMIT_H

#include "src/base/err.h"

/* Check that we can run `n` threads at once. Returns 0 or ERR_TOO_LARGE. */
MUST_CHECK int threads_check(unsigned n, struct errmsg *em);

#endif /* SRC_SERVER_THREAD_LIMIT_H */
