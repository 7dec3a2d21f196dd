/* Decides when the node ticks (see ticker.h). */

#include "src/host/ticker.h"

void ticker_init(struct ticker *t, uint64_t now_ms, uint64_t period_ms)
{
    ASSERT(period_ms > 0);
    *t = (struct ticker){.period_ms = period_ms, .due_ms = now_ms + period_ms};
}

bool ticker_take(struct ticker *t, uint64_t now_ms)
{
    if (now_ms < t->due_ms) {
        return false;
    }
    /* If we are a whole period late, the process was paused, and the loop may
     * not have read its input yet. We delay the tick by one turn so that it
     * can. */
    t->has_paused = !t->has_paused && now_ms - t->due_ms >= t->period_ms;
    if (t->has_paused) {
        return false;
    }
    /* Count from now instead of from due_ms, so that we do not make up for the
     * ticks that we missed during a pause. */
    t->due_ms = now_ms + t->period_ms;
    return true;
}
