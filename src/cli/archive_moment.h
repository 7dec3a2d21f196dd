/* The time or revision of the data that a command reads from an archive, and
 * the commands that the user can run to read another one. */

#ifndef SRC_CLI_ARCHIVE_MOMENT_H
#define SRC_CLI_ARCHIVE_MOMENT_H

#include "src/archive/query.h"

struct command_line;

/* Return the moment in `text`, which the parser of flags has checked. NULL and
 * "" stand for the last state. */
struct archive_moment archive_moment_of(const char *text);

/* Return ERR_NOT_FOUND if it is uncertain which changes in the archive `dir`
 * were made before `at`, because a clock was wrong. */
MUST_CHECK int archive_moment_check(const char *dir, struct archive_moment at,
                                    struct errmsg *em);

/* Append the command `c`, whose first word names an archive, but with other
 * arguments: the archive `dir`, the member `id`, and the moment *at in `flag`,
 * which is "at" or "since". If `id` is 0, --id is not changed. */
void archive_moment_suggest(const struct command_line *c, const char *flag,
                            const char *dir, const struct archive_moment *at,
                            uint64_t id, struct buf *b);

/* Read the archive like archive_read, and print the notes. If the requested
 * state cannot be read, print the error and a command for each state that can
 * be read instead, and leave the text of `em` empty. Sets q->fs and q->now. */
MUST_CHECK int archive_moment_read(const struct command_line *c,
                                   const char *flag, struct archive_query *q,
                                   struct archive_state *out,
                                   struct errmsg *em);

/* Print to stderr what is missing or uncertain in the state that was read. */
void archive_moment_print_notes(const char *command, const struct buf *notes);

#endif /* SRC_CLI_ARCHIVE_MOMENT_H */
