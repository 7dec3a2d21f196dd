/* A local time can be ambiguous, or the time zone may be set wrongly. These
 * functions keep a command from acting on a different time than the user
 * meant. */

#ifndef SRC_CLI_LOCAL_TIME_H
#define SRC_CLI_LOCAL_TIME_H

#include "src/cli/command_line.h"

/* Return ERR_INVALID if the command reads or prints local times but TZ names an
 * unknown zone. Also refuse a typed time that has occurred twice because the
 * clocks were set back. `now` is the current Unix time. */
MUST_CHECK int local_time_check(const struct command_line *c, int64_t now,
                                struct errmsg *em);

/* Tell the user on stderr how we have understood the value `typed` of `flag`,
 * by printing `second` with its date and zone. We print nothing if the user
 * typed exactly that, or if `second` is 0 because the value was a revision. */
void local_time_announce(const char *flag, const char *typed, int64_t second);

#endif /* SRC_CLI_LOCAL_TIME_H */
