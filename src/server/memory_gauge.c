/* Keeps the process within its memory limit (see memory_gauge.h).
 *
 * The less memory is free, the more often we measure. In between, we estimate
 * the use as the current counts plus the uncounted memory from the last
 * measurement. */

#include "src/server/memory_gauge.h"

#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/base/warning.h"

/* We assume that memory use grows no faster than this, and measure again before
 * it could reach the limit. */
#define GROWTH_PER_MS   (2 * MiB)
#define INTERVAL_MIN_MS 2
#define INTERVAL_MAX_MS 1000

/* Returning free pages to the system ("trimming") blocks the event loop. So we
 * normally trim only if we could gain 1/TRIM_GAIN of the free memory. While
 * memory is short, we also trim every TRIM_INTERVAL_MS.
 *
 * However much memory is free, we trim if we could gain TRIM_SURPLUS more than
 * all that is in use, as after a large deletion. A lower threshold would return
 * pages that the history or the next snapshot soon needs again. */
#define TRIM_GAIN        8
#define TRIM_SURPLUS     (64 * MiB)
#define TRIM_INTERVAL_MS 1000

/* Memory use can cross a threshold many times a second. So we keep warning
 * until there has been enough memory for this long. */
#define CALM_MS 3000

/* Clients must leave this much memory free, or 1/HEADROOM_SHARE of the total if
 * that is less. We need it for the program's code, and for the three copies of
 * a large log entry that one turn can make. On a small node,
 * GAUGE_CLIENTS_PERCENT alone would leave too little. If --max-value-size is
 * raised, we add budget.large_values on top. */
#define HEADROOM_BYTES (32 * MiB)
#define HEADROOM_SHARE 4

static uint64_t rest_of(uint64_t a, uint64_t b)
{
    return a - min_u64(a, b);
}

static void read_resident(struct gauge *g, uint64_t counted)
{
    g->resident = g->system.resident(g->system.ctx);
    g->uncounted = rest_of(g->resident, counted);
    g->least_uncounted = min_u64(g->least_uncounted, g->uncounted);
}

static void measure_and_trim(struct gauge *g, uint64_t counted, uint64_t now_ms)
{
    read_resident(g, counted);
    uint64_t left = rest_of(g->budget->memory, counted + g->uncounted);
    uint64_t gain = g->uncounted - g->least_uncounted;
    uint64_t worth = min_u64(left / TRIM_GAIN, counted + TRIM_SURPLUS);
    bool is_trim_due =
        g->level != GAUGE_ENOUGH && now_ms >= g->trimmed_ms + TRIM_INTERVAL_MS;

    if (is_trim_due || gain > max_u64(worth, MiB)) {
        g->system.trim(g->system.ctx);
        read_resident(g, counted);
        g->least_uncounted = g->uncounted;
        g->trimmed_ms = now_ms;
    }
    g->measure_ms = now_ms + min_u64(INTERVAL_MIN_MS + left / GROWTH_PER_MS,
                                     INTERVAL_MAX_MS);
}

static void set_limits(struct gauge *g, struct gauge_counts counts)
{
    const struct budget *b = g->budget;
    uint64_t percent = b->memory / 100;
    uint64_t others = counts.log + g->uncounted;
    uint64_t for_clients =
        rest_of(GAUGE_CLIENTS_PERCENT * percent, others + counts.store);
    uint64_t headroom =
        min_u64(HEADROOM_BYTES, b->memory / HEADROOM_SHARE) + b->large_values;
    uint64_t below_headroom =
        rest_of(b->memory - headroom, others + counts.store);
    /* The store has priority over clients, except for their guaranteed
     * minimum. */
    uint64_t kept = min_u64(counts.clients, b->clients);
    uint64_t for_store = rest_of(GAUGE_STORE_PERCENT * percent, others + kept);

    g->clients_max = max_u64(min_u64(for_clients, below_headroom), b->clients);
    g->store_max = min_u64(for_store, b->store);
    if (counts.store > for_store) {
        g->level = GAUGE_EXHAUSTED;
    } else if (for_clients <= kept) {
        g->level = GAUGE_SHORT;
    } else {
        g->level = GAUGE_ENOUGH;
    }
}

void gauge_update(struct gauge *g, struct gauge_counts counts, uint64_t now_ms)
{
    if (now_ms >= g->measure_ms) {
        measure_and_trim(g, counts.store + counts.log + counts.clients, now_ms);
    }
    set_limits(g, counts);
    g->counts = counts;
    if (g->level != GAUGE_ENOUGH) {
        g->short_until_ms = now_ms + CALM_MS;
    }
    g->is_warning = now_ms < g->short_until_ms;
}

void gauge_add_warning(const struct gauge *g, struct warning_list *list)
{
    if (g->is_warning) {
        warning_add(list, WARNING_MEMORY_SHORT,
                    "memory is short (of %s, the store takes %s, the log %s, "
                    "clients %s, and buffers or other processes %s)",
                    size_text_of(g->budget->memory).text,
                    size_text_of(g->counts.store).text,
                    size_text_of(g->counts.log).text,
                    size_text_of(g->counts.clients).text,
                    size_text_of(g->uncounted).text);
    }
}
