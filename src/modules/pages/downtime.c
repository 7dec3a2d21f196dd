/* Narrows down two periods with each report (see downtime.h). */

#include "src/modules/pages/downtime.h"

/* A status page can be this old, so its times can seem this much too late. */
#define PAGE_AGE_MS 1000

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

struct downtime downtime_of(struct period down, int64_t led_ms)
{
    return (struct downtime){.down = down, .outage = {down.begin_ms, led_ms}};
}

/* A member has missed us during `missed`. That tells us nothing unless we
 * started within that period. If several members saw us go, the last one is
 * right, because the others may just have been cut off. */
static void hear_witness(struct downtime *d, struct period missed)
{
    int64_t started_ms = d->down.end_ms;

    if (missed.begin_ms > started_ms + PAGE_AGE_MS ||
        missed.end_ms < started_ms) {
        return;
    }
    d->is_witnessed = true;
    d->down.begin_ms =
        later(d->down.begin_ms, earlier(missed.begin_ms, started_ms));
    d->outage.begin_ms = later(d->outage.begin_ms, d->down.begin_ms);
}

bool downtime_hear(struct downtime *d, uint64_t own_id, uint64_t id,
                   struct bytes page, int64_t now_ms)
{
    struct period missed;
    struct period alone;

    if (!absence_find(page, id, now_ms, &alone)) {
        return false;
    }
    d->outage.begin_ms = later(d->outage.begin_ms, alone.begin_ms);
    d->outage.end_ms = earlier(d->outage.end_ms, alone.end_ms);
    if (absence_find(page, own_id, now_ms, &missed)) {
        hear_witness(d, missed);
    }
    return true;
}
