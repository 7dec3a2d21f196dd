/* Formats an event, and passes it to the listener of the node. */

#include "src/node/events.h"

#include "src/node/state.h"

void events_listen(struct raftnode *rn, struct event_listener listener)
{
    rn->listener = listener;
}

/* End a truncated text with "...". We take care not to split a UTF-8 character,
 * because the text may later be sent as JSON. */
static void mark_cut(char text[EVENT_TEXT_SIZE])
{
    static const char dots[] = "...";
    size_t at = EVENT_TEXT_SIZE - sizeof(dots);

    while (at > 0 && ((uint8_t)text[at] & 0xc0) == 0x80) {
        at--;
    }
    memcpy(text + at, dots, sizeof(dots));
}

void events_record(const struct raftnode *rn, enum event_kind kind,
                   const char *fmt, ...)
{
    char text[EVENT_TEXT_SIZE];
    va_list ap;

    if (rn->listener.hear == nullptr) {
        return;
    }
    va_start(ap, fmt);
    int len = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (len >= (int)sizeof(text)) {
        mark_cut(text);
    }
    rn->listener.hear(rn->listener.ctx, kind, text);
}
