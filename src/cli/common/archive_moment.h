/* Commands can read an archive as it was at a given time or revision, which we
 * call a moment. These functions take the moment from the command line and read
 * that state. If the archive does not have it, they suggest commands that read
 * another state. */

#ifndef SRC_CLI_COMMON_ARCHIVE_MOMENT_H
#define SRC_CLI_COMMON_ARCHIVE_MOMENT_H

#include "src/archive/point_in_time.h"

struct command_line;

/* Parse `text` as a revision or a time. The flag parser must have validated it
 * already. NULL and "" select the last state in the archive. */
struct archive_moment archive_moment_of(const char *text);

/* Return the time zone that the user wrote in --at, --to, --since or --until,
 * so that we can print times in the same zone. */
struct time_zone archive_moment_zone(const struct command_line *c);

/* Build a query from the archive path and the --at flag in `c`. */
struct archive_query archive_moment_query(const struct command_line *c);

/* Check that we can tell which changes in the archive were made before `at`.
 * Returns ERR_NOT_FOUND if a wrong clock makes that uncertain. */
MUST_CHECK int archive_moment_check(struct archive_query q,
                                    struct archive_moment at,
                                    struct errmsg *em);

/* Append a command line that the user can run next. It repeats the command `c`,
 * but with `dir` as the archive and `at` as the moment. If `id` is not 0, it
 * replaces the value of --id. */
void archive_moment_suggest(const struct command_line *c, const char *dir,
                            struct archive_moment at, uint64_t id,
                            struct buf *b);

/* Report the outcome of archive_read, whose return value was `rc`. We print any
 * notes, and return `rc`.
 *
 * If the read failed but other states are available, we also print the error
 * and a command for each of those states. We then clear `em`, so that the
 * caller does not print the error again. */
MUST_CHECK int archive_moment_report(const struct command_line *c,
                                     const struct archive_state *s, int rc,
                                     struct errmsg *em);

/* Call archive_read and then archive_moment_report. If a member may be about to
 * write missing changes, we wait for it once. */
MUST_CHECK int archive_moment_read(const struct command_line *c,
                                   const struct archive_query *q,
                                   struct archive_state *out,
                                   struct errmsg *em);

/* Append "revision 7, written at TIME, from FOLDER of the cluster NAME". */
void archive_moment_describe(const struct command_line *c,
                             const struct archive_state *s, struct buf *b);

/* Print each line of `notes` to stderr. Notes tell the user what is missing or
 * uncertain in a state that we have read. */
void archive_moment_print_notes(const char *command, const struct buf *notes);

#endif /* SRC_CLI_COMMON_ARCHIVE_MOMENT_H */
