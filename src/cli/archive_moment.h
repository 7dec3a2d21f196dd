/* The time or revision of the data that a command reads from an archive. */

#ifndef SRC_CLI_ARCHIVE_MOMENT_H
#define SRC_CLI_ARCHIVE_MOMENT_H

#include "src/archive/query.h"

/* Return the moment in `text`, which the parser of flags has checked. NULL and
 * "" stand for the last state. */
struct archive_moment archive_moment_of(const char *text);

/* Return ERR_NOT_FOUND if it is uncertain which changes in the archive `dir`
 * were made before `at`, because a clock was wrong. */
MUST_CHECK int archive_moment_check(const char *dir, struct archive_moment at,
                                    struct errmsg *em);

#endif /* SRC_CLI_ARCHIVE_MOMENT_H */
