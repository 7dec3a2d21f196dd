/* The JSON object of a change, as one line of a response (docs/http-api.md,
 * "Changes"). Commands print the changes in an archive in the same form. */

#ifndef HTTPAPI_CHANGE_JSON_H
#define HTTPAPI_CHANGE_JSON_H

#include "src/kv/kvstore.h"
#include "src/machine/times.h"

struct rope;

enum change_view {
    CHANGE_MADE,
    CHANGE_UNDONE, /* the values before and after the change are swapped */
    CHANGE_KEPT,   /* an undo leaves the key as the change has set it */
};

/* Append the change as a line of JSON, including the newline. `origin` has its
 * time and its author. If `r` is not NULL, `b` is its text, and large values
 * are lent to it. */
void change_json_put(struct buf *b, struct rope *r, const struct kv_change *c,
                     struct revision_origin origin, enum change_view view);

/* Append the members "time" and "by" of an object, if they are known. "time"
 * must be the first member, "by" a later one. */
void change_json_put_time(struct buf *b, const struct revision_origin *o);
void change_json_put_author(struct buf *b, const struct revision_origin *o);

#endif /* HTTPAPI_CHANGE_JSON_H */
