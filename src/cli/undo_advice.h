/* Builds commands `raftexample undo` that we print for the user to paste. */

#ifndef SRC_CLI_UNDO_ADVICE_H
#define SRC_CLI_UNDO_ADVICE_H

#include "src/base/buf.h"

struct command_line;

/* Append the beginning of the command. It connects in the same way as `c`. The
 * caller adds its flags next, and ends with one of the functions below. */
void undo_advice_begin(struct buf *b, const struct command_line *c);

/* End the command so that it undoes only `key`. */
void undo_advice_put_key(struct buf *b, struct bytes key);

/* End the command so that it undoes the keys that begin with `prefix`. */
void undo_advice_put_prefix(struct buf *b, struct bytes prefix);

/* Return a prefix with which an undo selects all keys that begin with `key`. An
 * undo sends its prefix as a path, which cannot spell every text after a
 * question mark, so the prefix ends there. */
struct bytes undo_advice_prefix_for(struct bytes key);

#endif /* SRC_CLI_UNDO_ADVICE_H */
