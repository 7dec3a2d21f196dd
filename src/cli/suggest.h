/* Prints commands that the user can run next: the command that was typed, but
 * with another archive, time or member. */

#ifndef SRC_CLI_SUGGEST_H
#define SRC_CLI_SUGGEST_H

#include "src/archive/query.h"

struct suggest {
    char *const *argv; /* the arguments of main */
    int argc;
    const char *from; /* the word in `argv` that names the archive */
    const char *flag; /* flag with the moment: "at" or "since" */
};

/* Append a word, quoted for a shell. Adds a space before it unless `b` is
 * empty. */
void suggest_word(struct buf *b, const char *word);

/* Append the command that the user typed, but with other arguments: the archive
 * `dir`, the moment *at and the member `id`. If `id` is 0, --id is not
 * changed. */
void suggest_print(const struct suggest *t, const char *dir,
                   const struct archive_moment *at, uint64_t id, struct buf *b);

/* Print to stderr which states can be read instead of the requested one. Each
 * is printed as a command that reads it. */
void suggest_choices(const struct suggest *t, const struct archive_state *s);

/* Print to stderr what is missing or uncertain in the state that was read. */
void suggest_notes(const char *command, const struct buf *notes);

#endif /* SRC_CLI_SUGGEST_H */
