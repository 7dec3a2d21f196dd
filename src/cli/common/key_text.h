/* Formats keys, values and JSON for a terminal. We escape control characters,
 * because the terminal would execute them. */

#ifndef SRC_CLI_COMMON_KEY_TEXT_H
#define SRC_CLI_COMMON_KEY_TEXT_H

#include "src/base/buf.h"
#include "src/base/err.h"

/* Append a key in a form that key_text_get accepts. A key that is not plain
 * text is quoted as in bash, such as $'/a\x0ab', so that it can also be pasted
 * into a command. */
void key_text_put(struct buf *b, struct bytes key);

/* Append the key that the command-line argument `word` stands for. This undoes
 * the $'...' quoting of key_text_put. */
void key_text_get(struct buf *b, const char *word);

/* Append a value, with escapes for all control characters except line feeds and
 * tabs. */
void key_text_put_value(struct buf *b, struct bytes value);

/* Append a line of JSON. Also escapes the control characters U+007F to U+009F,
 * which JSON allows in strings. */
void key_text_put_json(struct buf *b, struct bytes json);

/* Write `b` to stdout, and empty it. Returns 0 or -errno. */
MUST_CHECK int key_text_print(struct buf *b, struct errmsg *em);

#endif /* SRC_CLI_COMMON_KEY_TEXT_H */
