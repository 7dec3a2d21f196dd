/* Picks single fields out of the small JSON documents that members send.
 *
 * We represent a value by its JSON text, which points into the document. A
 * missing or invalid value is empty, so you can nest lookups without checking
 * each one. */

#ifndef SRC_CLIENT_JSON_FIELD_H
#define SRC_CLIENT_JSON_FIELD_H

#include "src/base/buf.h"

/* Return the value of the field `name` in `object`. */
struct bytes json_field(struct bytes object, const char *name);

/* Return whether the field is `true`. */
bool json_field_is_true(struct bytes object, const char *name);

/* Return the field as an integer, which may be quoted. Returns 0 if it is
 * missing or invalid. */
uint64_t json_field_u64(struct bytes object, const char *name);

/* Append the field's string value to `out`. Returns false if it is missing or
 * not a string. */
bool json_field_string(struct bytes object, const char *name, struct buf *out);

/* Return the field's string value, escaped for a terminal (text_put_shown). A
 * missing field gives "". The caller must free the result. */
char *json_field_text(struct bytes object, const char *name);

/* Like json_field_text, but write to `out`, and truncate the text to fit. Use
 * this for names, not for messages. */
void json_field_shown(struct bytes object, const char *name, char *out,
                      size_t size);

/* Iterate over a JSON array: store the next item in *out, and advance *array
 * past it. Returns false if no item is left. */
bool json_field_take_item(struct bytes *array, struct bytes *out);

/* Append the text `before`, followed by "name":"value", where the value is `v`
 * in base64. */
void json_field_put_base64(struct buf *b, const char *before, const char *name,
                           struct bytes v);

#endif /* SRC_CLIENT_JSON_FIELD_H */
