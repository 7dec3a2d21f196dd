/* Goal: the counts of each minute are kept for two hours, and no longer.
 * Method: ticks at given times, and the text that the page gets. */

#include "src/modules/pages/recent_stats.h"

#include "tests/lib/test.h"

struct fixture {
    struct recent_stats h;
    struct metrics m;
    uint64_t now_ms;
};

static void begin(struct fixture *f)
{
    f->now_ms = 500;
    metrics_init(&f->m, 0);
    recent_stats_init(&f->h, f->now_ms);
}

static void pass_minute(struct fixture *f, uint64_t behind)
{
    recent_stats_tick(&f->h, &f->m, behind, f->now_ms + 1000);
    f->now_ms += 60000;
    recent_stats_tick(&f->h, &f->m, 0, f->now_ms);
}

static void expect(const struct fixture *f, const char *want)
{
    struct buf b = {0};

    recent_stats_put(&f->h, &b);
    assert_string_equal(buf_cstr(&b), want);
    buf_release(&b);
}

TEST(test_minutes)
{
    struct fixture f;

    begin(&f);
    expect(&f, "[]");
    metrics_request(&f.m, METRICS_PUT, 0, 50000);
    metrics_request(&f.m, METRICS_WATCH, 0, 5000000000);
    metrics_record_leader(&f.m, 1);
    recent_stats_tick(&f.h, &f.m, 3, f.now_ms + 59999);
    expect(&f, "[]");
    pass_minute(&f, 7);
    expect(&f, "[[1,100,100,7,1]]");
    pass_minute(&f, 0);
    expect(&f, "[[1,100,100,7,1],[0,0,0,0,0]]");
}

TEST(test_old_minutes_go)
{
    struct fixture f;
    struct buf b = {0};

    begin(&f);
    for (uint64_t i = 0; i < LAST_MINUTES + 5; i++) {
        pass_minute(&f, i);
    }
    recent_stats_put(&f.h, &b);
    assert_int_equal(strncmp(buf_cstr(&b), "[[0,0,0,5,0],", 13), 0);
    assert_contains(buf_cstr(&b), ",[0,0,0,124,0]]");
    buf_release(&b);
}
