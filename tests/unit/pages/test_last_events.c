/* Goal: a node keeps only its last events, in order, with the right times.
 * Method: add more events than fit, and read the JSON. */

#include "src/modules/pages/last_events.h"

#include "tests/lib/test.h"

TEST(test_the_oldest_events_make_room)
{
    static struct last_events all;
    struct buf json = {0};

    last_events_put(&all, 0, 0, &json);
    assert_string_equal(buf_cstr(&json), "[]");

    last_events_add(&all, 0, EVENT_START, "dropped");
    last_events_add(&all, 1500, EVENT_LOST, "\"oldest\"");
    for (int i = 1; i < LAST_EVENTS; i++) {
        last_events_add(&all, 2000, EVENT_BACK, "newer");
    }
    last_events_put(&all, 4000, 100000, &json);
    assert_null(strstr(buf_cstr(&json), "dropped"));
    assert_contains(buf_cstr(&json),
                    "[{\"id\":\"5dc.1\",\"time\":97.500,\"age_seconds\":2.500,"
                    "\"kind\":\"lost\",\"text\":\"\\\"oldest\\\"\"},"
                    "{\"id\":\"7d0.2\",\"time\":98.000,");
    buf_release(&json);
}
