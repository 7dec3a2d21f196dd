/* Implements time_corrections.h. We apply corrections from oldest to newest. A
 * recorded time may already include some of them, so we skip those (see
 * find_missing). */

#include "src/kv/time_corrections.h"

#include "src/kv/snapshot_records.h"

/* --- making room in a full list ---
 *
 * When the list is full, we merge two corrections into one, and try to lose
 * little precision.
 *
 * A clock jump (a "step") casts doubt on the day before it. Two steps only add
 * up where their periods overlap, but a correction has a single width for its
 * whole period. So we first merge steps that are about a day apart or less, and
 * add their widths. Next we merge periods that do not overlap, where the larger
 * width is enough. This way the widths reflect the clock's worst days, and do
 * not keep growing as the cluster ages. */

#define CLOSE_PERIOD (2 * UINT64_C(86400)) /* seconds */

/* We only merge corrections of similar size, and start with the smallest. This
 * way a rare large clock jump is not spread over a long period. */
enum step_size {
    STEP_SECONDS,
    STEP_MINUTES,
    STEP_HOURS,
    STEP_UNKNOWN,
};

/* Describes whether two corrections overlap in time. */
enum pair_shape {
    PAIR_CLOSE,    /* they overlap, and span at most CLOSE_PERIOD */
    PAIR_DISJOINT, /* no change is affected by both */
    PAIR_LONG,     /* they overlap, and span a longer time */
};

static enum step_size size_of_correction(const struct time_correction *t)
{
    uint64_t step = max_u64(t->width, t->back);

    if (step == 0) {
        return STEP_UNKNOWN;
    }
    return step < 60 ? STEP_SECONDS : step < 1800 ? STEP_MINUTES : STEP_HOURS;
}

static enum pair_shape shape_of_pair(const struct time_correction *older,
                                     const struct time_correction *newer)
{
    uint64_t after = min_u64(older->after, newer->after);
    uint64_t until = max_u64(older->until, newer->until);
    /* In data of release 0.6, a jump back of the clock has no end time. */
    bool are_endless = older->until == UINT32_MAX && newer->until == UINT32_MAX;

    if (older->until <= newer->after) {
        return PAIR_DISJOINT;
    }
    return until <= after + CLOSE_PERIOD || are_endless ? PAIR_CLOSE
                                                        : PAIR_LONG;
}

static uint32_t join_steps(uint64_t a, uint64_t b, bool overlap)
{
    return (uint32_t)min_u64(overlap ? a + b : max_u64(a, b), UINT32_MAX);
}

/* Merge two corrections for clock jumps in the same direction. If a change can
 * be affected by both, we add the two jumps. Otherwise the larger jump is
 * enough. */
static struct time_correction join_pair(const struct time_correction *older,
                                        const struct time_correction *newer)
{
    bool overlap = shape_of_pair(older, newer) != PAIR_DISJOINT;

    return (struct time_correction){
        .revision = max_u64(older->revision, newer->revision),
        .after = (uint32_t)min_u64(older->after, newer->after),
        .until = (uint32_t)max_u64(older->until, newer->until),
        .width = join_steps(older->width, newer->width, overlap),
        .back = join_steps(older->back, newer->back, overlap),
    };
}

/* Find the oldest two corrections that have the given size and shape, and merge
 * them. Returns false if there is no such pair. */
static bool join_oldest(struct corrections *c, enum step_size size,
                        enum pair_shape shape)
{
    struct time_correction *end = c->items + c->n;

    for (struct time_correction *newer = c->items; newer < end; newer++) {
        for (struct time_correction *older = c->items; older < newer; older++) {
            bool are_alike = size_of_correction(older) == size &&
                             size_of_correction(newer) == size &&
                             (older->back == 0) == (newer->back == 0);

            if (are_alike && shape_of_pair(older, newer) == shape) {
                *newer = join_pair(older, newer);
                memmove(older, older + 1,
                        (size_t)(end - older - 1) * sizeof(*older));
                c->n--;
                return true;
            }
        }
    }
    return false;
}

static void join_two(struct corrections *c)
{
    for (enum step_size size = STEP_SECONDS; size <= STEP_UNKNOWN; size++) {
        if (join_oldest(c, size, PAIR_CLOSE) ||
            join_oldest(c, size, PAIR_DISJOINT)) {
            return;
        }
    }
    for (enum step_size size = STEP_SECONDS; size <= STEP_UNKNOWN; size++) {
        if (join_oldest(c, size, PAIR_LONG)) {
            return;
        }
    }
    /* A full list always has two corrections of the same size and direction. */
    UNREACHABLE();
}

/* --- the list of corrections --- */

void corrections_add(struct corrections *c, const struct time_correction *item)
{
    if (c->n == CORRECTIONS_MAX) {
        join_two(c);
    }
    c->items[c->n++] = *item;
}

bool corrections_equal(const struct corrections *a, const struct corrections *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++) {
        const struct time_correction *x = &a->items[i];
        const struct time_correction *y = &b->items[i];

        if (x->revision != y->revision || x->after != y->after ||
            x->until != y->until || x->width != y->width ||
            x->back != y->back) {
            return false;
        }
    }
    return a->n == b->n;
}

static bool applies(const struct time_correction *t, uint64_t revision,
                    int64_t second)
{
    return revision <= t->revision && second > (int64_t)t->after;
}

/* A recorded time already includes the corrections that were known when it was
 * recorded. Return the index of the first correction that still has to be
 * applied.
 *
 * We can tell from the gap between `second` and `latest`, because each
 * correction with a width has widened this gap by that width. */
static size_t find_missing(const struct corrections *c, uint64_t revision,
                           int64_t second, int64_t latest)
{
    int64_t width = 0;
    size_t missing = 0;

    for (size_t i = 0; i < c->n; i++) {
        const struct time_correction *t = &c->items[i];

        if (!applies(t, revision, second)) {
            continue;
        }
        if (t->width == 0) {
            break;
        }
        width += t->width;
        missing = latest - second == width ? i + 1 : missing;
    }
    return missing;
}

void correction_apply(const struct time_correction *t, int64_t *second,
                      int64_t *latest)
{
    if (*second <= t->after) {
        return;
    }
    if (t->back != 0) {
        *second = *second - t->back > t->after ? *second - t->back : t->after;
    } else if (t->width == 0) {
        *second = t->after;
        *latest = t->until;
    } else if (*latest != 0 && *second <= t->until) {
        *latest = *latest + t->width < t->until ? *latest + t->width : t->until;
    }
}

void corrections_apply(const struct corrections *c, uint64_t revision,
                       int64_t *second, int64_t *latest)
{
    int64_t before_steps = *second;

    for (size_t i = find_missing(c, revision, *second, *latest); i < c->n;
         i++) {
        struct time_correction t = c->items[i];

        if (!applies(&t, revision, before_steps)) {
            continue;
        }
        /* A merged correction for backward jumps may have moved *second too far
         * back, to before t.after. The forward jump in `t` must still be
         * applied, so we turn off that check. */
        if (t.width != 0) {
            t.after = 0;
        }
        correction_apply(&t, second, latest);
        if (t.width == 0 && t.back == 0) {
            before_steps = *second;
        }
    }
}

void corrections_encode(const struct corrections *c, struct buf *b)
{
    record_put_varint(b, c->n);
    for (size_t i = 0; i < c->n; i++) {
        record_put_varint(b, c->items[i].revision);
        record_put_varint(b, c->items[i].after);
        record_put_varint(b, c->items[i].until);
        record_put_varint(b, c->items[i].width);
    }
}

bool corrections_decode(struct corrections *c, struct bytes *in)
{
    uint64_t n;

    *c = (struct corrections){};
    if (!record_take_varint(in, &n) || n > CORRECTIONS_MAX) {
        return false;
    }
    for (; c->n < n; c->n++) {
        struct time_correction *t = &c->items[c->n];
        uint64_t v[3];

        if (!record_take_varint(in, &t->revision) ||
            !record_take_varint(in, &v[0]) || !record_take_varint(in, &v[1]) ||
            !record_take_varint(in, &v[2]) || v[0] > UINT32_MAX ||
            v[1] > UINT32_MAX || v[2] > UINT32_MAX) {
            return false;
        }
        t->after = (uint32_t)v[0];
        t->until = (uint32_t)v[1];
        t->width = (uint32_t)v[2];
    }
    return true;
}
