/* Goal: any bytes are refused, or are a report or a list of seats that keeps
 * its meaning when it is written again. Method: read, write, read, write. */

#include "src/base/alloc.h"
#include "src/seats/compare.h"
#include "tests/fuzz/lib/fuzz.h"

static void try_report(struct bytes in, struct buf out[2])
{
    struct seat_report r;

    if (seat_report_decode(in, &r) < 0) {
        return;
    }
    ASSERT(strchr(r.url, '\n') == NULL && strchr(r.refusal, '\n') == NULL &&
           strchr(r.path, '\n') == NULL);
    ASSERT(seat_list_hash(&r.list) != 0);
    seat_report_encode(&r, &out[0]);
    seat_report_release(&r);
    ASSERT(seat_report_decode(buf_bytes(&out[0]), &r) == 0);
    seat_report_encode(&r, &out[1]);
    seat_report_release(&r);
}

/* The note `histories` is a series of stored reports. */
static void try_stored(struct bytes in)
{
    struct seat_report r;
    struct seat_report again;
    struct buf note = {0};

    for (struct bytes rest = in; seat_report_load(&rest, &r);) {
        seat_report_release(&r);
    }
    if (seat_report_decode(in, &r) < 0) {
        return;
    }
    seat_report_store(&r, &note);
    in = buf_bytes(&note);
    ASSERT(seat_report_load(&in, &again));
    ASSERT(in.len == 0);
    ASSERT(report_compare(&r, &again) == RELATION_SAME);
    seat_report_release(&again);
    seat_report_release(&r);
    buf_release(&note);
}

static void try_list(const char *text, struct buf out[2])
{
    struct seat_list l;
    struct errmsg em;

    if (seat_list_parse(text, &l, &em) < 0) {
        return;
    }
    seat_list_print(&l, &out[0]);
    seat_list_release(&l);
    ASSERT(seat_list_parse(buf_cstr(&out[0]), &l, &em) == 0);
    seat_list_print(&l, &out[1]);
    seat_list_release(&l);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = xasprintf("%.*s", (int)len, len > 0 ? (const char *)data : "");
    struct buf out[2];

    buf_init(&out[0], BUF_UNLIMITED);
    buf_init(&out[1], BUF_UNLIMITED);
    try_stored((struct bytes){data, len});
    try_list(text, out);
    ASSERT(bytes_equal(buf_bytes(&out[0]), buf_bytes(&out[1])));
    buf_reset(&out[0]);
    buf_reset(&out[1]);
    try_report((struct bytes){data, len}, out);
    ASSERT(bytes_equal(buf_bytes(&out[0]), buf_bytes(&out[1])));
    buf_release(&out[0]);
    buf_release(&out[1]);
    xfree(text);
    return 0;
}
