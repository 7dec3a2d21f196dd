/* Runs the events of a scene in virtual time, and provides random numbers and
 * the trace (see world.h). */

#include "src/base/alloc.h"
#include "tests/sim/seats/world.h"

/* --- random numbers --- */

uint32_t draw(struct world *w, uint32_t from, uint32_t to)
{
    return from + (uint32_t)rng_below(&w->rng, (uint64_t)to - from + 1);
}

bool chance(struct world *w, uint32_t percent)
{
    return percent > 0 && draw(w, 1, 100) <= percent;
}

/* --- the trace --- */

void trace(struct world *w, const struct computer *c, const char *fmt, ...)
{
    char *line = w->lines[w->n_lines++ % LINES_KEPT];
    int len = snprintf(line, LINE_SIZE, "%9.3f %c  ", (double)w->now / SECOND,
                       c == NULL ? '-' : 'A' + c->number - 1);
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(line + len, LINE_SIZE - (size_t)len, fmt, ap);
    va_end(ap);
    if (w->verbosity > 0) {
        puts(line);
    }
}

void count(struct world *w, enum fact f)
{
    w->counts->facts[f]++;
}

void accident(struct world *w, const struct computer *c, enum fact f)
{
    count(w, f);
    trace(w, c, "** %s", fact_text(f));
}

const char *fact_text(enum fact f)
{
    static const char *const texts[] = {
#define X(name, text) text,
        FACTS(X)
#undef X
    };

    return texts[f];
}

/* --- events: a heap by time --- */

static bool is_before(const struct event *a, const struct event *b)
{
    return a->time != b->time ? a->time < b->time : a->seq < b->seq;
}

void schedule(struct world *w, uint64_t delay, event_fn *fn, struct computer *c,
              void *data)
{
    struct event e = {w->now + delay, w->next_seq++, fn, c, 0, data};
    size_t i = w->n_events++;

    e.life = c == NULL ? 0 : c->life;
    w->heap = xgrow(w->heap, &w->events_cap, w->n_events, sizeof(e));
    while (i > 0 && is_before(&e, &w->heap[(i - 1) / 2])) {
        w->heap[i] = w->heap[(i - 1) / 2];
        i = (i - 1) / 2;
    }
    w->heap[i] = e;
}

static struct event pop_event(struct world *w)
{
    struct event first = w->heap[0];
    struct event last = w->heap[--w->n_events];
    size_t i = 0;

    for (size_t child; (child = 2 * i + 1) < w->n_events; i = child) {
        if (child + 1 < w->n_events &&
            is_before(&w->heap[child + 1], &w->heap[child])) {
            child++;
        }
        if (!is_before(&w->heap[child], &last)) {
            break;
        }
        w->heap[i] = w->heap[child];
    }
    w->heap[i] = last;
    return first;
}

bool step(struct world *w, uint64_t end)
{
    struct event e;

    if (w->n_events == 0 || w->heap[0].time > end) {
        w->now = max_u64(w->now, end);
        return false;
    }
    e = pop_event(w);
    w->now = e.time;
    w->steps++;
    if (e.computer == NULL) {
        e.fn(w, NULL, e.data);
    } else if (e.life == e.computer->life && e.computer->is_asleep) {
        schedule(w, SECOND, e.fn, e.computer, e.data);
        return true;
    } else if (e.life == e.computer->life) {
        e.fn(w, e.computer, e.data);
        process_after_input(e.computer);
    }
    xfree(e.data);
    return true;
}

void run_ms(struct world *w, uint64_t ms)
{
    uint64_t end = w->now + ms * MS;

    while (step(w, end)) {
    }
}

void events_release(struct world *w)
{
    while (w->n_events > 0) {
        xfree(pop_event(w).data);
    }
    xfree(w->heap);
}
