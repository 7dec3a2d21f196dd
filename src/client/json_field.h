/* Single fields of the small JSON documents that members send and receive.
 *
 * A value is its JSON text, borrowed from the document. A value that is missing
 * or invalid is empty, so lookups can be nested without checks between them. */

#ifndef SRC_CLIENT_JSON_FIELD_H
#define SRC_CLIENT_JSON_FIELD_H

#include "src/base/buf.h"

/* Return the value of the field `name` in `object`. */
struct bytes json_field(struct bytes object, const char *name);

/* Return whether the field is `true`. */
bool json_field_is_true(struct bytes object, const char *name);

/* Return the whole number in the field, with or without quotes, or 0. */
uint64_t json_field_u64(struct bytes object, const char *name);

/* Append the string in the field to `out`. Returns false if there is none. */
bool json_field_string(struct bytes object, const char *name, struct buf *out);

/* Return a copy of the string in the field, or of "" if there is none. The copy
 * is safe for a terminal (text_put_shown), and the caller owns it. */
char *json_field_text(struct bytes object, const char *name);

/* Like json_field_text, but cut the copy to `size`. This is for names, and not
 * for messages. */
void json_field_shown(struct bytes object, const char *name, char *out,
                      size_t size);

/* Move the first item of *array to *out. Returns false if no item is left. */
bool json_field_take_item(struct bytes *array, struct bytes *out);

/* Append `before`, and the field `name` with the bytes `v` in base64. */
void json_field_put_base64(struct buf *b, const char *before, const char *name,
                           struct bytes v);

#endif /* SRC_CLIENT_JSON_FIELD_H */
