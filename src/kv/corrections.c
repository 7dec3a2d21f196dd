/* Applies corrections oldest first, but skips those that a recorded time
 * includes already (find_missing), so that none counts twice. */

#include "src/kv/corrections.h"

#include "src/kv/records.h"

/* --- making room in a full list ---
 *
 * A step of the clock affects the day before it. Two steps add up only where
 * their periods overlap, but a correction has one width for its whole period.
 * So we first add up the steps of about a day, and then join periods that do
 * not overlap, which need only the larger width. The widths then depend on the
 * steps of the worst days, and not on the age of the cluster. */

#define CLOSE_PERIOD (2 * UINT64_C(86400)) /* seconds */

/* Only corrections of one size are joined, the smallest first, so that a rare
 * large step keeps its short period. */
enum step_size {
    STEP_SECONDS,
    STEP_MINUTES,
    STEP_HOURS,
    STEP_UNKNOWN,
};

/* How the periods of two corrections lie. */
enum pair_shape {
    PAIR_CLOSE,    /* they overlap, and are within CLOSE_PERIOD */
    PAIR_DISJOINT, /* no change is affected by both */
    PAIR_LONG,     /* their steps would add up for a long period */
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
    /* Release 0.6 recorded no end for a step back. */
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

/* Return a correction that covers two of one direction. Their steps add up only
 * if both can apply to the same change. */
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

/* Join the oldest pair with this size and shape. Returns false if there is
 * none. */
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
    UNREACHABLE(); /* there are more corrections than sizes and directions */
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

/* Return the index of the first correction that a time does not include yet.
 *
 * Times that are recorded after a correction include it. If a correction only
 * has a width, this shows in the recorded times: `latest` is later than
 * `second` by the widths of the corrections so far. */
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
        /* Joined steps back may have moved *second too far, and out of the
         * period of a step forward. That step still applies. */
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

    *c = (struct corrections){0};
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
