/* Simulates several clusters that write their archives to the same directory or
 * bucket, while their histories branch. These things can happen:
 *
 * - A whole machine is copied, and the copy runs with the original's settings.
 * - A machine is set back to an earlier image of its disk.
 * - A machine that was copied or set back gets a wrong clock.
 * - A new cluster is restored from the archive, for real use or just as a
 *   trial.
 * - Such a restore is abandoned, and then repeated from the same state.
 * - Unrelated clusters are founded, with other values of --archive-for.
 * - Members are lost, and return after keys and users have changed.
 * - The directory or bucket fails, loses files (mishaps.c), or is copied.
 * - Minutes or an hour pass, so that files are joined and deleted.
 * - At the end, days pass in which nobody writes.
 *
 * Meanwhile we read random revisions and times from the archive. Each result
 * must be right, and a read may only be refused if the files do not have that
 * state (I46). */

#include "tests/sim/branches.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "tests/sim/judge.h"
#include "tests/sim/tenants.h"
#include "tests/sim/world.h"

#define TENANTS 3
#define SECONDS 45
#define TICKS   4 /* ticks of a node in each second */
#define WRITES  3 /* writes of a client in each second */

/* The last seconds, without faults. At the end of them, the archives must have
 * all but the last LATE_S of these. */
#define CALM_S 22
#define LATE_S 8

/* After time was skipped, all clusters seem to have ended. None looks for old
 * files until the others have had this time to write one. */
#define WAKE_MS 11000

/* A copy of the archive may take this time without missing a change. */
#define COPY_S (14 * 60)

#define DAY_S 86400

#define BEGIN INT64_C(1797948000) /* 2026-12-22T14:00:00Z */

struct branching {
    struct sim *s;
    struct tenant_world w;
    struct judge judge;
    struct tenant *tenants[TENANTS];
    bool has_copies; /* kinds of faults in this run */
    bool has_images;
    bool has_failures;
    bool has_losses;
    bool is_quiet;      /* no client writes any more */
    struct place copy;  /* a copy of the archive that is being made */
    int64_t copy_began; /* 0: there is none */
};

static uint32_t pick(struct branching *b, uint32_t n)
{
    return choose(&b->s->choices, SITE_FAULT, n);
}

static int64_t now_of(const struct branching *b)
{
    return b->w.place.bucket.now_s;
}

static void note(struct branching *b, const char *what, uint64_t x)
{
    b->s->n_faults++;
    sim_trace(b->s, TRACE_FAULT, 0, 0, what, x, 0);
}

/* --- clusters --- */

static struct record *new_record(struct branching *b)
{
    struct judge *j = &b->judge;
    struct record *r = xcalloc(1, sizeof(*r));

    r->founded = now_of(b);
    j->records = xgrow(j->records, &j->records_cap, j->n_records + 1,
                       sizeof(struct record *));
    j->records[j->n_records++] = r;
    return r;
}

static uint64_t pick_size(struct branching *b)
{
    return pick(b, b->w.place.is_bucket ? 3 : 5) == 1 ? TENANT_MEMBERS : 1;
}

/* Return the index of a free seat, or TENANTS. */
static size_t find_seat(const struct branching *b)
{
    size_t i = 0;

    while (i < TENANTS && b->tenants[i] != NULL) {
        i++;
    }
    return i;
}

static struct tenant *pick_tenant(struct branching *b, size_t *seat)
{
    size_t first = pick(b, TENANTS);

    for (size_t i = 0; i < TENANTS; i++) {
        *seat = (first + i) % TENANTS;
        if (b->tenants[*seat] != NULL) {
            return b->tenants[*seat];
        }
    }
    return NULL;
}

static void found(struct branching *b)
{
    size_t seat = find_seat(b);

    if (seat < TENANTS) {
        note(b, "a new cluster", seat);
        b->tenants[seat] = tenant_new(&b->w, pick_size(b), new_record(b), NULL);
    }
}

static void end(struct branching *b, size_t seat)
{
    struct tenant *t = b->tenants[seat];

    note(b, "a cluster ends", seat);
    tenant_stop(t, pick(b, 2) == 1);
    tenant_free(t);
    b->tenants[seat] = NULL;
}

static void restart(struct branching *b, struct tenant *t)
{
    note(b, "restarts", 0);
    tenant_stop(t, pick(b, 2) == 1);
    tenant_start(t);
}

/* Stop one of several members, or start the one that is down. */
static void toggle_member(struct branching *b, struct tenant *t)
{
    if (pick(b, 3) == 0) {
        note(b, "all members run", 0);
        tenant_start(t);
    } else {
        note(b, "a member is lost", 0);
        tenant_lose_member(t, pick(b, 2) == 1);
    }
}

static void copy(struct branching *b, struct tenant *t)
{
    size_t seat = find_seat(b);
    struct record *r;

    if (seat < TENANTS) {
        note(b, "is copied", seat);
        r = new_record(b);
        record_fork(r, t->record, t->record->n_states);
        b->tenants[seat] = tenant_copy(t, r);
    }
}

static void set_back(struct branching *b, struct tenant *t)
{
    struct record *r;

    if (t->members[1].image == NULL) {
        note(b, "an image is made", 0);
        tenant_keep_image(t);
        return;
    }
    note(b, "is set back", t->record->states[t->n_imaged - 1].point.revision);
    tenant_stop(t, pick(b, 2) == 1);
    r = new_record(b);
    record_fork(r, t->record, t->n_imaged);
    tenant_set_back(t, r);
    tenant_start(t);
}

/* --- reading --- */

/* Choose a file that stands for its folder. May return NULL. */
static const struct place_file *pick_file(struct branching *b,
                                          const struct medium *v)
{
    size_t i = v->n == 0 ? 0 : pick(b, (uint32_t)v->n);

    while (i < v->n && v->files[i].fate != FATE_PRESENT) {
        i++;
    }
    return i < v->n ? &v->files[i] : NULL;
}

/* Choose a revision or a second, or the last state. It is mostly one of the
 * cluster of `f`, which may be NULL. */
static struct archive_moment pick_moment(struct branching *b,
                                         const struct place_file *f)
{
    const struct judge *j = &b->judge;
    const struct record *r = f != NULL && pick(b, 3) > 0
                                 ? f->record
                                 : j->records[pick(b, (uint32_t)j->n_records)];
    const struct record_state *state =
        &r->states[r->n_states - 1 - pick(b, (uint32_t)r->n_states)];
    struct archive_moment at = {0};

    switch (pick(b, 5)) {
    case 0:
        break;
    case 1:
    case 2:
        at.revision = state->point.revision;
        break;
    default:
        at.second = state->second + pick(b, 3);
        break;
    }
    return at;
}

static struct judge_state read_some(struct branching *b, struct place *p,
                                    struct archive_state *out)
{
    const struct place_file *f = pick(b, 3) == 0 ? NULL : pick_file(b, &p->v);
    struct archive_moment at = pick_moment(b, f);

    return judge_read(&b->judge, p, f, &at, out);
}

static void read_moment(struct branching *b, struct place *p)
{
    struct archive_state got;

    (void)read_some(b, p, &got);
    archive_state_release(&got);
}

/* Return whether a cluster with the id of `t` has existed before. */
static bool mark_copies(struct branching *b, const struct tenant *t)
{
    bool has = false;

    for (size_t i = 0; i < TENANTS; i++) {
        struct tenant *other = b->tenants[i];

        if (other != NULL && other != t &&
            strcmp(other->record->cluster, t->record->cluster) == 0) {
            has = other->has_copy = true;
        }
    }
    return has;
}

static struct tenant *new_from(struct branching *b, struct judge_state state,
                               const struct archive_state *got, uint64_t n)
{
    struct tenant_source from = {.store = got->store};
    struct record_sum sum = record_sum_of(got->store);
    struct record *r = new_record(b);
    struct tenant *t;

    /* The first state of a restored cluster is one of its parent, too. The
     * new cluster continues the one that was read. */
    while (strcmp(state.record->cluster, got->cluster) != 0 && state.i == 0 &&
           state.record->parent != NULL) {
        state =
            (struct judge_state){state.record->parent, state.record->restored};
    }
    r->parent = state.record;
    r->restored = state.i;
    memcpy(from.parent.cluster, got->cluster, sizeof(from.parent.cluster));
    from.parent.point = (struct point){got->revision, got->sum};
    /* A cluster of one has a random id. That of a larger one is a hash of its
     * first state, so a trial and the real restore can have the same one. */
    from.number = n == 1 ? (uint64_t)b->judge.n_records << 32 | n
                         : sum.keys + sum.users + got->sum + n;
    kvstore_go_on_at(got->store, kvstore_revision(got->store) + 1000000000);
    t = tenant_new(&b->w, n, r, &from);
    t->has_copy = mark_copies(b, t);
    t->is_trial = pick(b, 3) == 2;
    return t;
}

/* Found a new cluster from the archive. Often, the old one has ended. */
static void restore(struct branching *b)
{
    size_t seat;
    struct tenant *old = pick_tenant(b, &seat);
    struct archive_state got;
    struct judge_state state;

    if (old != NULL && (pick(b, 3) > 0 || find_seat(b) == TENANTS)) {
        end(b, seat);
    }
    state = read_some(b, &b->w.place, &got);
    if (state.record != NULL) {
        note(b, "restored", got.revision);
        b->tenants[find_seat(b)] = new_from(b, state, &got, pick_size(b));
    }
    archive_state_release(&got);
}

/* Abandon a restored cluster, and restore its source again, with the same
 * members. */
static void repeat_restore(struct branching *b, size_t seat)
{
    const struct record *attempt = b->tenants[seat]->record;
    const struct record *parent = attempt->parent;
    const struct medium *v = &b->w.place.v;
    const struct place_file *source = NULL;
    uint64_t n = b->tenants[seat]->n;
    struct archive_state got;

    for (size_t i = 0; i < v->n; i++) {
        if (v->files[i].record == parent && v->files[i].fate == FATE_PRESENT) {
            source = &v->files[i];
        }
    }
    if (source == NULL) {
        return;
    }
    struct archive_moment at = {
        .revision = parent->states[attempt->restored].point.revision};
    struct judge_state state =
        judge_read(&b->judge, &b->w.place, source, &at, &got);

    if (state.record != NULL) {
        end(b, seat);
        note(b, "restored again", got.revision);
        b->tenants[seat] = new_from(b, state, &got, n);
    }
    archive_state_release(&got);
}

/* --- the place of the archives --- */

static void end_copy(struct branching *b)
{
    if (b->copy_began == 0) {
        return;
    }
    if (!b->w.place.has_lost_files) {
        note(b, "the copy of the archive is read", 0);
        place_end_copy(&b->w.place, &b->copy);
        read_moment(b, &b->copy);
    }
    place_release(&b->copy);
    b->copy_began = 0;
}

static void toggle_copy(struct branching *b)
{
    if (b->copy_began != 0) {
        end_copy(b);
    } else if (!b->w.place.has_lost_files) {
        note(b, "the archive is listed for a copy", 0);
        place_begin_copy(&b->w.place, &b->copy);
        b->copy_began = now_of(b);
    }
}

/* Let time pass in which no process does anything. */
static void skip(struct branching *b, int64_t seconds)
{
    if (now_of(b) + seconds + SECONDS > b->copy_began + COPY_S) {
        end_copy(b);
    }
    note(b, "seconds pass", (uint64_t)seconds);
    b->w.place.bucket.now_s += seconds;
    b->w.now_ms += (uint64_t)seconds * 1000;
    b->w.troubled_ms = b->w.now_ms;
    b->w.prune_ms = b->w.now_ms + WAKE_MS;
}

static void strike_place(struct branching *b)
{
    static const int64_t pauses[] = {70, 11 * 60, 11 * 60, 5 * 60, 61 * 60};
    struct place *p = &b->w.place;
    uint32_t what = pick(b, 8);

    if (what <= 1) {
        note(b, "the archive works", 0);
        place_heal(p);
    } else if (what <= 3 && b->has_failures) {
        note(b, place_fail(p), 0);
    } else if (what == 4 && b->has_losses) {
        note(b, place_harm(p), 0);
    } else if (what == 5) {
        toggle_copy(b);
    } else if (what >= 6) {
        skip(b, pauses[pick(b, ARRAY_LEN(pauses))]);
    }
}

/* --- the run --- */

static void strike(struct branching *b)
{
    size_t seat;
    struct tenant *t = pick_tenant(b, &seat);
    uint32_t what = pick(b, 24);

    if (t == NULL || what == 1) {
        found(b);
    } else if (what == 2 || what == 3) {
        restore(b);
    } else if (what == 4 && b->has_copies) {
        copy(b, t);
    } else if ((what == 5 || what == 6) && b->has_images) {
        set_back(b, t);
    } else if (what == 7) {
        restart(b, t);
    } else if (what >= 8 && what <= 10 && t->n > 1) {
        toggle_member(b, t);
    } else if ((what == 11 || what == 12) && t->record->parent != NULL) {
        repeat_restore(b, seat);
    } else if (what >= 16) {
        strike_place(b);
    }
}

static void pass_second(struct branching *b, bool is_calm)
{
    struct place *p = &b->w.place;
    bool writes[TENANTS];

    b->s->now += SIM_S;
    p->bucket.now_s++;
    for (size_t i = 0; i < TENANTS; i++) {
        writes[i] = !b->is_quiet && pick(b, 4) > (is_calm ? 2 : 0);
    }
    for (int k = 0; k < TICKS; k++) {
        b->w.now_ms += 1000 / TICKS;
        if (p->is_failing || p->is_hung || p->lists_slowly) {
            b->w.troubled_ms = b->w.now_ms;
        }
        for (size_t i = 0; i < TENANTS; i++) {
            if (b->tenants[i] != NULL) {
                tenant_tick(b->tenants[i], writes[i] && k < WRITES);
            }
        }
    }
}

static void follow_advice(struct tenant *t)
{
    for (uint64_t id = 1; t != NULL && id <= t->n; id++) {
        if (t->members[id].archivist.is_up) {
            archivist_follow_advice(&t->members[id].archivist);
        }
    }
}

/* Check that the archive has the state that the cluster had some seconds ago,
 * and read its last state. */
static void check_recent(struct branching *b, const struct tenant *t)
{
    struct selection s = t->members[1].archivist.history;
    const struct record *r = t->record;
    struct archive_moment at = {0};
    const struct place_file *last;
    struct archive_state got;
    size_t i = r->n_states - 1;

    while (i > 0 && r->states[i].second > now_of(b) + t->ahead_s - LATE_S) {
        i--;
    }
    s.fates = FATE_PRESENT;
    last = place_reach(&b->w.place, &s, &at);
    if (last == NULL || last->state < i) {
        checker_fail(b->s->checker, "I46",
                     "the archive of cluster %s does not work again, and lacks "
                     "revision %" PRIu64,
                     r->cluster, r->states[i].point.revision);
    }
    (void)judge_read(&b->judge, &b->w.place, last, &at, &got);
    archive_state_release(&got);
}

/* Set all clocks to the fastest one. A cluster whose clock is behind by more
 * than its period seems to have ended, so its relatives would keep deleting its
 * files. */
static void align_clocks(struct branching *b)
{
    for (size_t i = 0; i < TENANTS; i++) {
        for (size_t k = 0; b->tenants[i] != NULL && k < TENANTS; k++) {
            const struct tenant *other = b->tenants[k];

            if (other != NULL && other->ahead_s > b->tenants[i]->ahead_s) {
                b->tenants[i]->ahead_s = other->ahead_s;
                skip(b, 0);
            }
        }
    }
}

static void finish(struct branching *b)
{
    struct place *p = &b->w.place;

    place_heal(p);
    place_clean_up(p);
    align_clocks(b);
    for (int i = 0; i < CALM_S; i++) {
        if (p->has_lost_files && i < 8 && i % 2 == 0) {
            skip(b, i == 0 || i == 6 ? PLACE_NOTICED_S : 60);
        }
        pass_second(b, true);
        for (size_t k = 0; k < TENANTS; k++) {
            follow_advice(b->tenants[k]);
        }
    }
    end_copy(b);
    for (size_t i = 0; i < TENANTS; i++) {
        if (b->tenants[i] != NULL) {
            check_recent(b, b->tenants[i]);
        }
    }
}

static void wait_a_day(struct branching *b)
{
    skip(b, DAY_S);
    for (int i = 0; i < CALM_S; i++) {
        pass_second(b, true);
    }
}

/* Let two days pass without writes. The first brings a new base, and the second
 * is longer than any period. All files that a running cluster with a period had
 * before must then be gone. */
static void check_quiet_expiry(struct branching *b)
{
    const struct medium *v = &b->w.place.v;
    size_t n_before = v->n;

    b->is_quiet = true;
    wait_a_day(b);
    wait_a_day(b);
    for (size_t i = 0; i < n_before && !b->w.place.has_failed; i++) {
        const struct place_file *f = &v->files[i];

        if (f->fate == FATE_PRESENT && f->keep_s != 0 &&
            f->record->is_running) {
            checker_fail(b->s->checker, "I46",
                         "%s does not expire while nobody writes", f->name);
        }
    }
    read_moment(b, &b->w.place);
}

static void release(struct branching *b)
{
    for (size_t i = 0; i < TENANTS; i++) {
        if (b->tenants[i] != NULL) {
            tenant_free(b->tenants[i]);
        }
    }
    for (size_t i = 0; i < b->judge.n_records; i++) {
        record_release(b->judge.records[i]);
    }
    xfree(b->judge.records);
    place_release(&b->w.place);
}

static bool coin(struct sim *s)
{
    return choose(&s->choices, SITE_SWARM, 2) == 1;
}

void branches_run(struct sim *s)
{
    struct branching b = {.s = s, .w = {.choices = &s->choices}};

    place_init(&b.w.place, s->checker, &s->choices, coin(s));
    b.w.place.bucket.now_s = BEGIN;
    b.w.drops_history = coin(s);
    b.w.has_periods = coin(s);
    b.has_copies = coin(s);
    b.has_images = coin(s);
    b.has_failures = coin(s);
    b.has_losses = coin(s);
    found(&b);
    for (int i = 0; i < SECONDS; i++) {
        pass_second(&b, false);
        if (coin(s)) {
            strike(&b);
        }
        if (pick(&b, 3) == 1) {
            read_moment(&b, &b.w.place);
        }
    }
    finish(&b);
    /* A copy of a machine may need the files of the original for longer. */
    if (b.w.has_periods && !b.has_copies && !b.has_images) {
        check_quiet_expiry(&b);
    }
    place_check_bases(&b.w.place);
    place_check_spans(&b.w.place);
    place_check_keys(&b.w.place);
    s->n_archived += b.judge.n_returned;
    release(&b);
}
