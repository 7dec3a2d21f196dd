/* The time or revision of the data that a command reads from an archive, and
 * the commands that the user can run to read another one. */

#ifndef SRC_CLI_ARCHIVE_MOMENT_H
#define SRC_CLI_ARCHIVE_MOMENT_H

#include "src/archive/query.h"

struct command_line;

/* Return the moment in `text`, which the parser of flags has checked. NULL and
 * "" stand for the last state. */
struct archive_moment archive_moment_of(const char *text);

/* Return the zone in which the user has typed the command's moment. */
struct time_zone archive_moment_zone(const struct command_line *c);

/* Return the query for the archive that `c` names, and for its flag --at. */
struct archive_query archive_moment_query(const struct command_line *c);

/* Return ERR_NOT_FOUND if it is uncertain which changes in the archive of `q`
 * were made before `at`, because a clock was wrong. */
MUST_CHECK int archive_moment_check(struct archive_query q,
                                    struct archive_moment at,
                                    struct errmsg *em);

/* Append a line with the command `c`, but with other arguments: the archive
 * `dir`, the moment `at`, and the member `id` unless that is 0. */
void archive_moment_suggest(const struct command_line *c, const char *dir,
                            struct archive_moment at, uint64_t id,
                            struct buf *b);

/* Print the notes of archive_read, and return its result `rc`. If other states
 * can be read instead of the requested one, also print the error and a command
 * for each of them, and leave the text of `em` empty. */
MUST_CHECK int archive_moment_report(const struct command_line *c,
                                     const struct archive_state *s, int rc,
                                     struct errmsg *em);

/* Call archive_read, try what a refusal suggests, and report the result. */
MUST_CHECK int archive_moment_read(const struct command_line *c,
                                   const struct archive_query *q,
                                   struct archive_state *out,
                                   struct errmsg *em);

/* Append "revision 7, written at TIME, from FOLDER of the cluster NAME". */
void archive_moment_describe(const struct command_line *c,
                             const struct archive_state *s, struct buf *b);

/* Print to stderr what is missing or uncertain in the state that was read. */
void archive_moment_print_notes(const char *command, const struct buf *notes);

#endif /* SRC_CLI_ARCHIVE_MOMENT_H */
