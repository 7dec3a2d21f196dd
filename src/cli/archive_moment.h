/* The time or revision of the data that a command reads from an archive. */

#ifndef SRC_CLI_ARCHIVE_MOMENT_H
#define SRC_CLI_ARCHIVE_MOMENT_H

#include "src/archive/query.h"

/* Parse a revision or a time. If `text` is NULL, *out is the last state.
 * Returns 0 or ERR_INVALID. */
MUST_CHECK int archive_moment_parse(const char *flag, const char *text,
                                    struct archive_moment *out,
                                    struct errmsg *em);

#endif /* SRC_CLI_ARCHIVE_MOMENT_H */
