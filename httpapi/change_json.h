/* Formats a change to a key as one line of JSON (docs/http-api.md, "Changes").
 * We use this format in HTTP responses, and in the commands that print the
 * changes in an archive. */

#ifndef HTTPAPI_CHANGE_JSON_H
#define HTTPAPI_CHANGE_JSON_H

#include "src/kv/kvstore.h"
#include "src/machine/revision_times.h"

struct rope;

/* How to show a change. The last two are for the output of an undo. */
enum change_view {
    CHANGE_MADE,
    CHANGE_UNDONE, /* swap the old value and the new value */
    CHANGE_KEPT,   /* the undo leaves this change in place */
};

/* The two versions of a key that we show for a change. Each is NULL if the key
 * does not exist on that side, or if the view leaves it out. */
struct change_sides {
    const struct kv_pair *before;
    const struct kv_pair *after;
};

/* The result points into `c`. */
struct change_sides change_sides_of(const struct kv_change *c,
                                    enum change_view view);

/* Append the change to `b` as a line of JSON, including the newline. `origin`
 * says when the change was made, and by whom.
 *
 * To avoid copying large values, pass a rope as `r`, and r->text as `b`.
 * Otherwise `r` is NULL. */
void change_json_put(struct buf *b, struct rope *r, const struct kv_change *c,
                     struct revision_origin origin, enum change_view view);

/* Append the JSON fields "time" and "by", if we know their values. Because of
 * where we put the comma, "time" must come first in its object, and "by" must
 * not. */
void change_json_put_time(struct buf *b, const struct revision_origin *o);
void change_json_put_author(struct buf *b, const struct revision_origin *o);

#endif /* HTTPAPI_CHANGE_JSON_H */
