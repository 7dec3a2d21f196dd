/* Goal: a node that has restarted claims only the outages that the reports of
 * the others prove. Method: we are member 1. We last wrote at 100 s, started at
 * 1000 s, and had a leader at 1002 s. The tests write the others' reports. */

#include "src/modules/pages/downtime.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

#define NOW_MS 1003000

static struct period seconds(int64_t begin, int64_t end)
{
    return (struct period){begin * 1000, end * 1000};
}

static struct downtime begin(void)
{
    return downtime_of(seconds(100, 1000), 1002000);
}

/* Member `id` was last without a majority during `alone`, and without us during
 * `missed`, unless that is empty. */
static void hear(struct downtime *d, uint64_t id, struct period alone,
                 struct period missed)
{
    struct buf page = {0};

    buf_append_str(&page, "{\"id\":2,\"absences\":{");
    absence_put(&page, id, alone, NOW_MS);
    if (missed.end_ms > 0) {
        buf_append_byte(&page, ',');
        absence_put(&page, 1, missed, NOW_MS);
    }
    buf_append_str(&page, "}}\n");
    assert_true(downtime_hear(d, 1, id, buf_bytes(&page), NOW_MS));
    buf_release(&page);
}

static void assert_no_outage(const struct downtime *d)
{
    assert_true(d->outage.end_ms <= d->outage.begin_ms);
}

TEST(test_two_of_three_were_down)
{
    struct downtime d = begin();

    hear(&d, 2, seconds(100, 1002), seconds(0, 0));
    hear(&d, 3, seconds(971, 1002), seconds(970, 1001));
    assert_true(d.is_witnessed);
    assert_int_equal(d.down.begin_ms, 970000);
    assert_int_equal(d.outage.begin_ms, 971000);
    assert_int_equal(d.outage.end_ms, 1002000);
}

TEST(test_only_we_were_down)
{
    struct downtime d = begin();

    hear(&d, 2, seconds(1, 2), seconds(970, 1001));
    hear(&d, 3, seconds(100, 500), seconds(970, 1001));
    assert_int_equal(d.down.begin_ms, 970000);
    assert_no_outage(&d);
}

TEST(test_all_were_down)
{
    struct downtime d = begin();

    hear(&d, 2, seconds(100, 990), seconds(0, 0));
    hear(&d, 3, seconds(101, 990), seconds(0, 0));
    assert_false(d.is_witnessed);
    assert_int_equal(d.down.begin_ms, 100000);
    assert_int_equal(d.outage.end_ms, 990000);
}

TEST(test_member_that_was_cut_off_is_no_witness_for_the_others)
{
    struct downtime d = begin();

    hear(&d, 3, seconds(200, 900), seconds(200, 1001));
    hear(&d, 2, seconds(1, 2), seconds(995, 1001));
    assert_int_equal(d.down.begin_ms, 995000);
    assert_no_outage(&d);
}

TEST(test_absence_at_another_time_is_not_our_downtime)
{
    struct downtime d = begin();

    hear(&d, 2, seconds(1, 2), seconds(300, 400));
    hear(&d, 3, seconds(1, 2), seconds(1002, 1003));
    assert_false(d.is_witnessed);
    assert_int_equal(d.down.begin_ms, 100000);
}

TEST(test_pages_without_a_report)
{
    static const char *const pages[] = {
        "",
        "{\"id\":2}",
        "{\"absences\":{\"2\":{\"began\":1}}}",
        "{\"absences\":{\"2\":{\"began\":1,\"ended\":2}}}",
        "{\"absences\":{\"2\":{\"began\":18446744073709551615,\"ended\":0}}}",
    };
    struct downtime d = begin();

    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        assert_false(downtime_hear(&d, 1, 2, text_bytes(pages[i]), NOW_MS));
    }
}
