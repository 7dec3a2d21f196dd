/* Picks single fields out of the small JSON documents that members send.
 *
 * We represent a value by its JSON text, which points into the document. A
 * missing or invalid value is empty, so you can nest lookups without checking
 * each one. */

#ifndef SRC_BASE_JSON_FIELD_H
#define SRC_BASE_JSON_FIELD_H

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

/* These do the same for a value that you have already looked up. */
uint64_t json_value_u64(struct bytes value);
bool json_value_string(struct bytes value, struct buf *out);
char *json_value_text(struct bytes value);
void json_value_shown(struct bytes value, char *out, size_t size);

/* Each of the lookups above parses the whole object. If you need many fields of
 * a large one, make an index, which parses it once. A zeroed index is empty. */
struct json_index {
    struct json_index_entry *entries; /* owned */
    size_t n;
    size_t cap;
    struct buf names; /* of all entries, decoded */
};

/* Index `object`, whose text must outlive *out. An invalid object has no
 * fields. */
void json_index_read(struct bytes object, struct json_index *out);

/* Like json_field. */
struct bytes json_index_find(const struct json_index *ix, const char *name);

void json_index_release(struct json_index *ix);

/* Iterate over a JSON array: store the next item in *out, and advance *array
 * past it. Returns false if no item is left. */
bool json_field_take_item(struct bytes *array, struct bytes *out);

/* Append the text `before`, followed by "name":"value", where the value is `v`
 * in base64. */
void json_field_put_base64(struct buf *b, const char *before, const char *name,
                           struct bytes v);

#endif /* SRC_BASE_JSON_FIELD_H */
