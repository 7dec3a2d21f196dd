/* Goal: any bytes are refused, or are a report or a list of seats that keeps
 * its meaning when it is written again. The same holds for a lineage. Any two
 * reports can be compared, and both sides arrive at the same result.
 * Method: read, write, read, write. PAIR_SEPARATOR divides an input into two
 * reports. */

#include "src/base/alloc.h"
#include "src/autopilot/arbitration.h"
#include "tests/fuzz/lib/fuzz.h"

#define PAIR_SEPARATOR "===="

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
    ASSERT(report_own_writes(&r, &again).n == report_own_writes(&r, &r).n);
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

static void try_lineage(struct bytes in, struct buf out[2])
{
    struct lineage l = {0};

    lineage_decode(in, &l);
    ASSERT(l.n_epochs <= LINEAGE_EPOCHS_MAX);
    ASSERT(l.n_marks <= LINEAGE_MARKS_MAX);
    ASSERT(l.n_parents <= LINEAGE_PARENTS_MAX);
    lineage_encode(&l, &out[0]);
    lineage_decode(buf_bytes(&out[0]), &l);
    lineage_encode(&l, &out[1]);

    /* A node continues the lineage that it has read from a snapshot. */
    lineage_begin(&l, (struct epoch){.id = 1}, true);
    lineage_add_mark(&l, (struct mark){.recovery = 1});
    lineage_add_parent(&l, (struct lineage_parent){.cluster = 1});
    lineage_release(&l);
}

/* --- pairs of reports --- */

static void ask_about(const struct seat_report *r,
                      const struct seat_report *other)
{
    struct own_writes w = report_own_writes(r, other);
    bool has_parted = report_has_history(r) && !reports_on_one_line(r, other);

    if (w.is_uncounted) {
        ASSERT(w.n == 1);
    }
    if (report_lacks_writes(r, other)) {
        ASSERT(reports_on_one_line(r, other));
    }
    /* Only a person can give up writes that the other node lacks. */
    if (has_parted && w.n > 0 && report_may_yield(r, other)) {
        ASSERT(r->is_founding || report_was_chosen(other, r));
    }
}

static void judge(const struct seat_report *a, const struct seat_report *b)
{
    struct side x = {a, a, &a->members, a->n_present, report_is_empty(a)};
    struct side y = {b, b, &b->members, b->n_present, report_is_empty(b)};
    struct arbitration of_x = arbitration_of(&x, &y);
    struct arbitration of_y = arbitration_of(&y, &x);

    ASSERT(of_x.row == of_y.row);
    ASSERT((of_x.outcome == OUTCOME_WINS) == (of_y.outcome == OUTCOME_LOSES));
    ASSERT((of_y.outcome == OUTCOME_WINS) == (of_x.outcome == OUTCOME_LOSES));
}

static void compare(struct bytes first, struct bytes second)
{
    struct seat_report a = {0};
    struct seat_report b = {0};

    if (seat_report_decode(first, &a) == 0 &&
        seat_report_decode(second, &b) == 0) {
        ASSERT(reports_on_one_line(&a, &b) == reports_on_one_line(&b, &a));
        ASSERT(reports_order_logs(&a, &b) == -reports_order_logs(&b, &a));
        (void)reports_belong(&a, &b);
        ask_about(&a, &b);
        ask_about(&b, &a);
        /* As in history_sides.c, a node without a history is no side. */
        if (report_has_history(&a) && report_has_history(&b)) {
            judge(&a, &b);
        }
    }
    seat_report_release(&a);
    seat_report_release(&b);
}

static void try_pair(struct bytes in)
{
    size_t n = strlen(PAIR_SEPARATOR);

    for (size_t i = 0; i + n <= in.len; i++) {
        if (memcmp(in.data + i, PAIR_SEPARATOR, n) == 0) {
            compare((struct bytes){in.data, i},
                    (struct bytes){in.data + i + n, in.len - i - n});
            return;
        }
    }
}

/* --- the target --- */

static void expect_equal_and_release(struct buf out[2])
{
    ASSERT(bytes_equal(buf_bytes(&out[0]), buf_bytes(&out[1])));
    buf_release(&out[0]);
    buf_release(&out[1]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = xasprintf("%.*s", (int)len, len > 0 ? (const char *)data : "");
    struct bytes in = {data, len};
    struct buf out[2] = {0};

    try_list(text, out);
    expect_equal_and_release(out);
    try_report(in, out);
    expect_equal_and_release(out);
    try_lineage(in, out);
    expect_equal_and_release(out);
    try_stored(in);
    try_pair(in);
    xfree(text);
    return 0;
}
