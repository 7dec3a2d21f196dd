/* Builds `raftexample undo` command lines, which we print for the user to paste
 * into a shell. */

#ifndef SRC_CLI_COMMON_UNDO_ADVICE_H
#define SRC_CLI_COMMON_UNDO_ADVICE_H

#include "src/base/buf.h"

struct command_line;

/* Append the start of an undo command, with the same URL and connection flags
 * as `c`. The caller then adds its own flags, and finishes with one of the
 * functions below. */
void undo_advice_begin(struct buf *b, const struct command_line *c);

/* End the command with `name`, and no flag that says what it covers. */
void undo_advice_put_name(struct buf *b, struct bytes name);

/* End the command so that it undoes only `key`. */
void undo_advice_put_key(struct buf *b, struct bytes key);

/* End the command so that it undoes the keys that begin with `prefix`. */
void undo_advice_put_prefix(struct buf *b, struct bytes prefix);

/* Return a prefix for an undo that covers all keys beginning with `key`. An
 * undo sends its prefix as a URL path, and not every text after a question mark
 * can be written there. So we cut the prefix off after the first question
 * mark. */
struct bytes undo_advice_prefix_for(struct bytes key);

#endif /* SRC_CLI_COMMON_UNDO_ADVICE_H */
