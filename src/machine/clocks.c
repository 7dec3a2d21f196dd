/* The time by the clocks of all members.
 *
 * Each clock is stored as its difference from the steady clock of this node,
 * which nobody can set. The difference changes when somebody sets the other
 * clock. If no majority agrees, the time is somewhere between the clocks that
 * are known.
 *
 * A node that is the only member has no other clock to compare. If its clock
 * jumps, either the old or the new time may be right. The node accepts the new
 * time after JUMP_MS, unless the clock jumps back before. */

#include "src/machine/clocks.h"

#include "src/base/alloc.h"
#include "src/machine/state.h"

/* Ignore the clock of another member if that member has not reported its time
 * for this long. */
#define MEASURED_MS 60000

/* After a start, wait this long for a majority of the members to report their
 * time. */
#define START_MS 30000

#define JUMP_MS 600000

static int64_t distance(int64_t a, int64_t b)
{
    return a > b ? a - b : b - a;
}

/* --- measured differences between clocks --- */

static struct member_clock *find_clock(const struct clocks *c, uint64_t id)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->items[i].id == id) {
            return &c->items[i];
        }
    }
    return NULL;
}

static bool is_fresh(const struct member_clock *c, uint64_t steady)
{
    return c != NULL && steady - c->at < MEASURED_MS;
}

/* Log when a member's clock begins or ceases to differ from this node's
 * clock. */
static void log_difference(struct kv_machine *m, struct member_clock *c,
                           int64_t ahead)
{
    int64_t ms = distance(ahead, 0);

    if (!c->differs && ms > CLOCKS_AGREE_MS) {
        c->differs = true;
        log_warn(
            m->rn->lg,
            "the clock of member %" PRI_MEMBER " is %" PRIi64 ".%" PRIi64
            " s %s the clock of this member: check the time on both machines",
            c->id, ms / 1000, ms % 1000 / 100,
            ahead > 0 ? "ahead of" : "behind");
    } else if (c->differs && ms < CLOCKS_AGREE_MS / 2) {
        c->differs = false;
        log_info(m->rn->lg,
                 "the clocks of member %" PRI_MEMBER
                 " and this member agree again",
                 c->id);
    }
}

void machine_report_clock(struct raftnode *rn, uint64_t id, uint64_t wall_ms,
                          uint64_t age_ms)
{
    struct kv_machine *m = machine_of(rn);
    struct clocks *c = &m->times.clocks;
    struct member_clock *clock = find_clock(c, id);
    int64_t ahead;

    if (m->times.steady_ms == NULL || wall_ms == 0) {
        return;
    }
    if (clock == NULL) {
        c->items = xrealloc_array(c->items, c->n + 1, sizeof(*c->items));
        clock = &c->items[c->n++];
        *clock = (struct member_clock){.id = id};
    }
    clock->at = m->times.steady_ms(m->times.ctx);
    clock->offset = (int64_t)(wall_ms + age_ms - clock->at);
    if (machine_clock_ahead(rn, id, &ahead)) {
        log_difference(m, clock, ahead);
    }
}

bool machine_clock_ahead(const struct raftnode *rn, uint64_t id,
                         int64_t *ahead_ms)
{
    const struct time_keeper *t = &machine_of(rn)->times;
    const struct member_clock *c = find_clock(&t->clocks, id);
    uint64_t wall = t->clock_ms == NULL ? 0 : t->clock_ms(t->ctx);
    uint64_t steady = t->steady_ms == NULL ? 0 : t->steady_ms(t->ctx);

    *ahead_ms = 0;
    if (wall == 0 || !is_fresh(c, steady) ||
        !roster_has(raftnode_roster(rn), id)) {
        return false;
    }
    *ahead_ms = c->offset - (int64_t)(wall - steady);
    return true;
}

/* --- finding the time on which a majority of clocks agrees --- */

/* Clocks of the members, as differences from the steady clock of this node in
 * ms, in ascending order. */
struct known_clocks {
    int64_t offsets[MEMBERS_MAX + 2];
    size_t n;
};

static void add_clock(struct known_clocks *k, int64_t offset)
{
    size_t i = k->n++;

    for (; i > 0 && k->offsets[i - 1] > offset; i--) {
        k->offsets[i] = k->offsets[i - 1];
    }
    k->offsets[i] = offset;
}

/* Find a time on which `n` clocks agree. The time of this node is preferred to
 * the median. */
static bool find_agreed(const struct known_clocks *k, size_t n, int64_t own,
                        int64_t *out)
{
    bool found = false;

    for (size_t i = 0; i + n <= k->n; i++) {
        int64_t first = k->offsets[i];
        int64_t last = k->offsets[i + n - 1];

        if (last - first > CLOCKS_AGREE_MS) {
            continue;
        }
        if (first <= own && own <= last) {
            *out = own;
            return true;
        }
        *out = k->offsets[i + n / 2];
        found = true;
    }
    return found;
}

/* Return whether the clock of this node has jumped and may jump back. */
static bool has_jumped(struct clocks *c, int64_t own, uint64_t steady)
{
    if (c->began == 0) {
        c->began = max_u64(steady, 1);
        c->own = c->lowest = own;
    }
    c->lowest = own < c->lowest ? own : c->lowest;
    if (distance(own, c->own) <= CLOCKS_AGREE_MS) {
        c->jumped = 0;
    } else if (c->jumped == 0) {
        c->jumped = max_u64(steady, 1);
    } else if (steady - c->jumped >= JUMP_MS) {
        c->jumped = 0;
        c->moved = own > c->own ? (uint64_t)(own - c->own) / 1000 : 0;
    }
    if (c->jumped == 0) {
        c->own = own;
    }
    return c->jumped != 0;
}

void clocks_begin(struct kv_machine *m)
{
    struct time_keeper *t = &m->times;

    if (t->clock_ms != NULL && t->steady_ms != NULL) {
        uint64_t steady = t->steady_ms(t->ctx);

        (void)has_jumped(&t->clocks, (int64_t)(t->clock_ms(t->ctx) - steady),
                         steady);
    }
}

static uint64_t second_of(int64_t offset, uint64_t steady)
{
    int64_t ms = offset + (int64_t)steady;

    return ms < 1000 ? 1 : min_u64((uint64_t)ms / 1000, UINT32_MAX);
}

struct clock_time clocks_read(struct kv_machine *m)
{
    struct time_keeper *t = &m->times;
    const struct roster *roster = raftnode_roster(m->rn);
    size_t majority = roster_size(roster) / 2 + 1;
    uint64_t wall = t->clock_ms == NULL ? 0 : t->clock_ms(t->ctx);
    struct known_clocks known;

    if (wall < 1000 || t->steady_ms == NULL) {
        return (struct clock_time){wall / 1000, wall / 1000, CLOCK_USUAL};
    }
    uint64_t steady = t->steady_ms(t->ctx);
    int64_t own = (int64_t)(wall - steady);
    bool jumped = has_jumped(&t->clocks, own, steady);

    known.n = 0;
    add_clock(&known, own);
    for (size_t i = 0; i < t->clocks.n && known.n < MEMBERS_MAX; i++) {
        const struct member_clock *c = &t->clocks.items[i];

        if (is_fresh(c, steady) && roster_has(roster, c->id)) {
            add_clock(&known, c->offset);
        }
    }
    int64_t agreed;
    if ((majority > 1 || !jumped) &&
        find_agreed(&known, majority, own, &agreed)) {
        uint64_t second = second_of(agreed, steady);

        return (struct clock_time){second, second,
                                   majority > 1 ? CLOCK_AGREED : CLOCK_USUAL};
    }
    if (known.n < majority && steady - t->clocks.began < START_MS) {
        return (struct clock_time){0, UINT32_MAX, CLOCK_USUAL};
    }
    if (jumped) {
        add_clock(&known, t->clocks.own);
    }
    return (struct clock_time){second_of(known.offsets[0], steady),
                               second_of(known.offsets[known.n - 1], steady),
                               jumped ? CLOCK_JUMPED : CLOCK_USUAL};
}

bool clocks_are_lacking(void *machine)
{
    const struct kv_machine *m = machine;
    const struct clocks *c = &m->times.clocks;
    size_t n = 1; /* this node's own clock */
    int64_t ahead;

    for (size_t i = 0; i < c->n; i++) {
        n += machine_clock_ahead(m->rn, c->items[i].id, &ahead);
    }
    return m->times.steady_ms != NULL &&
           n <= roster_size(raftnode_roster(m->rn)) / 2;
}

uint64_t clocks_slowest(struct kv_machine *m)
{
    struct time_keeper *t = &m->times;
    uint64_t now = clocks_read(m).earliest;

    if (t->steady_ms == NULL || now == 0) {
        return now;
    }
    return min_u64(now, second_of(t->clocks.lowest, t->steady_ms(t->ctx)));
}
