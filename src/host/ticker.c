/* Deciding when the node ticks. */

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
    /* After a pause of the process, the loop may not have read its input yet.
     * Tick one turn later, so that the loop reads the input first. */
    t->has_paused = !t->has_paused && now_ms - t->due_ms >= t->period_ms;
    if (t->has_paused) {
        return false;
    }
    /* Add to now_ms, so that a pause counts as one tick. */
    t->due_ms = now_ms + t->period_ms;
    return true;
}
