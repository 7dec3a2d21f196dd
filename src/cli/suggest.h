/* Prints commands that the user can run next: the command that was typed, but
 * with another archive, time or member. */

#ifndef SRC_CLI_SUGGEST_H
#define SRC_CLI_SUGGEST_H

#include "src/archive/query.h"

struct command_line;

struct suggest {
    const struct command_line *c; /* its first word names the archive */
    const char *flag;             /* flag with the moment: "at" or "since" */
};

/* Append the command that the user typed, but with other arguments: the archive
 * `dir`, the moment *at and the member `id`. If `id` is 0, --id is not
 * changed. */
void suggest_print(const struct suggest *t, const char *dir,
                   const struct archive_moment *at, uint64_t id, struct buf *b);

/* Read the archive like archive_read, and print the notes. If the requested
 * state cannot be read, print the error and a command for each state that can
 * be read instead, and leave the text of `em` empty. Sets q->fs and q->now. */
MUST_CHECK int suggest_read(const struct suggest *t, struct archive_query *q,
                            struct archive_state *out, struct errmsg *em);

/* Print to stderr what is missing or uncertain in the state that was read. */
void suggest_notes(const char *command, const struct buf *notes);

#endif /* SRC_CLI_SUGGEST_H */
