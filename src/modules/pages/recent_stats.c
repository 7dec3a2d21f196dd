/* Once a minute, we summarize the histogram metrics.recent and store the result
 * in a ring buffer. See recent_stats.h. */

#include "src/modules/pages/recent_stats.h"

#include <inttypes.h>

#define MINUTE_MS 60000

void recent_stats_init(struct recent_stats *h, uint64_t now_ms)
{
    *h = (struct recent_stats){.end_ms = now_ms + MINUTE_MS};
}

static uint32_t capped(uint64_t n)
{
    return (uint32_t)min_u64(n, UINT32_MAX);
}

void recent_stats_tick(struct recent_stats *h, struct metrics *m,
                       uint64_t behind, uint64_t now_ms)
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

void recent_stats_put(const struct recent_stats *h, struct buf *b)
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
