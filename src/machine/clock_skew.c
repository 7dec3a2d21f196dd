/* Works out the current time from the clocks of all members (see clock_skew.h).
 *
 * Our reference is the steady clock, a monotonic clock that nobody can set. We
 * store each wall clock as an offset from it, so the offset only changes when
 * somebody sets that wall clock. Such a jump is called a step. The steady clock
 * keeps running while the machine is suspended, so a suspend does not look like
 * a step.
 *
 * If no majority of the clocks agrees, we only know that the time lies between
 * the slowest clock and the fastest.
 *
 * A single-node cluster has nothing to compare its clock with. After a step,
 * either the old or the new time may be right. We keep counting from the old
 * time, and accept the new time after STEP_MS unless the clock has been set
 * back by then. */

#include "src/machine/clock_skew.h"

#include "src/base/alloc.h"
#include "src/machine/state.h"

/* Ignore the clock of another member if that member has not reported its time
 * for this long. */
#define MEASURED_MS 60000

/* After a start, wait this long for a majority of the members to report their
 * time. */
#define START_MS 30000

/* When our clock jumps and no majority can tell us the time, we wait this long
 * before we accept the new time. */
#define STEP_MS 600000

/* Two clocks count as agreeing if they differ by at most this much. */
#define TOLERANCE_MS (CLOCK_TOLERANCE * INT64_C(1000))

static int64_t distance(int64_t a, int64_t b)
{
    return a > b ? a - b : b - a;
}

/* Return our own wall-clock time in ms since 1970, or 0 if it is unknown. */
static uint64_t read_wall_clock(const struct time_keeper *t)
{
    return t->clock_ms == nullptr ? 0 : t->clock_ms(t->ctx);
}

/* --- readings of other members' clocks --- */

static struct member_clock *find_clock(const struct clocks *c, uint64_t id)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->items[i].id == id) {
            return &c->items[i];
        }
    }
    return nullptr;
}

static struct member_clock *find_or_add_clock(struct clocks *c, uint64_t id)
{
    struct member_clock *clock = find_clock(c, id);

    if (clock == nullptr) {
        c->items = xrealloc_array(c->items, c->n + 1, sizeof(*c->items));
        clock = &c->items[c->n++];
        *clock = (struct member_clock){.id = id};
    }
    return clock;
}

static bool is_fresh(const struct member_clock *c, uint64_t steady)
{
    return steady - c->at < MEASURED_MS;
}

void machine_report_clock(struct raftnode *rn, uint64_t id, uint64_t wall_ms,
                          uint64_t age_ms)
{
    struct kv_machine *m = machine_of(rn);

    if (m->times.steady_ms == nullptr || wall_ms == 0) {
        return;
    }
    struct member_clock *clock = find_or_add_clock(&m->times.clocks, id);

    clock->is_measured = true;
    clock->at = m->times.steady_ms(m->times.ctx);
    clock->offset = (int64_t)(wall_ms + age_ms - clock->at);
}

void machine_confirm_clock(struct raftnode *rn, uint64_t id)
{
    struct time_keeper *t = &machine_of(rn)->times;

    if (t->clock_ms == nullptr || t->steady_ms == nullptr) {
        return;
    }
    struct member_clock *clock = find_or_add_clock(&t->clocks, id);
    uint64_t steady = t->steady_ms(t->ctx);

    if (!clock->is_measured || !is_fresh(clock, steady)) {
        clock->is_measured = false;
        clock->at = steady;
        clock->offset = (int64_t)(t->clock_ms(t->ctx) - steady);
    }
}

bool machine_clock_ahead(const struct raftnode *rn, uint64_t id,
                         int64_t *ahead_ms)
{
    const struct time_keeper *t = &machine_of(rn)->times;
    const struct member_clock *c = find_clock(&t->clocks, id);

    *ahead_ms = 0;
    if (c == nullptr || !c->is_measured ||
        !roster_has(raftnode_roster(rn), id)) {
        return false;
    }
    ASSERT(t->steady_ms != nullptr); /* or we would have no reading */
    uint64_t wall = read_wall_clock(t);
    uint64_t steady = t->steady_ms(t->ctx);

    if (wall == 0 || !is_fresh(c, steady)) {
        return false;
    }
    *ahead_ms = c->offset - (int64_t)(wall - steady);
    return true;
}

/* --- finding the time that a majority agrees on --- */

/* The clocks that we can compare, sorted from slowest to fastest. Each is an
 * offset from our steady clock, in ms. */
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

/* Fill `k` with our own clock, and with the clock of every member that has
 * recently reported its time. */
static void collect_clocks(const struct clocks *c, const struct roster *roster,
                           int64_t own, uint64_t steady, struct known_clocks *k)
{
    k->n = 0;
    add_clock(k, own);
    for (size_t i = 0; i < c->n && k->n < MEMBERS_MAX; i++) {
        if (is_fresh(&c->items[i], steady) &&
            roster_has(roster, c->items[i].id)) {
            add_clock(k, c->items[i].offset);
        }
    }
}

/* Return whether at least `n` of the clocks agree. `n` must be more than half
 * of them.
 *
 * *out is set to the median, so that every leader picks the same time. If our
 * own clock is close to the median, we use it instead, because it is not
 * distorted by network delays. */
static bool find_agreed(const struct known_clocks *k, size_t n, int64_t own,
                        int64_t *out)
{
    int64_t median = (k->offsets[(k->n - 1) / 2] + k->offsets[k->n / 2]) / 2;

    *out = distance(own, median) <= CLOCKS_AGREE_MS / 2 ? own : median;
    for (size_t i = 0; i + n <= k->n; i++) {
        if (k->offsets[i + n - 1] - k->offsets[i] <= TOLERANCE_MS) {
            return true;
        }
    }
    return false;
}

/* --- handling jumps of the time --- */

static uint64_t second_of(int64_t offset, uint64_t steady)
{
    int64_t ms = offset + (int64_t)steady;

    return ms < 1000 ? 1 : min_u64((uint64_t)ms / 1000, UINT32_MAX);
}

/* Return by how many seconds the time would jump if we switched from c->base to
 * `offset`. */
static int64_t step_to(const struct clocks *c, int64_t offset)
{
    return (offset - c->base + (offset > c->base ? 500 : -500)) / 1000;
}

static void log_step(const struct kv_machine *m, const char *whose,
                     int64_t step)
{
    log_warn(raftnode_logger(m->rn),
             "%s set %s by %" PRIi64 " s: the times of recent changes are "
             "uncertain by as much",
             whose, step > 0 ? "forward" : "back", distance(step, 0));
}

/* Switch to the time that the majority agrees on. The timestamps that we gave
 * out earlier were wrong if the majority's time has gone backwards, or if we
 * relied on our own clock and the majority contradicts it. In both cases we add
 * the error to c->moved, so that it gets written to the log. */
static void follow_majority(struct kv_machine *m, int64_t agreed)
{
    struct clocks *c = &m->times.clocks;

    if (distance(agreed, c->base) > TOLERANCE_MS &&
        (c->source == SOURCE_OWN ||
         (c->source == SOURCE_MAJORITY && agreed < c->base))) {
        c->moved += step_to(c, agreed);
        log_step(m, "the time of the cluster was", step_to(c, agreed));
    }
    c->source = SOURCE_MAJORITY;
    c->base = agreed;
    c->stepped_at = 0;
}

/* Our clock has jumped to `own`. Return whether we should switch to the new
 * time. Normally we wait for STEP_MS first, in case the jump is undone. */
static bool may_accept_step(const struct time_keeper *t, int64_t own,
                            uint64_t steady)
{
    const struct clocks *c = &t->clocks;
    uint64_t recorded = t->origins.second;

    ASSERT(c->stepped_at != 0);
    if (steady >= c->stepped_at + STEP_MS) {
        return true;
    }
    /* If the old time is behind the timestamps in the log and the new time is
     * not, the jump has fixed the clock. */
    bool was_behind = second_of(c->base, steady) + CLOCK_TOLERANCE < recorded;

    return was_behind && second_of(own, steady) >= recorded;
}

/* Follow our own clock, because no majority tells us the time. If the clock has
 * jumped, we keep the old time until may_accept_step allows the new one. */
static void follow_own(struct kv_machine *m, int64_t own, uint64_t steady)
{
    struct clocks *c = &m->times.clocks;
    bool is_alone = c->source == SOURCE_OWN;

    if (distance(own, c->base) <= CLOCKS_AGREE_MS) {
        if (c->stepped_at != 0 && is_alone) {
            log_info(raftnode_logger(m->rn),
                     "the clock of this member has its earlier time "
                     "again, so the times of changes are certain");
        }
        c->base = own;
        c->stepped_at = 0;
        return;
    }
    if (c->stepped_at == 0) {
        c->stepped_at = max_u64(steady, 1);
        if (is_alone) {
            log_step(m, "the clock of this member was", step_to(c, own));
        }
    }
    if (!may_accept_step(&m->times, own, steady)) {
        return;
    }
    if (is_alone) {
        c->moved += step_to(c, own);
    }
    c->base = own;
    c->stepped_at = 0;
}

/* Return the interval between our current time (c->base) and that time plus
 * `step` seconds. The interval gets the kind `later` if `step` is positive, and
 * `earlier` otherwise. */
static struct clock_time period_of(const struct clocks *c, uint64_t steady,
                                   int64_t step, enum clock_kind later,
                                   enum clock_kind earlier)
{
    uint64_t base = second_of(c->base, steady);
    uint64_t other = second_of(c->base + step * 1000, steady);

    if (step > 0) {
        return (struct clock_time){base, other, later};
    }
    return (struct clock_time){other, base, earlier};
}

struct clock_time clocks_move(const struct kv_machine *m)
{
    const struct time_keeper *t = &m->times;

    ASSERT(t->clocks.moved != 0);
    ASSERT(t->steady_ms != nullptr);
    return period_of(&t->clocks, t->steady_ms(t->ctx), -t->clocks.moved,
                     CLOCK_MOVED_BACK, CLOCK_MOVED);
}

/* --- the current time --- */

/* Return the time when no majority agrees on it. The result is an interval from
 * the slowest clock that we know to the fastest. If our own clock has jumped,
 * the interval covers both its old and its new time. */
static struct clock_time read_without_majority(struct kv_machine *m,
                                               struct known_clocks *known,
                                               int64_t own, uint64_t steady)
{
    struct clocks *c = &m->times.clocks;
    bool leads_alone = known->n == 1 && raftnode_is_leader(m->rn);

    c->source = leads_alone ? SOURCE_OWN : SOURCE_NONE;
    follow_own(m, own, steady);
    if (c->stepped_at != 0 && known->n == 1) {
        return period_of(c, steady, step_to(c, own), CLOCK_STEPPED,
                         CLOCK_STEPPED_BACK);
    }
    if (c->stepped_at != 0) {
        ASSERT(known->n < ARRAY_LEN(known->offsets));
        add_clock(known, c->base);
    }
    return (struct clock_time){second_of(known->offsets[0], steady),
                               second_of(known->offsets[known->n - 1], steady),
                               CLOCK_USUAL};
}

struct clock_time clocks_read(struct kv_machine *m)
{
    struct time_keeper *t = &m->times;
    struct clocks *c = &t->clocks;
    const struct roster *roster = raftnode_roster(m->rn);
    size_t majority = roster_size(roster) / 2 + 1;
    uint64_t wall = read_wall_clock(t);
    struct known_clocks known;
    int64_t agreed;

    if (wall < 1000 || t->steady_ms == nullptr) {
        return (struct clock_time){wall / 1000, wall / 1000, CLOCK_USUAL};
    }
    uint64_t steady = t->steady_ms(t->ctx);
    int64_t own = (int64_t)(wall - steady);

    if (c->began == 0) {
        c->began = max_u64(steady, 1);
        c->base = c->lowest = own;
    }
    if (own < c->lowest) {
        c->lowest = own;
    }
    collect_clocks(c, roster, own, steady, &known);
    if (majority > 1 && find_agreed(&known, majority, own, &agreed)) {
        uint64_t second = second_of(agreed, steady);

        follow_majority(m, agreed);
        return (struct clock_time){second, second, CLOCK_AGREED};
    }
    /* Just after a start, we report the time as unknown while we wait to hear
     * from a majority. A node that has already led alone does not wait, so a
     * new cluster keeps its time while members are being added. */
    if (known.n < majority && c->source == SOURCE_NONE &&
        steady - c->began < START_MS) {
        return (struct clock_time){0, UINT32_MAX, CLOCK_USUAL};
    }
    return read_without_majority(m, &known, own, steady);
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
    return m->times.steady_ms != nullptr &&
           n <= roster_size(raftnode_roster(m->rn)) / 2;
}

uint64_t clocks_slowest(struct kv_machine *m)
{
    struct time_keeper *t = &m->times;
    uint64_t now = clocks_read(m).earliest;

    if (t->steady_ms == nullptr || now == 0) {
        return now;
    }
    return min_u64(now, second_of(t->clocks.lowest, t->steady_ms(t->ctx)));
}

uint64_t clocks_steady_ms(const struct kv_machine *m)
{
    if (m->times.steady_ms == nullptr) {
        return raftnode_now(m->rn) * m->cfg->tick_ms;
    }
    return m->times.steady_ms(m->times.ctx);
}
