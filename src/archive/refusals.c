/* Builds the errors with which we refuse a query (see reading.h). Each error
 * comes with suggestions for other queries that may work, which the code calls
 * *choices*. */

#include <inttypes.h>

#include "src/archive/reading.h"
#include "src/archive/spans.h"
#include "src/base/alloc.h"

/* We test at most this many suggestions, because each test takes as long as a
 * restore. */
#define TRIES_MAX 16

/* Add a suggestion to r->out->choices. Takes ownership of `dir` and `text`. */
static void add_choice(const struct reading *r, char *dir,
                       struct archive_moment at, char *text)
{
    struct archive_state *out = r->out;

    out->choices =
        xrealloc_array(out->choices, out->n_choices + 1, sizeof(*out->choices));
    out->choices[out->n_choices++] =
        (struct archive_choice){.dir = dir, .at = at, .text = text};
}

/* Suggest repeating the query with the path `dir`, which selects only `run`. If
 * the query asks for a state, we replay the run to tell the user how many keys
 * it has. */
static void offer_run(const struct reading *r, const struct run *run, char *dir)
{
    const struct archive_query *q = r->q;
    struct replayer replay = {
        .all = r->all, .run = run, .at = q->at, .now = q->now};
    struct buf text = {0};

    run_print(r->all, run, q->zone, &text);
    if (q->cb == NULL && choice_is_claimed(&r->choice, run) &&
        replayer_restore(&replay) == REPLAY_DONE) {
        buf_printf(&text, ", %zu keys", kvstore_len(replay.store));
    } else if (q->cb == NULL) {
        buf_append_str(&text, ", without this moment");
    }
    add_choice(r, dir, q->cb == NULL ? q->at : q->since,
               xstrdup(buf_cstr(&text)));
    replayer_release(&replay);
    buf_release(&text);
}

/* --- several runs --- */

/* Return whether a restored cluster has taken over from `run`, and clients have
 * written to it. */
static bool is_replaced(const struct runs *all, const struct run *run)
{
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (r->trial == RUN_NO_TRIAL && r->next == NULL &&
            r->cluster_index != run->cluster_index &&
            run_descends(all, r, run) && run_precedes(all, run, r)) {
            return true;
        }
    }
    return false;
}

/* Return whether to suggest `run` to the user. If gaps split a history into
 * several runs, we suggest only the runs that cover the requested moment. If
 * none does, we suggest the last run. */
static bool is_offered(const struct reading *r, const struct run_set *runs,
                       const struct run *run)
{
    ASSERT(run != NULL);
    if (!moment_is_last(&r->q->at)) {
        for (const struct run *it = run; it != NULL; it = it->previous) {
            if (choice_is_claimed(&r->choice, it)) {
                return it == run;
            }
        }
    }
    if (r->choice.has_strangers && is_replaced(r->all, run)) {
        return false;
    }
    return !run_set_has(runs, run->next);
}

/* Return whether at least one of the runs has a state that we can restore. */
static bool have_states(const struct runs *all, const struct run_set *runs)
{
    struct archive_span span;

    for (size_t i = 0; i < runs->n; i++) {
        if (run_span(all, runs->items[i], &span)) {
            return true;
        }
    }
    return false;
}

int reading_refuse_choice(const struct reading *r, const struct run_set *runs,
                          struct errmsg *em)
{
    bool needs_state = r->q->cb == NULL;
    size_t n = 0;

    if (needs_state && !have_states(r->all, runs)) {
        return reading_refuse_moment(r, em);
    }
    for (size_t i = 0; i < runs->n; i++) {
        const struct run *run = runs->items[i];

        if (!is_offered(r, runs, run)) {
            continue;
        }
        n++;
        /* A starting node does not print suggestions, so we only build them for
         * commands. */
        if (r->q->is_member == NULL) {
            offer_run(r, run, run_path(r->all, run));
        }
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s has %zu clusters or histories that may be meant",
                       r->q->dir, n);
}

int reading_refuse_unread(const struct reading *r, struct errmsg *em)
{
    for (size_t i = 0; r->q->is_member == NULL && i < r->all->n; i++) {
        const struct run *run = &r->all->items[i];

        if (run->next == NULL) {
            offer_run(r, run, run_history_path(r->all, run));
        }
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s may be meant, and cannot be read: repeat this as a "
                       "user who can, or name the directory of another cluster",
                       r->all->catalog->unread);
}

int reading_refuse_plain(const struct reading *r, const struct run *run,
                         const struct catalog_file *plain, struct errmsg *em)
{
    const struct run_set *claims = &r->choice.claims;
    char *folder = catalog_path(r->all->catalog, plain->folder->name);

    if (r->q->is_member == NULL) {
        offer_run(r, run, run_path(r->all, run));
    } else {
        /* A starting node prints this suggestion in its error, but cannot
         * afford the replay with which offer_run counts the keys. */
        add_choice(r, run_path(r->all, run), r->q->at,
                   xstrdup("the plain history"));
    }
    r->out->is_plain = true;
    for (size_t i = 0; r->q->is_member == NULL && i < claims->n; i++) {
        const struct run *other = claims->items[i];

        if (other != run && run_plain_end(r->all, other) == NULL &&
            !run_set_has(claims, other->next)) {
            offer_run(r, other, run_path(r->all, other));
        }
    }
    int rc =
        errmsg_text(em, ERR_NOT_FOUND,
                    "%s is not encrypted, so it may be forged. If a member "
                    "without --archive-key wrote it, name this folder in "
                    "place of the archive. Otherwise move it away",
                    folder);

    xfree(folder);
    return rc;
}

/* --- a missing moment --- */

/* Suggest reading `run` at `revision`. `what` describes that state to the
 * user. */
static void offer_state(const struct reading *r, const struct run *run,
                        const char *what, uint64_t revision)
{
    add_choice(r, run_history_path(r->all, run),
               (struct archive_moment){.revision = revision},
               xasprintf("%s, revision %" PRIu64, what, revision));
}

static bool ends_before(const struct run *run, const struct archive_moment *m)
{
    if (m->second != 0) {
        return run->until < m->second && run->began < m->second;
    }
    return m->revision == 0 || run->tip.revision < m->revision;
}

/* Suggest the last state before the requested moment, searching `run` and the
 * runs before its gaps. If all states are later, suggest the first one. Returns
 * false if there is no state to suggest. */
static bool offer_nearest(const struct reading *r, const struct run *run)
{
    const struct run *oldest = NULL;
    uint64_t first = 0;

    for (; run != NULL; run = run->previous) {
        struct archive_span span;

        if (!run_span(r->all, run, &span)) {
            continue;
        }
        if (ends_before(run, &r->q->at)) {
            offer_state(r, run,
                        moment_is_last(&r->q->at) ? "the last complete state"
                                                  : "the last state before it",
                        span.last);
            return true;
        }
        oldest = run;
        first = span.first;
    }
    if (oldest != NULL) {
        offer_state(r, oldest, "the first state", first);
    }
    return oldest != NULL;
}

static void offer_origin(const struct reading *r, const struct run *run)
{
    const struct run *parent = run_parent(r->all, run);

    if (parent != NULL && run->origin->point.revision != 0) {
        offer_state(r, parent, "the state from which this cluster was made",
                    run->origin->point.revision);
    }
}

/* Suggest related runs that have the requested moment, but that lie outside the
 * path that the user gave. */
static void offer_unselected(const struct reading *r)
{
    const struct choice *c = &r->choice;

    for (size_t i = 0; c->selected.n > 0 && i < r->all->n; i++) {
        const struct run *run = &r->all->items[i];
        struct archive_span span;

        if (!run_set_has(&c->selected, run) && !run_set_has(&c->claims, run) &&
            run_same_family(r->all, run, c->selected.items[0]) &&
            choice_is_claimed(c, run) && run_span(r->all, run, &span)) {
            offer_run(r, run, run_path(r->all, run));
        }
    }
}

/* For each related history outside the path that the user gave, suggest the
 * state that is closest to the requested moment. */
static void offer_other_histories(const struct reading *r)
{
    const struct run_set *selected = &r->choice.selected;

    for (size_t i = 0; selected->n > 0 && i < r->all->n; i++) {
        const struct run *run = &r->all->items[i];

        if (run->next == NULL && !run_set_has(selected, run) &&
            run_same_family(r->all, run, selected->items[0])) {
            (void)offer_nearest(r, run);
        }
    }
}

static int refuse_moment(const struct reading *r, struct errmsg *em)
{
    const struct run_set *selected = &r->choice.selected;
    const char *has = "no backup of all keys";
    struct buf times = {0};

    for (size_t i = 0; i < selected->n; i++) {
        const struct run *run = selected->items[i];

        if (run_set_has(selected, run->next)) {
            continue;
        }
        if (offer_nearest(r, run)) {
            has = "only some revisions";
        } else {
            offer_origin(r, run);
        }
    }
    if (r->q->is_member == NULL) {
        offer_unselected(r);
        if (r->out->n_choices == 0) {
            offer_other_histories(r);
        }
    }
    runs_print_spans(r->all, selected, r->q->zone, &times);
    (void)errmsg_text(em, 0, "%s does not have this moment; it has %s",
                      r->q->dir, times.len > 0 ? buf_cstr(&times) : has);
    buf_release(&times);
    return reading_blame_hidden(r, em);
}

int reading_refuse_moment(const struct reading *r, struct errmsg *em)
{
    if (r->all->catalog->n_damaged == 0) {
        return refuse_moment(r, em);
    }
    /* The replay may have found damaged files, which can split a run. So we
     * work out the runs again before we suggest anything. */
    struct runs all;
    struct reading again = {.q = r->q, .all = &all, .out = r->out};

    runs_find(r->all->catalog, &all);
    choice_init(&again.choice, &all, r->q);
    int rc = refuse_moment(&again, em);

    choice_release(&again.choice);
    runs_release(&all);
    return rc;
}

int reading_refuse_hidden(const struct reading *r, const struct run *run,
                          uint64_t revision, const struct archive_file *newer,
                          struct errmsg *em)
{
    if (r->q->cb == NULL) {
        offer_state(r, run, "the last state that can be read", revision);
    }
    int rc = catalog_refuse_hidden(r->all->catalog, newer, em);

    return errmsg_prefix(em, rc, "the newest files may be unreadable");
}

int reading_refuse_lost(const struct reading *r, const struct run *run,
                        struct errmsg *em)
{
    uint64_t restored = run->origin->point.revision;

    add_choice(
        r, xstrdup(r->q->dir), (struct archive_moment){.revision = restored},
        xasprintf("the state that was restored, revision %" PRIu64, restored));
    return errmsg_text(
        em, ERR_NOT_FOUND,
        "the state at this moment had changes that a restore has "
        "left out: to get them back, export it with --at, and import it");
}

/* --- damaged and missing files --- */

static int refuse_list(const struct reading *r, struct errmsg *em)
{
    const struct hole *hole = &r->hole;
    int rc = errmsg_text(em, ERR_NOT_FOUND,
                         "%s lacks changes after revision %" PRIu64
                         ", because files are damaged or missing",
                         r->q->dir, hole->after);

    if (hole->resumed != 0) {
        add_choice(
            r, xstrdup(r->q->dir),
            (struct archive_moment){.revision = hole->resumed},
            xasprintf("the changes after revision %" PRIu64, hole->resumed));
    }
    /* An undo needs all changes up to the present, whatever its period is. */
    if (hole->has_earlier && r->q->own.cluster == NULL) {
        const struct errmsg why = *em;

        return errmsg_text(em, rc,
                           "%s. The list is complete with --until %" PRIu64,
                           why.text, hole->after);
    }
    return rc;
}

int reading_refuse_damage(const struct reading *r, struct errmsg *em)
{
    struct archive_state *out = r->out;
    char time[TIME_TEXT_ZONE_SIZE];
    struct buf text = {0};

    ASSERT(r->hole.exists);
    if (r->q->cb == NULL) {
        buf_printf(&text,
                   "the last state that can be read, revision %" PRIu64
                   ", %zu keys",
                   out->revision, kvstore_len(out->store));
        if (out->second != 0) {
            buf_printf(&text, ", written at %s",
                       time_text_print_in(out->second, r->q->zone, time));
        }
        add_choice(r, xstrdup(out->dir),
                   (struct archive_moment){.revision = out->revision},
                   xstrdup(buf_cstr(&text)));
        buf_release(&text);
    }
    kvstore_free(out->store);
    out->store = NULL;
    if (r->q->cb != NULL) {
        return refuse_list(r, em);
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "the last state in %s cannot be read, because files "
                       "after revision %" PRIu64 " are damaged or missing",
                       r->q->dir, out->revision);
}

/* --- an uncertain time --- */

/* Describe why the time of some changes is not known. */
static void explain_doubt(const struct doubt *d, struct time_zone zone,
                          struct errmsg *em)
{
    char from[TIME_TEXT_ZONE_SIZE];
    char until[TIME_TEXT_ZONE_SIZE];

    (void)time_text_print_in(d->from, zone, from);
    (void)time_text_print_in(d->until, zone, until);
    if (d->from == 0) {
        (void)errmsg_text(em, 0,
                          "the changes from revision %" PRIu64 " to %" PRIu64
                          " have no time, and may be before or after this "
                          "moment",
                          d->first, d->last);
    } else if (d->until >= UINT32_MAX) {
        (void)errmsg_text(em, 0, "a clock was wrong from %s on", from);
    } else {
        (void)errmsg_text(em, 0, "a clock was wrong between %s and %s", from,
                          until);
    }
}

int reading_refuse_doubt(const struct reading *r, const struct doubt *d,
                         struct errmsg *em)
{
    uint64_t revisions[] = {d->first - 1, d->last};
    struct errmsg why;

    ASSERT(d->first != 0);
    offer_state(r, r->replay.run, "the state before these changes",
                revisions[0]);
    offer_state(r, r->replay.run, "the state after these changes",
                revisions[1]);
    r->out->is_uncertain = true;
    explain_doubt(d, r->q->zone, &why);
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s: give a revision instead of a time. %" PRIu64
                       " is the state before these changes, and %" PRIu64
                       " the one after them",
                       why.text, revisions[0], revisions[1]);
}

/* --- testing the suggestions ---
 *
 * We base our suggestions on file names alone. To know whether one really
 * works, we have to read the files. */

static bool has_choice(const struct archive_state *s,
                       const struct archive_choice *c)
{
    bool has = false;

    for (size_t i = 0; i < s->n_choices; i++) {
        const struct archive_choice *own = &s->choices[i];

        has |= strcmp(own->dir, c->dir) == 0 &&
               own->at.second == c->at.second &&
               own->at.revision == c->at.revision;
    }
    return has;
}

/* Move the suggestions in `from` to `s`, and insert them at the index `i`. We
 * skip any that `s` already has. */
static void take_choices(struct archive_state *s, size_t i,
                         struct archive_state *from)
{
    const size_t size = sizeof(*s->choices);

    ASSERT(i <= s->n_choices);
    for (size_t k = 0; k < from->n_choices; k++) {
        if (!has_choice(s, &from->choices[k])) {
            s->choices = xrealloc_array(s->choices, s->n_choices + 1, size);
            memmove(s->choices + i + 1, s->choices + i,
                    (s->n_choices - i) * size);
            s->n_choices++;
            s->choices[i++] = from->choices[k];
            from->choices[k] = (struct archive_choice){0};
        }
    }
}

void archive_try_choices(const struct archive_query *refused,
                         struct archive_state *s)
{
    struct archive_query q = *refused;

    kvstore_free(s->store); /* there may be no memory for two */
    s->store = NULL;
    for (size_t i = 0; i < s->n_choices && i < TRIES_MAX; i++) {
        struct archive_state other;
        struct errmsg em;

        q.dir = s->choices[i].dir;
        q.at = s->choices[i].at;
        if (archive_read(&q, &other, &em) < 0) {
            s->choices[i].refusal = xstrdup(em.text);
            take_choices(s, i + 1, &other);
        }
        archive_state_release(&other);
    }
}
