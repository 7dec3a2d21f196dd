/* Builds the errors with which we refuse a query (see point_in_time_state.h).
 * Each error comes with suggestions for other queries that may work, which the
 * code calls *choices*. We find them by the names of the files, and replay
 * none. */

#include <inttypes.h>

#include "src/archive/point_in_time_state.h"
#include "src/archive/restorable_ranges.h"
#include "src/base/alloc.h"

/* Add a suggestion to r->out->choices, unless it is already there. Takes
 * ownership of `dir` and `text`. */
static void add_choice(const struct reading *r, char *dir,
                       struct archive_moment at, char *text)
{
    struct archive_state *out = r->out;

    for (size_t i = 0; i < out->n_choices; i++) {
        const struct archive_choice *c = &out->choices[i];

        if (strcmp(c->dir, dir) == 0 && c->at.second == at.second &&
            c->at.revision == at.revision) {
            xfree(dir);
            xfree(text);
            return;
        }
    }
    out->choices =
        xrealloc_array(out->choices, out->n_choices + 1, sizeof(*out->choices));
    out->choices[out->n_choices++] =
        (struct archive_choice){.dir = dir, .at = at, .text = text};
}

/* The path that we suggest for a run overrules the check for forged files
 * (forgery_check.c). Return the warning that the user then needs, or "". */
static const char *plain_warning(const struct reading *r, const struct run *run)
{
    return run_plain_end(r->all, run) != nullptr
               ? " (not encrypted, so it may be forged)"
               : "";
}

/* Suggest repeating the query with a path that selects only `run`. */
static void offer_run(const struct reading *r, const struct run *run)
{
    const struct archive_query *q = r->q;
    AUTO_BUF text = {};

    if (run_is_replaced(r->all, run, &r->choice.selected)) {
        buf_append_str(&text, "replaced by a restore: ");
    }
    run_print(r->all, run, q->zone, &text);
    add_choice(r, run_path(r->all, run), q->cb == nullptr ? q->at : q->since,
               xasprintf("%s%s", buf_cstr(&text), plain_warning(r, run)));
}

/* Suggest reading `run` at `revision`. `what` describes that state to the
 * user. */
static void offer_state(const struct reading *r, const struct run *run,
                        const char *what, uint64_t revision)
{
    add_choice(r, run_history_path(r->all, run),
               (struct archive_moment){.revision = revision},
               xasprintf("%s, revision %" PRIu64 "%s", what, revision,
                         plain_warning(r, run)));
}

/* --- listing timelines --- */

/* Return whether the query would work if it selected only `run`. A state needs
 * a full backup to start from, while a list of changes does not. */
static bool has_moment(const struct reading *r, const struct run *run)
{
    const struct archive_moment *at = &r->q->at;
    struct archive_span span;

    if (!choice_is_claimed(&r->choice, run)) {
        return false;
    }
    if (r->q->cb != nullptr) {
        return true;
    }
    if (!run_span(r->all, run, &span)) {
        return false;
    }
    if (at->second != 0) {
        return span.from != 0 && span.from <= at->second;
    }
    return at->revision == 0 || span.first <= at->revision;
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
    const struct run *oldest = nullptr;
    uint64_t first = 0;

    for (; run != nullptr; run = run->previous) {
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
    if (oldest != nullptr) {
        offer_state(r, oldest, "the first state", first);
    }
    return oldest != nullptr;
}

/* Suggest how to read the requested moment from the timeline that ends with
 * `end`. If it lacks that moment, suggest its nearest state. Set `has_failed`
 * if the query has already failed on the runs that it selects. We then do not
 * suggest the same again, whatever the names of their files promise. */
static void offer_timeline(const struct reading *r, const struct run *end,
                           bool has_failed)
{
    bool is_offered = false;

    for (const struct run *run = end; run != nullptr; run = run->previous) {
        bool is_tried = has_failed && (run_set_has(&r->choice.selected, run) ||
                                       run_set_has(&r->choice.claims, run));

        if (!is_tried && has_moment(r, run)) {
            offer_run(r, run);
            is_offered = true;
        }
        if (moment_is_last(&r->q->at)) {
            break;
        }
    }
    if (!is_offered && !offer_nearest(r, end)) {
        AUTO_FREE char *path = run_history_path(r->all, end);

        buf_printf(&r->out->notes,
                   "%s cannot be restored without a full backup\n", path);
    }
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

/* Return whether the user cannot mean the timeline that ends with `end`,
 * because another of `runs` has replaced it. That holds for the last state, and
 * for a list of changes that it has no part in. */
static bool is_obsolete(const struct reading *r, const struct run *end,
                        const struct run_set *runs)
{
    if (!moment_is_last(&r->q->at) || !run_is_replaced(r->all, end, runs)) {
        return false;
    }
    return r->q->cb == nullptr || !choice_meets_period(&r->choice, end);
}

int reading_refuse_choice(const struct reading *r, const struct run_set *runs,
                          struct errmsg *em)
{
    if (r->q->cb == nullptr && !have_states(r->all, runs)) {
        return reading_refuse_moment(r, em);
    }
    for (size_t i = 0; i < runs->n; i++) {
        const struct run *run = runs->items[i];

        if (!run_set_has(runs, run->next) && !is_obsolete(r, run, runs)) {
            offer_timeline(r, run, false);
        }
    }
    r->out->is_ambiguous = true;
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s has several timelines that may be meant", r->q->dir);
}

int reading_refuse_other_cluster(const struct reading *r, struct errmsg *em)
{
    add_choice(r, catalog_path(r->all->catalog, ""), r->q->since,
               xstrdup("the whole archive"));
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s belongs to another cluster, and lacks the changes "
                       "of this one: name the whole archive to which this "
                       "cluster writes",
                       r->q->dir);
}

int reading_refuse_unread(const struct reading *r, struct errmsg *em)
{
    for (size_t i = 0; i < r->all->n; i++) {
        if (r->all->items[i].next == nullptr) {
            offer_timeline(r, &r->all->items[i], false);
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
    AUTO_FREE char *folder = catalog_path(r->all->catalog, plain->folder->name);

    offer_run(r, run);
    r->out->is_plain = true;
    for (size_t i = 0; i < claims->n; i++) {
        const struct run *other = claims->items[i];

        if (run_plain_end(r->all, other) == nullptr &&
            !run_set_has(claims, other->next)) {
            offer_timeline(r, other, false);
        }
    }
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s is not encrypted, so it may be forged. If a member "
                       "without --archive-key wrote it, name this folder in "
                       "place of the archive. Otherwise move it away",
                       folder);
}

/* --- a missing moment --- */

/* List the timelines of the selected cluster and its relatives, even those
 * outside the path that the user gave. One of them may have the moment. */
static int refuse_moment(const struct reading *r, struct errmsg *em)
{
    const struct run_set *selected = &r->choice.selected;
    const char *has = have_states(r->all, selected) ? "only some revisions"
                                                    : "no full backup";
    struct buf times = {};

    for (size_t i = 0; selected->n > 0 && i < r->all->n; i++) {
        const struct run *run = &r->all->items[i];

        if (run->next == nullptr &&
            (run_set_has(selected, run) ||
             run_same_family(r->all, run, selected->items[0]))) {
            offer_timeline(r, run, true);
        }
    }
    if (r->choice.has_dropped_run) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "%s has a gap, so it does not show which timeline "
                           "is meant",
                           r->q->dir);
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
    AUTO(runs_release) struct runs all = {};
    struct reading again = {.q = r->q, .all = &all, .out = r->out};

    runs_find(r->all->catalog, &all);
    choice_init(&again.choice, &all, r->q);
    int rc = refuse_moment(&again, em);

    choice_release(&again.choice);
    return rc;
}

int reading_refuse_hidden(const struct reading *r, const struct run *run,
                          uint64_t revision, const struct archive_file *newer,
                          struct errmsg *em)
{
    if (r->q->cb == nullptr) {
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
    if (hole->has_earlier && r->q->own.cluster == nullptr) {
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
    struct buf text = {};

    ASSERT(r->hole.exists);
    if (r->q->cb == nullptr) {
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
    out->store = nullptr;
    if (r->q->cb != nullptr) {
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
