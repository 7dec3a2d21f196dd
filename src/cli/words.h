/* Assigns the words that were typed to the arguments of a command, and decides
 * whether the first one is a URL, an archive, or left out. */

#ifndef SRC_CLI_WORDS_H
#define SRC_CLI_WORDS_H

#include "src/cli/command_line.h"

/* Set c->words, c->prefix and the URLs from the `n` typed words and from
 * c->credentials. Returns 0 or ERR_USAGE. */
MUST_CHECK int words_assign(struct command_line *c, const char *const *typed,
                            size_t n, struct errmsg *em);

/* Return whether a command takes a key or a prefix. */
bool words_include_key(const struct cli_command *command);

/* Return whether a command always runs a program. */
bool words_need_program(const struct cli_command *command);

/* Return whether a "--" after the `n` typed words begins a program. If not, it
 * only ends the flags. */
bool words_precede_program(const struct cli_command *command,
                           const char *const *typed, size_t n);

/* Return whether `word` may be taken for a URL, and not for a key, if it is the
 * only word of `get`. */
bool words_may_be_url(const char *word);

#endif /* SRC_CLI_WORDS_H */
