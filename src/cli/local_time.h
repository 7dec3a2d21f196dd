/* Keeps commands from acting on another time than the user meant. */

#ifndef SRC_CLI_LOCAL_TIME_H
#define SRC_CLI_LOCAL_TIME_H

#include "src/cli/command_line.h"

/* Return ERR_INVALID if the command reads or prints local times although TZ is
 * unknown, or if a typed time has occurred twice before `now`, which is in
 * seconds since 1970. */
MUST_CHECK int local_time_check(const struct command_line *c, int64_t now,
                                struct errmsg *em);

/* Print to stderr that the value `typed` of `flag` means `second`, with the
 * date and the zone. Does nothing if `second` is 0, as it is for a revision, or
 * if `typed` has this form already. */
void local_time_announce(const char *flag, const char *typed, int64_t second);

#endif /* SRC_CLI_LOCAL_TIME_H */
