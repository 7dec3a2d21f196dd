/* See search.h. */

#include "tests/lib/search.h"

#include <time.h>

static double now(void)
{
    struct timespec ts;

    (void)clock_gettime(CLOCK_MONOTONIC, &ts);
    return (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
}

void search_begin(struct search *s)
{
    s->began = now();
}

bool search_wants(const struct search *s, uint64_t i)
{
    return i < s->count || search_elapsed(s) < (double)s->secs;
}

double search_elapsed(const struct search *s)
{
    return now() - s->began;
}
