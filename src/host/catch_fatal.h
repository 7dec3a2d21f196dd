/* Lets a program survive a fatal error in the member that it embeds.
 *
 * ASSERT and log_fatal normally abort the process, because a node in a bad
 * state must not vote or acknowledge writes. But if the member is part of a
 * larger program, only the member should end. */

#ifndef SRC_HOST_CATCH_FATAL_H
#define SRC_HOST_CATCH_FATAL_H

#include "src/base/err.h"

/* Call fn(arg). If an ASSERT or log_fatal cuts the call short, we return false
 * and store the error message in `why`. After that, the caller must not use or
 * free the objects that `fn` was changing. */
MUST_CHECK bool catch_fatal(void (*fn)(void *arg), void *arg,
                            struct errmsg *why);

#endif /* SRC_HOST_CATCH_FATAL_H */
