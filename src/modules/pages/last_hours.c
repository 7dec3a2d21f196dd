/* Once a minute, we summarize the histogram metrics.recent and store the result
 * in a ring buffer. See last_hours.h. */

#include "src/modules/pages/last_hours.h"

#include <inttypes.h>

#define MINUTE_MS 60000

void last_hours_init(struct last_hours *h, uint64_t now_ms)
{
    *h = (struct last_hours){.end_ms = now_ms + MINUTE_MS};
}

static uint32_t capped(uint64_t n)
{
    return (uint32_t)min_u64(n, UINT32_MAX);
}

void last_hours_tick(struct last_hours *h, struct metrics *m, uint64_t behind,
                     uint64_t now_ms)
{
    h->now.behind = capped(max_u64(h->now.behind, behind));
    if (now_ms < h->end_ms) {
        return;
    }
    h->now.requests = capped(histogram_count(&m->recent));
    h->now.median_us = capped(histogram_quantile_ns(&m->recent, 50) / 1000);
    h->now.slow_us = capped(histogram_quantile_ns(&m->recent, 99) / 1000);
    h->now.elections = capped(m->leader_changes - h->leader_changes);
    h->minutes[h->next] = h->now;
    h->next = (h->next + 1) % LAST_MINUTES;
    h->n += h->n < LAST_MINUTES ? 1 : 0;
    h->now = (struct last_minute){};
    h->end_ms = now_ms + MINUTE_MS;
    h->leader_changes = m->leader_changes;
    histogram_reset(&m->recent);
}

void last_hours_put(const struct last_hours *h, struct buf *b)
{
    buf_append_byte(b, '[');
    for (size_t i = 0; i < h->n; i++) {
        size_t at = (h->next + LAST_MINUTES - h->n + i) % LAST_MINUTES;
        const struct last_minute *m = &h->minutes[at];

        buf_printf(b,
                   "%s[%" PRIu32 ",%" PRIu32 ",%" PRIu32 ",%" PRIu32 ",%" PRIu32
                   "]",
                   i == 0 ? "" : ",", m->requests, m->median_us, m->slow_us,
                   m->behind, m->elections);
    }
    buf_append_byte(b, ']');
}
