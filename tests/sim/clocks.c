/* Simulates the wall clocks of the machines. Every clock is slightly wrong, in
 * some runs by 1.5 s. From time to time one clock is far ahead or behind, as if
 * somebody had set it or its machine had started without a battery. Nodes probe
 * each other's clocks, as in transport/probing.c.
 *
 * We regularly ask each node for the state at some time in the last two
 * minutes. It must give the right answer or refuse (I45). */

#include "src/machine/clock_skew.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"
#include "tests/sim/world.h"

#define WALL_BEGIN UINT64_C(1700000000000) /* ms since 1970 */

/* Time in which the same clock is wrong. */
#define PERIOD_MS 25000

#define PROBE_MS 4000

static uint64_t steady_of(const struct sim *s)
{
    return 1000 + s->now / 1000;
}

/* Return a random number that is the same for this run and `n`. */
static uint64_t hash_of(const struct sim *s, uint64_t n)
{
    uint64_t x = (s->swarm.fault_mean_us ^ n) * UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ x >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
    return x ^ x >> 32;
}

/* Return whether the machine has the only member, and this has started in the
 * present period. No clock can then show that this one is wrong. */
static bool is_alone(const struct sim *s, uint64_t id)
{
    const struct host *m = &s->machines[id];

    return m->n.node != NULL && roster_size(raftnode_roster(m->n.node)) <= 1 &&
           m->started_at / 1000 / PERIOD_MS == s->now / 1000 / PERIOD_MS;
}

uint64_t host_wall_ms(const struct sim *s, uint64_t id)
{
    uint64_t now = WALL_BEGIN + s->now / 1000;
    uint64_t fault = hash_of(s, s->now / 1000 / PERIOD_MS);
    /* Two clocks must not be wrong in the same way one after the other, because
     * a node may still have the earlier time of the first one. */
    uint64_t some = id * 3000;
    uint64_t usual = hash_of(s, UINT64_MAX) % 4 == 0
                         ? now + id % 3 * 1500 - 1500
                         : now + id * 50;

    if (fault % 8 != id || is_alone(s, id)) {
        return usual;
    }
    switch (fault / 8 % 8) {
    case 0:
        return 1000 + s->now / 1000 + some; /* in 1970 */
    case 1:
        return now + 7200 * 1000 + some;
    case 2:
        return now + 40 * 1000 + some;
    case 3:
        return now + 5000 + some;
    case 4:
        return now - 7200 * 1000 - some;
    case 5:
        return now - 40 * 1000 - some;
    case 6:
        return now - 5000 - some;
    default:
        return usual;
    }
}

void host_clocks(void *ctx, struct sim_node *n, uint64_t *wall_ms,
                 uint64_t *steady_ms)
{
    const struct sim *s = ctx;

    *wall_ms = host_wall_ms(s, n->id);
    *steady_ms = steady_of(s);
}

/* Probe the members that are connected. A probe is wrong by up to half of its
 * round trip. */
static void probe(struct sim *s, struct host *m)
{
    uint64_t now = s->now / 1000;
    struct hello hello;

    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        uint64_t trip = hash_of(s, now + id) % 300;

        if (id != m->n.id && now >= m->probed[id] &&
            network_hello(s, &m->n, id, &hello)) {
            m->probed[id] = now + PROBE_MS;
            machine_report_clock(m->n.node, sim_id_of(id), host_wall_ms(s, id),
                                 trip);
        }
    }
}

uint64_t clocks_second(const struct sim *s, uint64_t ago)
{
    uint64_t now = s->now / 1000;

    ago *= 1000;
    return (WALL_BEGIN + now - (ago < now ? ago : 0)) / 1000;
}

void clocks_check_archive(const struct sim *s, uint64_t second,
                          uint64_t revision)
{
    checker_revision_at(s->checker, "an archive", second, WALL_BEGIN / 1000,
                        revision, UINT64_MAX);
}

void clocks_tick(struct sim *s, struct host *m)
{
    uint64_t chance = hash_of(s, s->now / 1000 + m->n.id);

    m->n.wall_s = host_wall_ms(s, m->n.id) / 1000;
    probe(s, m);
    if (chance % 4 == 0) {
        checker_moment(s->checker, &m->n, clocks_second(s, chance / 4 % 120),
                       WALL_BEGIN / 1000);
    }
}

uint64_t clocks_tick_delay_us(const struct sim *s, const struct host *m)
{
    uint64_t chance = hash_of(s, s->now + m->n.id);
    bool is_late = s->swarm.clock_rates && !s->is_calm && chance % 4 == 0;

    return is_late ? chance / 4 % m->tick_us : 0;
}
