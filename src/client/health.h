/* Checks whether a member serves its clients. */

#ifndef SRC_CLIENT_HEALTH_H
#define SRC_CLIENT_HEALTH_H

#include "src/server/options.h"

struct endpoint;

/* Return 0 if the member serves its clients, or an error. With `alive`, only
 * check that its process works. */
MUST_CHECK int health_check(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Return the index of the first of `n` URLs that passes health_check, or `n`.
 * A member that hangs is skipped after about a second, and gets more time only
 * if no other passes. *why gets the error of the first URL. */
size_t health_find(const struct endpoint *to, char *const *urls, size_t n,
                   bool alive, struct errmsg *why);

/* Return whether the member neither responds nor refuses the connection within
 * about a second. */
bool health_is_silent(const struct endpoint *to);

/* Check like health_check, and print a line if the member passes. */
MUST_CHECK int health_print(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Do the same for the member on this machine that has these options. An error
 * that is too long for `em` is printed instead, and `em` is then empty. */
MUST_CHECK int health_print_own(const struct options *o, bool alive,
                                struct errmsg *em);

#endif /* SRC_CLIENT_HEALTH_H */
