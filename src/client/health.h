/* Checks whether a member serves its clients. */

#ifndef SRC_CLIENT_HEALTH_H
#define SRC_CLIENT_HEALTH_H

#include "src/server/options.h"

struct endpoint;

/* Return 0 if the member serves its clients, or an error. With `alive`, only
 * check that its process works. */
MUST_CHECK int health_check(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Check like health_check, and print a line if the member passes. */
MUST_CHECK int health_print(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Do the same for the member on this machine that has these options. */
MUST_CHECK int health_print_own(const struct options *o, bool alive,
                                struct errmsg *em);

#endif /* SRC_CLIENT_HEALTH_H */
