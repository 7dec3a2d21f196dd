/* Writer of the lines of a dump, as text or as JSON.
 *
 * Each function takes the name of a field for JSON, and the words before its
 * value for text. JSON leaves out a field whose name is NULL, and text leaves
 * out a field whose words are NULL. An item of a JSON list has the name "".
 *
 * In JSON, bytes that are not valid UTF-8 are encoded, and the name shows how:
 * "value_hex" or "value_base64" instead of "value". The text cuts long
 * values. */

#ifndef SRC_DUMP_OUT_H
#define SRC_DUMP_OUT_H

#include "src/base/buf.h"
#include "src/dump/dump.h"

struct out {
    const struct dump_options *to; /* borrowed */
    struct buf line;
};

/* A value of an enum: its name in JSON, and its words in the text format. */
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

/* Begin (out_open) or end (out_close) a JSON list or object. `bracket` is its
 * first or last character, such as "[". */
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

/* Append a text that ends in NUL, such as a file name. For keys and values, use
 * out_bytes. A NULL pointer becomes null in JSON, and "none" in text. */
void out_string(struct out *o, const char *name, const char *words,
                const char *s);

/* Append bytes that a user has written. They are in hexadecimal or base64 if
 * they are not UTF-8. */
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
