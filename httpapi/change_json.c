/* Formats a change to a key as JSON. See change_json.h. */

#include "httpapi/change_json.h"

#include "httpapi/pair_json.h"
#include "src/base/buf_inline.h"
#include "src/kv/range_difference.h"
#include "src/os/time_text.h"

void change_json_put_time(struct buf *b, const struct revision_origin *o)
{
    char time[TIME_TEXT_SIZE];

    if (o->second != 0) {
        time_text_print(o->second, time);
        buf_inline_str(b, "\"time\":\"");
        buf_inline_str(b, time);
        buf_inline_str(b, "\",");
    }
}

void change_json_put_author(struct buf *b, const struct revision_origin *o)
{
    if (o->author.len > 0) {
        pair_json_put_member(b, ',', "by", o->author);
    }
}

struct change_sides change_sides_of(const struct kv_change *c,
                                    enum change_view view)
{
    const struct kv_pair *older = c->has_before ? &c->before : nullptr;
    const struct kv_pair *newer = c->is_deletion ? nullptr : &c->pair;

    switch (view) {
    case CHANGE_MADE:
        return (struct change_sides){.before = older, .after = newer};
    case CHANGE_UNDONE:
        return (struct change_sides){.before = newer, .after = older};
    case CHANGE_KEPT:
        return (struct change_sides){.after = newer};
    }
    UNREACHABLE();
}

void change_json_put(struct buf *b, struct rope *r, const struct kv_change *c,
                     struct revision_origin origin, enum change_view view)
{
    struct change_sides sides = change_sides_of(c, view);

    buf_inline_str(b, "{");
    change_json_put_time(b, &origin);
    pair_json_put_number(b, "\"revision\":", c->revision);
    pair_json_put_member(b, ',', "key", c->pair.key);
    if (sides.before != nullptr) {
        pair_json_put_value(b, r, "before", sides.before);
    }
    if (sides.after != nullptr) {
        pair_json_put_value(b, r, "value", sides.after);
        if (sides.after->ttl > 0) {
            pair_json_put_number(b, ",\"ttl\":", sides.after->ttl);
        }
    } else if (origin.is_expiry) {
        buf_append_str(b, ",\"expired\":true");
    }
    change_json_put_author(b, &origin);
    if (view == CHANGE_KEPT) {
        buf_append_str(b, ",\"kept\":true");
        buf_append_str(b,
                       kv_undo_leaves_to_holder(c) ? ",\"leased\":true" : "");
    }
    buf_inline_str(b, "}\n");
}
