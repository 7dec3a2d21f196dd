/* Goal: after any number of steps of a clock, the corrected times of an archive
 * include those of the node, and are not much less certain. Method: a write
 * precedes each step, and the node's table, which joins nothing, is the model.
 */

#include "src/kv/time_corrections.h"

#include "src/base/rng.h"
#include "src/kv/revision_times.h"
#include "tests/lib/test.h"

#define T0      1800000000
#define DAY     86400
#define N_STEPS 3000

struct clock_habit {
    const char *name;
    int64_t pause;       /* seconds between two steps */
    int64_t least, most; /* size of a step; negative if it leads back */
    int64_t allowed;     /* widest acceptable period of a write */
    bool restarts;       /* the node restarts before it accepts the step */
    int64_t first;       /* size of the first step, if it differs */
};

static uint64_t pack_step(int64_t old, int64_t now, bool is_accepted)
{
    struct clock_time forward = {(uint64_t)old, (uint64_t)now,
                                 is_accepted ? CLOCK_MOVED : CLOCK_STEPPED};
    struct clock_time back = {(uint64_t)now, (uint64_t)old,
                              is_accepted ? CLOCK_MOVED_BACK
                                          : CLOCK_STEPPED_BACK};

    return clock_time_pack(now >= old ? &forward : &back);
}

static void write_and_step(const struct clock_habit *h,
                           struct revision_times *o, int64_t recorded[N_STEPS])
{
    int64_t now = T0;
    uint64_t term = 1;
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t i = 0; i < N_STEPS; i++) {
        uint64_t n_sizes = (uint64_t)(h->most - h->least + 1);
        int64_t step = i == 0 && h->first != 0
                           ? h->first
                           : h->least + (int64_t)rng_below(&rng, n_sizes);

        recorded[i] = now + (int64_t)rng_below(&rng, (uint64_t)h->pause);
        revision_times_set_time(o, (uint64_t)recorded[i], term, i + 1);
        revision_times_add(o, i + 2, (struct bytes){0}, false);
        now += h->pause;
        revision_times_set_time(o, pack_step(now, now + step, !h->restarts),
                                term, i + 2);
        now += step;
        term += h->restarts;
    }
}

TEST(test_many_steps)
{
    static const struct clock_habit habits[] = {
        {"forward, four times a day", DAY / 4, 5, 5, .allowed = 40},
        {"back, four times a day", DAY / 4, -5, -5, .allowed = 50},
        {"either way", DAY / 4, -9, 9, .allowed = 150},
        {"once a week", 7 * DAY, 2, 30, .allowed = 30},
        {"96 times a day", 900, 2, 2, .allowed = 600},
        {"96 times a day, either way", 900, -3, 3, .allowed = 600},
        {"before each restart", DAY / 4, -9, 9, 200, .restarts = true},
        {"after a large step", DAY / 4, 5, 5, 40, .first = DAY},
    };
    static int64_t recorded[N_STEPS];

    for_each_row (i, habits) {
        struct revision_times o;

        revision_times_init(&o);
        write_and_step(&habits[i], &o, recorded);
        for (size_t k = 1; k < N_STEPS; k++) {
            const struct origin_row *row = revision_times_find(&o, k + 2);
            int64_t second = recorded[k];
            int64_t latest = recorded[k];

            test_row("%s: write %zu", habits[i].name, k);
            corrections_apply(&o.corrections, k + 2, &second, &latest);
            assert_in_range(row->second, second, latest);
            assert_in_range(row->latest, second, latest);
            assert_in_range(latest - second, 0, habits[i].allowed);
        }
        revision_times_release(&o);
    }
}
