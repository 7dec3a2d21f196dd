/* Health checks for commands. They ask a member whether it can serve clients,
 * or just whether it is alive. */

#ifndef SRC_CLIENT_HEALTH_H
#define SRC_CLIENT_HEALTH_H

#include "src/server/options.h"

struct endpoint;

/* Timeouts for when we have other members to try. The timer restarts after we
 * have sent the request, so a hanging member can cost twice this time. */
#define HEALTH_BRIEF_MS   500
#define HEALTH_PATIENT_MS 2500

/* Return 0 if the member can serve clients, and otherwise an error. If `alive`
 * is set, we only check that its process responds. */
MUST_CHECK int health_check(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Return the index of the first URL that passes health_check, or `n` if none
 * does. *why receives the error for the first URL.
 *
 * We skip a hanging member after about a second. It gets a second, longer try
 * only if no other member passes. */
size_t health_find(const struct endpoint *to, char *const *urls, size_t n,
                   bool alive, struct errmsg *why);

/* Return whether the member at `url` is healthy, and says so within a few
 * seconds. */
bool health_passes(const struct endpoint *to, const char *url);

/* Return whether the member hangs, which means that it neither responds nor
 * refuses the connection within about a second. */
bool health_is_silent(const struct endpoint *to);

/* Check like health_check, and print a line if the member passes. */
MUST_CHECK int health_print(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Like health_print, for the local member that runs with the options `o`. If
 * the error message is too long for `em`, we print it ourselves and leave `em`
 * empty. */
MUST_CHECK int health_print_own(const struct options *o, bool alive,
                                struct errmsg *em);

#endif /* SRC_CLIENT_HEALTH_H */
