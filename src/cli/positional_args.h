/* Matches a command's positional arguments, which we call words, against its
 * syntax. The hard part is the first word: it may be a URL or an archive, or
 * the user may have left the URL out. */

#ifndef SRC_CLI_POSITIONAL_ARGS_H
#define SRC_CLI_POSITIONAL_ARGS_H

#include "src/cli/command_line.h"

/* Fill in c->words, c->prefix and the URLs from the `n` words in `typed`. If
 * the user left out the URL, we take it from c->credentials or from c->node.
 * Returns 0 or ERR_USAGE. */
MUST_CHECK int words_assign(struct command_line *c, const char *const *typed,
                            size_t n, struct errmsg *em);

/* Return whether a command takes a key or a prefix. */
bool words_include_key(const struct cli_command *command);

/* Return whether a command always runs a program. */
bool words_need_program(const struct cli_command *command);

/* Return whether a "--" that follows these `n` arguments introduces a program
 * to run. If not, it just marks the end of the flags. */
bool words_precede_program(const struct cli_command *command,
                           const char *const *typed, size_t n);

/* Return whether `raftexample get WORD` might read `word` as a URL rather than
 * as a key. */
bool words_may_be_url(const char *word);

#endif /* SRC_CLI_POSITIONAL_ARGS_H */
