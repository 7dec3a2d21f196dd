/* Builds the lines of a dump, as text or as JSON.
 *
 * Most functions take both a `name` and `words`. In JSON, we print the value as
 * the field `name`. In text, we print `words` and then the value. To leave a
 * field out of one format, pass NULL for its argument. For an item in a JSON
 * list, pass the name "".
 *
 * In JSON, we encode bytes that are not valid UTF-8, and mark that in the name:
 * "value" becomes "value_hex" or "value_base64". In text, we truncate long
 * values. */

#ifndef SRC_DUMP_OUT_H
#define SRC_DUMP_OUT_H

#include "src/base/buf.h"
#include "src/dump/dump.h"

struct out {
    const struct dump_options *to; /* borrowed */
    struct buf line;
};

/* How we print an enum value: `name` in JSON, and `words` in text. */
struct out_label {
    const char *name;
    const char *words;
};

/* Begin a line. In JSON, the line is an object whose field "kind" is `kind`. */
void out_begin(struct out *o, const char *kind);

/* Finish the line and write it. */
void out_end(struct out *o);

/* If the output is text, append these words. If it is JSON, do nothing. */
void out_words(struct out *o, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Open or close a JSON list or object. `bracket` is the character to print,
 * such as "[". */
void out_open(struct out *o, const char *name, const char *words,
              const char *bracket);
void out_close(struct out *o, const char *bracket);

void out_number(struct out *o, const char *name, const char *words, uint64_t v);
void out_signed(struct out *o, const char *name, const char *words, int64_t v);

/* Append the id of a request or a lease, as 16 hexadecimal digits. */
void out_id(struct out *o, const char *name, const char *words, uint64_t id);

/* In JSON, append true or false. In text, append `words` if `v` is true, and
 * nothing if it is false. */
void out_flag(struct out *o, const char *name, const char *words, bool v);

/* Append a C string, such as a file name. For keys and values, use out_bytes. A
 * NULL pointer becomes null in JSON, and "none" in text. */
void out_string(struct out *o, const char *name, const char *words,
                const char *s);

/* Append arbitrary bytes, such as a key or a value. If they are not valid
 * UTF-8, the JSON has them in hex (out_bytes) or in base64 (out_base64). */
void out_bytes(struct out *o, const char *name, const char *words,
               struct bytes v);
void out_base64(struct out *o, const char *name, const char *words,
                struct bytes v);

/* In JSON, append bytes as hexadecimal digits. In text, do nothing. */
void out_hex(struct out *o, const char *name, struct bytes v);

/* Append a field, unless it is 0, false or empty, as in protobuf. */
void out_maybe_number(struct out *o, const char *name, const char *words,
                      uint64_t v);
void out_maybe_signed(struct out *o, const char *name, int64_t v);
void out_maybe_id(struct out *o, const char *name, const char *words,
                  uint64_t id);
void out_maybe_flag(struct out *o, const char *name, bool v);
void out_maybe_base64(struct out *o, const char *name, const char *words,
                      struct bytes v);

#endif /* SRC_DUMP_OUT_H */
