/* Goal: whatever another member reports, it can only shorten what we believe of
 * our downtime. Method: the input is its status page. */

#include "src/modules/pages/downtime.h"
#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct downtime before =
        downtime_of((struct period){-60000, 1000}, 3000);
    struct downtime d = before;

    (void)downtime_hear(&d, 1, 2, (struct bytes){data, len}, 4000);
    ASSERT(d.down.begin_ms >= before.down.begin_ms);
    ASSERT(d.down.begin_ms <= d.down.end_ms);
    ASSERT(d.down.end_ms == before.down.end_ms);
    ASSERT(d.outage.begin_ms >= d.down.begin_ms);
    ASSERT(d.outage.end_ms <= before.outage.end_ms);
    return 0;
}
