/* Keeps per-minute statistics for this node's last 120 minutes, which the
 * browser pages plot. They are kept only in memory. */

#ifndef SRC_MODULES_PAGES_RECENT_STATS_H
#define SRC_MODULES_PAGES_RECENT_STATS_H

#include "src/base/buf.h"
#include "src/server/metrics.h"

#define LAST_MINUTES 120

struct last_minute {
    uint32_t requests;
    uint32_t median_us; /* approximate median duration of a request */
    uint32_t slow_us;   /* 99th percentile of request durations */
    uint32_t behind;    /* most log entries that any member was behind */
    uint32_t elections; /* number of leader changes */
};

struct recent_stats {
    struct last_minute minutes[LAST_MINUTES]; /* ring buffer */
    size_t next;
    size_t n;
    struct last_minute now;  /* current minute */
    uint64_t end_ms;         /* end of the current minute */
    uint64_t leader_changes; /* metrics.leader_changes when the minute began */
};

void recent_stats_init(struct recent_stats *h, uint64_t now_ms);

/* Update the statistics. Call this about once a second. `behind` is the number
 * of log entries by which the slowest member lags. Once a minute, this resets
 * the histogram m->recent. */
void recent_stats_tick(struct recent_stats *h, struct metrics *m,
                       uint64_t behind, uint64_t now_ms);

/* Append the statistics as JSON, oldest minute first. Each minute is an array
 * with the fields of struct last_minute:
 * [[requests,median_us,slow_us,behind,elections],...]. */
void recent_stats_put(const struct recent_stats *h, struct buf *b);

#endif /* SRC_MODULES_PAGES_RECENT_STATS_H */
