/* Formats a change to a key as JSON. See change_json.h. */

#include "httpapi/change_json.h"

#include <inttypes.h>

#include "httpapi/pair_json.h"
#include "src/base/buf.h"
#include "src/os/time_text.h"

void change_json_put_time(struct buf *b, const struct revision_origin *o)
{
    char time[TIME_TEXT_SIZE];

    if (o->second != 0) {
        time_text_print(o->second, time);
        buf_printf(b, "\"time\":\"%s\",", time);
    }
}

void change_json_put_author(struct buf *b, const struct revision_origin *o)
{
    if (o->author.len > 0) {
        pair_json_put_member(b, ',', "by", o->author);
    }
}

void change_json_put(struct buf *b, struct rope *r, const struct kv_change *c,
                     struct revision_origin origin, enum change_view view)
{
    const struct kv_pair *older = c->has_before ? &c->before : NULL;
    const struct kv_pair *newer = c->is_deletion ? NULL : &c->pair;
    const struct kv_pair *before = view == CHANGE_UNDONE ? newer : older;
    const struct kv_pair *after = view == CHANGE_UNDONE ? older : newer;

    buf_append_byte(b, '{');
    change_json_put_time(b, &origin);
    buf_printf(b, "\"revision\":%" PRIu64, c->revision);
    pair_json_put_member(b, ',', "key", c->pair.key);
    if (before != NULL && view != CHANGE_KEPT) {
        pair_json_put_value(b, r, "before", before);
    }
    if (after != NULL) {
        pair_json_put_value(b, r, "value", after);
        if (after->ttl > 0) {
            buf_printf(b, ",\"ttl\":%" PRIu64, after->ttl);
        }
    } else if (origin.is_expiry) {
        buf_append_str(b, ",\"expired\":true");
    }
    change_json_put_author(b, &origin);
    buf_append_str(b, view == CHANGE_KEPT ? ",\"kept\":true}\n" : "}\n");
}
