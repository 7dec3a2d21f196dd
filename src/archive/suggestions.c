/* Errors for moments that cannot be read from an archive, with suggestions. See
 * replay.h. */

#include "src/archive/replay.h"

#include <inttypes.h>

#include "src/archive/spans.h"
#include "src/base/alloc.h"

/* Add a choice to r->out, which then owns `text`. */
static void add_choice(const struct reading *r, const char *dir,
                       struct archive_moment at, char *text)
{
    struct archive_state *out = r->out;

    out->choices =
        xrealloc_array(out->choices, out->n_choices + 1, sizeof(*out->choices));
    out->choices[out->n_choices++] =
        (struct archive_choice){.dir = xstrdup(dir), .at = at, .text = text};
}

/* Add a whole history as a choice. `more` follows its description. */
static void add_history(const struct reading *r, size_t history,
                        struct archive_moment at, const char *more)
{
    struct buf text = {0};

    histories_print(r->all, history, r->q->zone, &text);
    add_choice(r, r->all->items[history].dir, at,
               xasprintf("%s%s", buf_cstr(&text), more));
    buf_release(&text);
}

/* Suggest another state to the user, because the requested one is missing: the
 * last state before it, or the first one in the archive. If r->history has no
 * state, suggest the last one of its parent. */
static void propose(const struct reading *r, const struct archive_spans *spans)
{
    const struct archive_history *h = reading_history(r);
    struct archive_moment at = {.revision = r->out->revision};
    bool is_after = at.revision != 0 ||
                    r->q->at.revision > h->last->f.to.revision ||
                    r->q->at.second > h->seen;

    if (at.revision == 0 && spans->n > 0) {
        at.revision =
            is_after ? spans->items[spans->n - 1].last : spans->items[0].first;
    }
    if (at.revision != 0) {
        add_choice(
            r, h->dir, at,
            xasprintf("%s, revision %" PRIu64,
                      is_after ? "the last state before it" : "the first state",
                      at.revision));
    } else if (h->parent != NO_HISTORY && h->shared.revision != 0) {
        at.revision = h->shared.revision;
        add_choice(r, r->all->items[h->parent].dir, at,
                   xasprintf("the state from which this cluster was made, "
                             "revision %" PRIu64,
                             at.revision));
    }
}

/* Return whether only other named histories may have a state to suggest, given
 * that r->history has none. */
static bool leaves_it_to_others(const struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    struct archive_spans parent = {0};
    bool does = false;

    if (h->parent != NO_HISTORY && h->shared.revision != 0) {
        spans_find(r->all, h->parent, 0, &parent);
    }
    for (size_t i = 0; i < r->all->n && parent.n == 0; i++) {
        does |= i != r->history && r->all->items[i].is_named;
    }
    spans_release(&parent);
    return does;
}

int reading_refuse_moment(const struct reading *r, struct errmsg *em)
{
    struct archive_spans spans;
    struct buf text = {0};
    int rc;

    spans_find(r->all, r->history, r->out->stuck, &spans);
    if (spans.n == 0 && leaves_it_to_others(r)) {
        struct reading named = *r;

        return reading_refuse_all(&named, em);
    }
    spans_print(&spans, r->q->zone, &text);
    rc = errmsg_text(em, ERR_NOT_FOUND,
                     "%s does not have this moment; it has %s", r->q->dir,
                     text.len > 0  ? buf_cstr(&text)
                     : spans.n > 0 ? "only some revisions"
                                   : "no backup of all keys");
    propose(r, &spans);
    buf_release(&text);
    spans_release(&spans);
    return rc;
}

int reading_refuse_all(struct reading *r, struct errmsg *em)
{
    size_t n = 0;

    for (size_t i = 0; i < r->all->n; i++) {
        if (r->all->items[i].is_named) {
            r->history = i;
            n++;
        }
    }
    if (n == 1) {
        return reading_refuse_moment(r, em);
    }
    for (size_t i = 0; i < r->all->n; i++) {
        const struct archive_history *h = &r->all->items[i];
        struct archive_moment at = {.revision = h->last->f.to.revision};

        if (h->is_named) {
            add_history(r, i, at, "");
        }
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s does not have this moment; these are the last "
                       "states of its %zu clusters or histories",
                       r->q->dir, n);
}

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

    for (size_t i = 0; i < ARRAY_LEN(revisions); i++) {
        struct archive_moment at = {.revision = revisions[i]};

        add_choice(r, reading_history(r)->dir, at,
                   xasprintf("the state %s these changes, revision %" PRIu64,
                             i == 0 ? "before" : "after", at.revision));
    }
    r->out->is_uncertain = true;
    explain_doubt(d, r->q->zone, &why);
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s: give a revision instead of a time. %" PRIu64
                       " is the state before these changes, and %" PRIu64
                       " the one after them",
                       why.text, revisions[0], revisions[1]);
}

/* Return the moment that selects `s`, a state at the requested moment. Beside a
 * gap, a request for the last state would be refused again. */
static struct archive_moment moment_of(const struct reading *r,
                                       const struct archive_state *s)
{
    for (size_t i = 0; moment_is_last(&r->q->at) && i < r->all->n; i++) {
        if (r->all->items[i].is_across_gap) {
            return (struct archive_moment){.revision = s->revision};
        }
    }
    return r->q->at;
}

/* Add a history as a choice, with its number of keys at the requested time or
 * revision. */
static void add_with_keys(const struct reading *r, size_t history)
{
    char more[48] = ", without this moment";
    struct archive_moment at = r->q->at;
    struct archive_state state;

    if (reading_restore(r, history, &at, (struct point){0}, &state)) {
        (void)snprintf(more, sizeof(more), ", %zu keys",
                       kvstore_len(state.store));
        at = moment_of(r, &state);
    }
    archive_state_release(&state);
    add_history(r, history, at, more);
}

int reading_refuse_choice(const struct reading *r, const bool *may, size_t n,
                          struct errmsg *em)
{
    for (size_t i = 0; i < r->all->n; i++) {
        if (may[i] && r->q->cb == NULL) {
            add_with_keys(r, i);
        } else if (may[i]) {
            add_history(r, i, r->q->since, "");
        }
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s has %zu clusters or histories that may be meant",
                       r->q->dir, n);
}

int reading_refuse_past(const struct reading *r, size_t next, struct errmsg *em)
{
    const struct archive_history *h = reading_history(r);
    const struct archive_history *own = &r->all->items[next];
    struct archive_moment common = {.revision = own->shared.revision};

    if (own->shared.revision != 0) {
        add_choice(
            r, own->dir, common,
            xasprintf("the state without these changes, revision %" PRIu64,
                      own->shared.revision));
    }
    add_choice(r, h->dir, r->q->at,
               xasprintf("the state with these changes, revision %" PRIu64,
                         r->out->revision));
    return errmsg_text(
        em, ERR_NOT_FOUND,
        "%s begins later, after revision %" PRIu64
        " of %s: a copy of the machine may have made the changes "
        "after this revision",
        own->dir, own->shared.revision, h->dir);
}

int reading_refuse_lost(const struct reading *r, struct errmsg *em)
{
    uint64_t shared = reading_history(r)->shared.revision;

    add_choice(
        r, r->q->dir, (struct archive_moment){.revision = shared},
        xasprintf("the state that was restored, revision %" PRIu64, shared));
    return errmsg_text(
        em, ERR_NOT_FOUND,
        "the state at this moment had changes that a restore has "
        "left out: to get them back, export it with --at, and import it");
}

/* Return whether `s` may be later than the state that was read. At the same
 * revision, it is earlier if reading has passed it on the way to the end. */
static bool may_be_later(const struct reading *r, const struct archive_state *s)
{
    struct point p = {s->revision, s->sum};

    if (s->revision != r->out->revision) {
        return s->revision > r->out->revision;
    }
    return s->sum != r->out->sum &&
           (r->out->is_damaged || !histories_have_point(r->all, r->history, p));
}

int reading_check_gap(const struct reading *r, int rc, struct errmsg *em)
{
    bool looks = reading_history(r)->is_named &&
                 (rc == ERR_NOT_FOUND || moment_is_last(&r->at));
    bool was_read = rc == 0;

    for (size_t i = 0; looks && i < r->all->n; i++) {
        struct archive_state s = {0};

        if (r->all->items[i].is_across_gap &&
            reading_restore(r, i, &r->at, (struct point){0}, &s) &&
            (!was_read || may_be_later(r, &s))) {
            if (rc == 0) {
                add_choice(
                    r, r->q->dir, moment_of(r, r->out),
                    xasprintf(
                        "the last state of this process, revision %" PRIu64,
                        r->out->revision));
            }
            add_choice(
                r, s.dir, moment_of(r, &s),
                xasprintf("the state of another process, revision %" PRIu64,
                          s.revision));
            rc = errmsg_text(
                em, ERR_NOT_FOUND,
                "after a gap, it is unknown whether %s has the same history "
                "as %s",
                s.dir, r->q->dir);
        }
        archive_state_release(&s);
    }
    return rc;
}

int reading_refuse_unread(const struct reading *r, struct errmsg *em)
{
    for (size_t i = 0; i < r->all->n; i++) {
        add_history(r, i, r->q->cb == NULL ? r->q->at : r->q->since, "");
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s may be meant, and cannot be read: repeat this as a "
                       "user who can, or name the directory of another cluster",
                       r->all->unread);
}
