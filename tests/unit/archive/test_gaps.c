/* Goal: whichever files are lost, the others give the states that they still
 * have, and no wrong one. Method: the members of a cluster, and perhaps a copy
 * of one, write random files. A model computes which states these reach. */

#include "src/archive/point_in_time.h"

#include "src/archive/restorable_ranges.h"
#include "tests/lib/property.h"
#include "tests/unit/archive/machines.h"

/* Event i happens at the second 10 * i, and leads to state i. A base follows 2
 * seconds later, a query 5, and the ends of files 6 and 7. */
#define N_EVENTS 8
#define NONE     (-1) /* as a state */
#define COST     50   /* a case takes some milliseconds */

struct state {
    bool is_step; /* its event has changed the users */
    struct point at;
    char value[2];
    bool has_anna;
};

/* What some of the files have. */
struct coverage {
    bool has_start[N_EVENTS + 1]; /* a base, or the empty store */
    bool has_event[N_EVENTS + 2];
    bool has_end[N_EVENTS + 1]; /* a file shows that the state has lasted */
};

struct side {
    struct state states[N_EVENTS + 1];
    struct coverage files;
};

static struct {
    struct side original;
    struct side copy;
    int fork; /* last state that both sides have; N_EVENTS without a copy */
    unsigned percent_lost;
    struct folder {
        struct side *side;
        struct coverage files;
        int end; /* last state in a file */
    } folders[ARRAY_LEN(processes)];
} model;

/* --- writing --- */

static void apply_event(struct process *w, struct side *side, int i)
{
    struct state *s = &side->states[i];
    int first = side == &model.copy && i > model.fork ? 'a' : '0';

    s->has_anna = s[-1].has_anna != s->is_step;
    s->value[0] = s->is_step ? s[-1].value[0] : (char)(first + i);
    if (s->is_step) {
        change_user(w, 10 * i, s->has_anna ? AUTH_USER_ADD : AUTH_USER_DELETE);
    } else {
        put(w, 10 * i, s->value);
    }
    s->at = w->at;
}

static void cover(struct coverage *c, int from, int to)
{
    c->has_start[0] |= from == 0;
    c->has_end[to] = true;
    for (int i = from + 1; i <= to; i++) {
        c->has_event[i] = true;
    }
}

/* End a file with the states from `from` to `to`, which may be lost. */
static void end_file(struct property *p, struct process *w, int from, int to,
                     int second)
{
    struct folder *own = &model.folders[w - processes];

    finish(w, second);
    if (property_chance(p, model.percent_lost)) {
        delete_last(w);
        return;
    }
    property_note(p, "%s: changes from %d to %d", w->dir, from, to);
    cover(&own->side->files, from, to);
    cover(&own->files, from, to);
    own->end = to;
}

/* Write a member's files from the state `first` up to `last`. It may restart
 * once. */
static void run_member(struct property *p, struct side *side, int first,
                       int last)
{
    struct process *w = start(SHOP, NULL);
    size_t last_process = n_processes + 1;
    int from = first;

    for (int i = 1; i <= first; i++) {
        apply_event(w, side, i);
        finish(w, 10 * i + 7);
        delete_last(w);
    }
    for (int i = first + 1; i <= last; i++) {
        struct folder *own = &model.folders[w - processes];

        own->side = side;
        apply_event(w, side, i);
        if (property_chance(p, 25)) {
            property_note(p, "%s: base of %d", w->dir, i);
            write_base(w, 10 * i + 2);
            side->files.has_start[i] = own->files.has_start[i] = true;
            own->end = i;
        }
        if (i < last && property_chance(p, 35)) {
            continue;
        }
        end_file(p, w, from, i, 10 * i + 6);
        from = i;
        if (property_chance(p, 20)) {
            end_file(p, w, i, i, 10 * i + 7);
        }
        if (n_processes < last_process && property_chance(p, 20)) {
            w = start(SHOP, w);
        }
    }
}

static void choose_events(struct property *p, struct side *side, int first)
{
    for (int i = first; i <= N_EVENTS; i++) {
        side->states[i].is_step = i > 1 && property_chance(p, 30);
        property_note(p, "event %d: %s", i,
                      side->states[i].is_step ? "step" : "put");
    }
}

static int state_between(struct property *p, int lo, int hi)
{
    return (int)property_between(p, (uint64_t)lo, (uint64_t)hi);
}

static void write_cluster(struct property *p)
{
    tear_down(NULL);
    set_up(NULL);
    memset(&model, 0, sizeof(model));
    model.fork = N_EVENTS;
    model.percent_lost = (unsigned)property_between(p, 10, 60);
    model.original.states[0].at = POINT_OF_NOTHING;
    choose_events(p, &model.original, 1);
    run_member(p, &model.original, 0, N_EVENTS);
    for (uint64_t n = property_below(p, 3); n > 0; n--) {
        run_member(p, &model.original, 0, state_between(p, 1, N_EVENTS));
    }
}

static void write_copy(struct property *p)
{
    model.fork = state_between(p, 1, N_EVENTS - 1);
    model.copy = model.original;
    property_note(p, "event %d: copied", model.fork);
    choose_events(p, &model.copy, model.fork + 1);
    run_member(p, &model.copy, state_between(p, 0, model.fork),
               state_between(p, model.fork + 1, N_EVENTS));
}

/* --- what the files should give --- */

static bool reaches(const struct coverage *c, int i)
{
    return c->has_start[i] || (c->has_event[i] && reaches(c, i - 1));
}

/* Return the last state that the files reach, or NONE. */
static int last_state(const struct coverage *c)
{
    int i = N_EVENTS;

    while (i > NONE && !reaches(c, i)) {
        i--;
    }
    return i;
}

/* Return whether a lost step leaves two points at one revision. They may then
 * be from a machine and its copy, so a reader may refuse. */
static bool is_ambiguous(const struct coverage *c)
{
    bool is = false;

    for (int i = 1; i <= N_EVENTS; i++) {
        is |= model.original.states[i].is_step && !c->has_event[i];
    }
    return is;
}

/* Return whether the files lack an event after the state `i`, and then go on.
 * Another folder that continues them before this gap may be that of a copy, so
 * a reader may ask for its path. */
static bool has_gap(const struct coverage *c, int i)
{
    bool lacks = false;

    while (++i <= N_EVENTS) {
        lacks |= !c->has_event[i];
        if (lacks && (c->has_end[i] || c->has_start[i])) {
            return true;
        }
    }
    return false;
}

/* --- reading --- */

static struct archive_moment moment_of(int i)
{
    return (struct archive_moment){.second = BEGIN + 10 * i + 5};
}

/* Read a moment into `got`. Returns false after a refusal. */
static bool read_moment(struct property *p, const char *dir,
                        struct archive_moment at)
{
    struct archive_query q = {.fs = sim_vfs_base(disk), .dir = dir, .at = at};

    archive_state_release(&got);
    int rc = archive_read(&q, &got, &em);

    property_note(p, "%s at second %d, revision %d: %s", dir,
                  at.second == 0 ? 0 : (int)(at.second - BEGIN),
                  (int)at.revision, rc == 0 ? "read" : em.text);
    if (rc != 0) {
        PROPERTY_CHECK(p, rc == ERR_NOT_FOUND);
    }
    return rc == 0;
}

/* Return whether `got` is one of the states from `lo` up to `hi`. */
static bool is_among(const struct side *side, int lo, int hi)
{
    struct bytes value = {0};
    bool is = false;

    (void)kvstore_get(got.store, text_bytes("/a"), &value);
    for (int i = lo < 0 ? 0 : lo; i <= hi; i++) {
        const struct state *s = &side->states[i];

        is |= point_equal(s->at, (struct point){got.revision, got.sum}) &&
              text_is(value, s->value) && has_anna() == s->has_anna;
    }
    return is;
}

/* Return whether a choice of the last refusal gives the state `lo` or a later
 * one. */
static bool offers(struct property *p, const struct side *side, int lo)
{
    struct archive_state refusal = got;
    bool does = false;

    got = (struct archive_state){0};
    for (size_t i = 0; i < refusal.n_choices; i++) {
        does |= read_moment(p, refusal.choices[i].dir, refusal.choices[i].at) &&
                is_among(side, lo, N_EVENTS);
    }
    archive_state_release(&refusal);
    return does;
}

/* Check `dir`, which has the files of `c`, in an archive without a copy. A
 * folder may also give the states of the processes that continue it. */
static void check(struct property *p, const char *dir, const struct coverage *c)
{
    const struct side *side = &model.original;
    bool is_folder = c != &side->files;
    int last = last_state(c);

    if (read_moment(p, dir, (struct archive_moment){0})) {
        PROPERTY_CHECK(p, is_among(side, last, N_EVENTS));
    } else if (got.is_damaged) {
        /* Between two gaps of a folder, a base after a lost step may pass for
         * that of a copy. The reader then suggests an older state. */
        PROPERTY_CHECK(
            p, offers(p, side, is_folder && is_ambiguous(c) ? 0 : last));
    } else if (last != NONE) {
        PROPERTY_CHECK(p, is_folder || is_ambiguous(c));
        PROPERTY_CHECK(p, offers(p, side, last));
    }
    for (int i = 1; i <= N_EVENTS; i++) {
        if (read_moment(p, dir, moment_of(i))) {
            PROPERTY_CHECK(p, is_among(side, i, i));
        } else if (reaches(c, i) && (c->has_end[i] || c->has_event[i + 1])) {
            PROPERTY_CHECK(p, is_ambiguous(c) || (is_folder && has_gap(c, i)));
            PROPERTY_CHECK(p, offers(p, side, i));
        }
    }
}

SLOW_PROPERTY(test_the_whole_archive_gives_what_it_has, COST)
{
    write_cluster(p);
    check(p, "ar", &model.original.files);
}

SLOW_PROPERTY(test_a_folder_gives_what_it_has, COST)
{
    write_cluster(p);
    size_t n = property_below(p, n_processes);

    check(p, processes[n].dir, &model.folders[n].files);
}

SLOW_PROPERTY(test_beside_a_copy_each_state_is_of_its_second, COST)
{
    write_cluster(p);
    write_copy(p);
    for (int i = 1; i <= N_EVENTS; i++) {
        PROPERTY_CHECK(p, !read_moment(p, "ar", moment_of(i)) ||
                              is_among(&model.original, i, i) ||
                              is_among(&model.copy, i, i));
    }
}

SLOW_PROPERTY(test_a_folder_gives_no_state_of_the_other_side, COST)
{
    write_cluster(p);
    write_copy(p);
    size_t n = property_below(p, n_processes);
    const struct folder *own = &model.folders[n];

    for (int i = 1; i <= own->end; i++) {
        /* A copy may continue the folder's last state, as a restart would. */
        if (i == own->end && i <= model.fork) {
            continue;
        }
        PROPERTY_CHECK(p, !read_moment(p, processes[n].dir, moment_of(i)) ||
                              is_among(own->side, i, i));
    }
}

/* --- lists, view and undo --- */

static bool has_second(struct property *p, const char *dir, int64_t second)
{
    return read_moment(p, dir, (struct archive_moment){.second = second});
}

SLOW_PROPERTY(test_listed_seconds_can_be_restored, COST)
{
    write_cluster(p);
    if (property_chance(p, 50)) {
        write_copy(p);
    }
    find_runs("ar");
    for (size_t i = 0; i < all.n; i++) {
        char *dir = run_path(&all, &all.items[i]);
        struct archive_span s;

        if (run_span(&all, &all.items[i], &s) && s.from != 0) {
            PROPERTY_CHECK(p, has_second(p, dir, s.from));
            PROPERTY_CHECK(p, has_second(p, dir, s.to));
        }
        xfree(dir);
    }
}

/* Return the revision that `shown` has for a second, or 0 if it is unsure. */
static uint64_t shown_revision(int64_t second)
{
    const struct revision_times *o = &shown.origins;
    struct revision_times_moment at = revision_times_at(o, (uint64_t)second);

    if (second > shown.second || at.first != at.last || o->first == o->end ||
        at.first == &o->rows[o->first]) {
        return 0;
    }
    return at.first == NULL ? kvstore_revision(shown.store)
                            : at.first->revision - 1;
}

SLOW_PROPERTY(test_a_view_has_the_revision_of_each_second, COST)
{
    write_cluster(p);
    if (!read_moment(p, "ar", moment_of(state_between(p, 1, N_EVENTS)))) {
        return;
    }
    show("ar");
    PROPERTY_CHECK(p, shown.store != NULL);
    PROPERTY_CHECK(p, kvstore_compacted(shown.store) <= got.revision);
    PROPERTY_CHECK(p, kvstore_revision(shown.store) >= got.revision);
    for (int i = 1; i <= N_EVENTS; i++) {
        uint64_t revision = shown_revision(moment_of(i).second);

        property_note(p, "the view has %d for state %d", (int)revision, i);
        PROPERTY_CHECK(p, revision == 0 ||
                              revision == model.original.states[i].at.revision);
    }
}

/* Append the value of a change to a buffer. */
static void list_value(void *values, const struct kv_change *c, int64_t second,
                       struct bytes by)
{
    buf_append(values, c->pair.value.data, c->pair.value.len);
}

SLOW_PROPERTY(test_an_undo_gets_the_changes_of_its_own_side, COST)
{
    const struct state *states = model.original.states;
    char want[N_EVENTS + 1] = "";
    struct buf values;

    write_cluster(p);
    write_copy(p);
    int to = state_between(p, 1, N_EVENTS);
    struct archive_query q = {.dir = "ar",
                              .since = moment_of(to),
                              .cb = list_value,
                              .arg = &values,
                              .own = {SHOP, states[N_EVENTS].at}};

    for (int i = to + 1, n = 0; i <= N_EVENTS; i++) {
        if (!states[i].is_step) {
            want[n++] = states[i].value[0];
        }
    }
    buf_init(&values, BUF_UNLIMITED);
    bool is_complete = read_query(q, LAST) == 0 && !got.is_behind &&
                       !got.is_partial && got.missing == 0 &&
                       got.revision >= q.own.point.revision;

    property_note(p, "after state %d: %s", to, buf_cstr(&values));
    PROPERTY_CHECK(p, !is_complete || text_is(buf_bytes(&values), want));
    buf_release(&values);
}
