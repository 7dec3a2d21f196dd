/* See sse_parser.h. An event is a few lines of the form "name: value", and
 * ends with an empty line. */

#include "src/client/sse_parser.h"

#include "src/base/json_field.h"
#include "src/base/text.h"

/* Remove `name` from the front of *line, if it is there. */
static bool take_name(struct bytes *line, const char *name)
{
    size_t len = text_starts_with(*line, name) ? strlen(name) : 0;

    *line = (struct bytes){line->data + len, line->len - len};
    return len > 0;
}

static enum stream_news change_named(struct bytes name)
{
    if (text_is(name, "put")) {
        return STREAM_PUT;
    }
    return text_is(name, "delete") ? STREAM_DELETE : STREAM_NOTHING;
}

struct stream_item sse_parser_take(struct sse_parser *s, struct bytes line)
{
    struct stream_item item = {.news = STREAM_NOTHING};

    if (line.len == 0) {
        item.news = s->id != 0 ? STREAM_REACHED : STREAM_NOTHING;
        item.revision = s->id;
        item.position = s->position;
        *s = (struct sse_parser){};
    } else if (text_is(line, "event: reset")) {
        item.news = STREAM_RESET;
    } else if (take_name(&line, "event: ")) {
        s->change = change_named(line);
    } else if (take_name(&line, "id: ")) {
        (void)text_get_u64(line, UINT64_MAX, &s->id);
    } else if (take_name(&line, "position: ")) {
        (void)log_position_parse(line, &s->position);
    } else if (s->change != STREAM_NOTHING && take_name(&line, "data: ")) {
        bool is_renewal =
            s->change == STREAM_PUT && json_field_is_true(line, "renewed");

        item.news = is_renewal ? STREAM_RENEWAL : s->change;
        item.json = line;
    }
    return item;
}
