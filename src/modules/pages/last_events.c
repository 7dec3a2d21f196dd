/* Stores recent events in a ring buffer (see last_events.h).
 * docs/status-fields.md describes their JSON format. */

#include "src/modules/pages/last_events.h"

#include <inttypes.h>

#include "src/base/json.h"

static const char *const kind_names[] = {
    [EVENT_START] = "start",     [EVENT_LEADER] = "leader",
    [EVENT_LOST] = "lost",       [EVENT_BACK] = "back",
    [EVENT_MEMBERS] = "members", [EVENT_WRITES] = "writes",
    [EVENT_WARNING] = "warning", [EVENT_RESOLVED] = "resolved",
    [EVENT_OUTAGE] = "outage",
};

void last_events_add(struct last_events *all, uint64_t now_ms,
                     enum event_kind kind, const char *text)
{
    struct last_event *e = &all->ring[all->n_added++ % LAST_EVENTS];

    e->at_ms = now_ms;
    e->kind = kind;
    (void)snprintf(e->text, sizeof(e->text), "%s", text);
}

void last_events_put(const struct last_events *all, uint64_t now_ms,
                     uint64_t wall_ms, struct buf *b)
{
    uint64_t first = all->n_added - min_u64(all->n_added, LAST_EVENTS);

    buf_append_byte(b, '[');
    for (uint64_t i = first; i < all->n_added; i++) {
        const struct last_event *e = &all->ring[i % LAST_EVENTS];
        double age_ms = (double)(now_ms - e->at_ms);

        buf_printf(b,
                   "%s{\"id\":\"%" PRIx64 ".%" PRIx64 "\","
                   "\"time\":%.3f,\"age_seconds\":%.3f,"
                   "\"kind\":\"%s\",\"text\":",
                   i == first ? "" : ",", e->at_ms, i,
                   ((double)wall_ms - age_ms) / 1000, age_ms / 1000,
                   kind_names[e->kind]);
        (void)json_put_text(b, e->text);
        buf_append_byte(b, '}');
    }
    buf_append_byte(b, ']');
}
