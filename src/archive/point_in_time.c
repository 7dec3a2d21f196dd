/* Answers a query (see point_in_time.h) in four steps:
 *
 * 1. List the files (catalog.h), and sort them into runs (timelines.h).
 * 2. Select the runs that cover the requested moment (timeline_choice.h).
 * 3. If several do, refuse, and list them. Only for the last state, we take the
 *    run that has replaced all the others.
 * 4. Replay that run (replayer.h). */

#include "src/archive/point_in_time.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/point_in_time_state.h"
#include "src/archive/restorable_ranges.h"
#include "src/base/alloc.h"

/* An archive whose newest file is at most this old may still be written. */
#define FRESH_S 10

/* --- describing the state that was read --- */

/* Report that the newest changes in the archive cannot be read. */
static void note_damage(const struct reading *r)
{
    const struct run *end = r->skipped != nullptr ? r->skipped : r->replay.run;
    struct buf *notes = &r->out->notes;

    run_print_problems(r->replay.run, notes);
    if (r->out->revision < end->tip.revision) {
        buf_printf(notes,
                   "the changes after revision %" PRIu64 " and up to %" PRIu64
                   " cannot be read, because something is missing\n",
                   r->out->revision, end->tip.revision);
    } else {
        buf_printf(notes,
                   "the end of the archive, after revision %" PRIu64
                   ", is incomplete or damaged\n",
                   r->out->revision);
    }
}

/* Return whether the query asks for the last state, and we have stopped before
 * it. */
static bool lacks_end(const struct reading *r)
{
    const struct replayer *p = &r->replay;

    return !p->is_reached && moment_is_last(&p->at) &&
           (r->skipped != nullptr || p->run->has_rest ||
            !replayer_is_complete(p));
}

/* Members write their files independently, and merge them while we list them.
 * So in an archive that is being written, a gap can show for a moment. Return
 * whether that may be all that we see. */
static bool may_be_filled(const struct reading *r)
{
    const struct run *run = r->skipped != nullptr ? r->skipped : r->replay.run;

    return r->all->catalog->n_damaged == 0 && !run->has_rest &&
           r->q->now != 0 && r->q->now - run->seen <= FRESH_S;
}

/* We have read the last state that we could. Warn the user about anything in
 * the archive that may be newer. */
static void note_newer(const struct reading *r)
{
    const struct run *end = run_history_end(r->replay.run);

    if (lacks_end(r)) {
        note_damage(r);
    }
    if (!run_set_has(&r->choice.selected, end)) {
        AUTO_FREE char *path = run_path(r->all, end);

        buf_printf(&r->out->notes, "%s has later changes, after a gap\n", path);
    }
}

static void add_notes(const struct reading *r)
{
    const struct replayer *p = &r->replay;
    char known[TIME_TEXT_ZONE_SIZE];
    char until[TIME_TEXT_ZONE_SIZE];

    if (p->lacks_ttl && r->q->cb == nullptr) {
        buf_printf(&r->out->notes,
                   "keys with a TTL of %d seconds may have had another "
                   "one, which the archive lacks\n",
                   LOST_TTL);
    }
    if (!p->is_reached && p->at.second > p->until) {
        buf_printf(&r->out->notes,
                   "nothing was archived from %s to %s: this is the last "
                   "state, which is right if the archive was working then\n",
                   time_text_print_in(p->until, r->q->zone, known),
                   time_text_print_in(p->at.second, r->q->zone, until));
    }
    if (!p->is_reached && moment_is_last(&p->at)) {
        note_newer(r);
    }
}

/* Return a path with which the user can read the same state again, by giving
 * its time or revision. */
static char *path_of_state(const struct reading *r)
{
    const struct run *run = r->replay.run;

    for (size_t i = 0; i < r->all->n; i++) {
        const struct run *other = &r->all->items[i];

        if (other->cluster_index == run->cluster_index &&
            !run_set_has(&r->choice.selected, other)) {
            return run_path(r->all, run);
        }
    }
    return run_history_path(r->all, run);
}

/* Move the state from r->replay to r->out. */
static void take_state(struct reading *r)
{
    const struct catalog *c = r->all->catalog;
    struct archive_state *out = r->out;
    struct replayer *p = &r->replay;

    ASSERT(p->store != nullptr);
    ASSERT(out->store == nullptr);
    out->store = p->store;
    p->store = nullptr;
    out->revision = p->point.revision;
    out->sum = p->point.sum;
    out->second = p->second;
    out->until = p->until;
    out->is_partial = p->playback.is_partial;
    out->folder = catalog_path(c, p->source->source->folder->name);
    out->dir = path_of_state(r);
    out->original.name = xstrdup(p->run->name == nullptr ? "" : p->run->name);
    out->original.client_urls = xstrdup(p->run->clients);
    (void)snprintf(out->cluster, sizeof(out->cluster), "%s", p->run->cluster);
    for (size_t i = 0; i < r->all->n; i++) {
        out->bytes += run_bytes(&r->all->items[i]);
    }
    reading_find_later(r);
    add_notes(r);
}

/* --- replaying the runs that cover the requested moment --- */

/* Return the prefix to which we may limit a replay. The old format has no
 * checksums, so only the versions of keys show whether a change is missing. We
 * need all keys for that. */
static struct bytes needed_prefix(const struct reading *r)
{
    const struct catalog *c = r->all->catalog;

    for (size_t i = 0; i < c->n_folders; i++) {
        if (c->folders[i].is_old) {
            return (struct bytes){};
        }
    }
    return r->q->prefix;
}

static void prepare_replay(struct reading *r, const struct run *run)
{
    replayer_release(&r->replay);
    r->replay = (struct replayer){.all = r->all,
                                  .run = run,
                                  .at = r->q->at,
                                  .prefix = needed_prefix(r),
                                  .stop = r->q->own.point,
                                  .now = choice_now(&r->choice, run),
                                  .notes = &r->out->notes};
}

/* Return whether an I/O error makes the answer for a requested time unreliable.
 * We may have got the unreadable file's changes from another file. But if a
 * machine was set back and made the same changes again, that other file has
 * different timestamps. */
static bool has_unread_times(const struct replayer *p)
{
    return p->at.second != 0 && p->chain.unread_to != 0 &&
           p->chain.unread_to >= p->point.revision;
}

static enum replay_result replay_run(struct reading *r, const struct run *run)
{
    prepare_replay(r, run);
    enum replay_result result = replayer_restore(&r->replay);

    if (result == REPLAY_NO_BASE) {
        r->lacks_base = true;
    } else {
        r->lacks_lines |= !replayer_is_complete(&r->replay);
        r->lacks_times |= has_unread_times(&r->replay);
    }
    return result;
}

/* Answer with the state in r->replay, unless it is less than the query asks
 * for. Every reader of an archive passes this check. */
static int take_answer(struct reading *r, struct errmsg *em)
{
    const struct replayer *p = &r->replay;

    if (lacks_end(r)) {
        (void)reading_add_hole(r, p->point.revision, p->until);
    }
    take_state(r);
    r->out->is_damaged = r->hole.exists;
    r->out->may_be_filled = r->hole.exists && may_be_filled(r);
    if (r->hole.exists && !r->is_listing) {
        return reading_refuse_damage(r, em);
    }
    return 0;
}

/* Turn the result of r->replay into an answer or an error. */
static int conclude(struct reading *r, enum replay_result result,
                    struct errmsg *em)
{
    const struct replayer *p = &r->replay;

    if (result == REPLAY_DONE && r->q->cb == nullptr) {
        int rc = reading_check_run(r, p->run, p->point.revision, p->until, em);

        if (rc < 0) {
            return rc;
        }
    }
    switch (result) {
    case REPLAY_DONE:
        return take_answer(r, em);
    case REPLAY_NO_BASE:
    case REPLAY_TOO_SHORT:
        return reading_refuse_moment(r, em);
    case REPLAY_UNCERTAIN:
        return reading_refuse_doubt(r, &r->replay.doubt, em);
    case REPLAY_WRONG:
        return errmsg_text(em, ERR_DAMAGED,
                           "%s: the changes after revision %" PRIu64
                           " do not fit to the state before them",
                           r->q->dir, r->replay.point.revision);
    }
    UNREACHABLE();
}

/* Return whether `later` builds on the last state of `run`. It does not if it
 * was restored from an earlier state, which dropped the last changes on
 * purpose. */
static bool leads_to(const struct run *run, const struct run *later)
{
    if (run_same_cluster(run, later)) {
        return true;
    }
    return later->origin != nullptr &&
           strcmp(later->origin->cluster, run->cluster) == 0 &&
           run->tip.revision <= later->origin->point.revision;
}

/* Read the newest run. If it has no full backup to start from, fall back to the
 * run before it. */
static int read_latest(struct reading *r, struct errmsg *em)
{
    struct run_set *claims = &r->choice.claims;
    enum replay_result result = REPLAY_NO_BASE;

    while (claims->n > 0) {
        const struct run *run = choice_latest(&r->choice);

        if (run == nullptr) {
            return reading_refuse_choice(r, &r->choice.claims, em);
        }
        if (r->skipped != nullptr && !leads_to(run, r->replay.run)) {
            break;
        }
        result = replay_run(r, run);
        if (result != REPLAY_NO_BASE) {
            break;
        }
        if (r->skipped == nullptr) {
            r->skipped = run;
        }
        run_set_remove(claims, run);
    }
    return conclude(r, result, em);
}

static int read_changes(struct reading *r, struct errmsg *em)
{
    const struct run *run = choice_for_period(&r->choice);

    if (run == nullptr) {
        return reading_refuse_choice(r, &r->choice.claims, em);
    }
    /* We must check the run before we replay it, because we cannot take back
     * changes that we have passed to the callback. */
    int rc = reading_check_run(r, run, run->tip.revision, run->until, em);

    if (rc < 0) {
        return rc;
    }
    prepare_replay(r, run);
    rc = reading_list_changes(r, em);
    if (rc < 0 || reading_is_over(r)) {
        return rc;
    }
    return conclude(r, replayer_result(&r->replay), em);
}

/* Several runs can cover the same revision if a gap between them holds only
 * changes to users. Return whether that is the case here. The runs then have
 * the same keys, so we can take the newest. */
static bool differ_in_steps(const struct reading *r)
{
    const struct run_set *claims = &r->choice.claims;

    for (size_t i = 1; i < claims->n; i++) {
        if (!run_same_cluster(claims->items[i], claims->items[0])) {
            return false;
        }
    }
    return r->q->at.second == 0 && runs_latest(r->all, claims) != nullptr;
}

/* Refuse the query if no run matches it, or if unrelated clusters do. */
static int check_selection(const struct reading *r, struct errmsg *em)
{
    const struct archive_query *q = r->q;
    const struct choice *c = &r->choice;

    if (c->may_be_unread) {
        return reading_refuse_unread(r, em);
    }
    if (c->is_of_other_cluster) {
        return reading_refuse_other_cluster(r, em);
    }
    if (c->selected.n == 0) {
        bool is_of_others = r->all->n > 0 && (q->own.cluster != nullptr ||
                                              q->is_member != nullptr);

        (void)errmsg_text(em, 0, "%s %s", q->dir,
                          is_of_others ? "has no timeline of this cluster"
                                       : "has no archive");
        return reading_blame_hidden(r, em);
    }
    if (c->has_strangers) {
        return reading_refuse_choice(r, &c->selected, em);
    }
    if (c->claims.n == 0) {
        return reading_refuse_moment(r, em);
    }
    return 0;
}

static int read_claims(struct reading *r, struct errmsg *em)
{
    ASSERT(r->choice.claims.n > 0);
    if (r->q->cb != nullptr) {
        return read_changes(r, em);
    }
    if (moment_is_last(&r->q->at) || differ_in_steps(r)) {
        return read_latest(r, em);
    }
    if (r->choice.claims.n > 1) {
        return reading_refuse_choice(r, &r->choice.claims, em);
    }
    return conclude(r, replay_run(r, r->choice.claims.items[0]), em);
}

/* --- errors of the objstore --- */

/* If a read failed while we were sorting the files into runs, the runs may be
 * wrong. Return the read error in that case. */
static int check_runs(const struct runs *all, struct errmsg *em)
{
    const struct catalog *c = all->catalog;

    if (c->rc < 0 || (c->is_unsure && all->n > 1)) {
        return catalog_error(c, em);
    }
    return 0;
}

/* If the replay came out incomplete, check whether a failed read or a deleted
 * file may be the cause, and return that error. `n_skipped` is the number of
 * reads that had already failed before the replay. */
static int check_replay(const struct reading *r, size_t n_skipped,
                        struct errmsg *em)
{
    const struct catalog *c = r->all->catalog;
    bool lacks = r->lacks_lines || r->lacks_base || r->out->is_damaged;

    if (r->replay.is_unproven || r->lacks_times ||
        (lacks && c->n_skipped > n_skipped) || (lacks && c->is_unsure)) {
        return catalog_error(c, em);
    }
    if (c->has_missed && (r->lacks_lines || r->out->is_damaged)) {
        return errmsg_text(em, ERR_CHANGED,
                           "files of %s were joined or deleted while it was "
                           "read: repeat the command, or read a copy",
                           r->q->dir);
    }
    return check_runs(r->all, em);
}

/* --- queries --- */

/* Answer the query with the runs of r->choice, and release `r`. */
static int answer(struct reading *r, struct errmsg *em)
{
    const struct catalog *c = r->all->catalog;
    size_t n_skipped = c->n_skipped;

    buf_append(&r->out->notes, c->notes.data, c->notes.len);
    r->out->is_behind = r->q->own.point.sum != 0 && !r->choice.has_own_point &&
                        !r->choice.is_of_other_cluster;
    int rc = check_runs(r->all, em);

    if (rc == 0) {
        rc = check_selection(r, em);
    }
    if (rc == 0) {
        rc = read_claims(r, em);
    }
    replayer_release(&r->replay);
    choice_release(&r->choice);
    int read_rc = check_replay(r, n_skipped, em);

    if (read_rc < 0) {
        archive_state_release(r->out);
        return read_rc;
    }
    return rc;
}

/* If we may not list the whole archive, the named cluster has to do. */
static int open_catalog(const struct archive_query *q, struct catalog *out,
                        struct errmsg *em)
{
    if (q->lists_all) {
        if (catalog_open_all(q->fs, q->s3, q->keys, q->dir, out, em) == 0) {
            return 0;
        }
        catalog_release(out);
    }
    return catalog_open(q->fs, q->s3, q->keys, q->dir, out, em);
}

/* Make one attempt to list and read the archive. Sets *is_stale if the caller
 * should try again, because a file was deleted after we listed it. We never ask
 * for that once q->cb has received a change. */
static int read_once(const struct archive_query *q, struct archive_state *out,
                     bool *is_stale, struct errmsg *em)
{
    AUTO(catalog_release) struct catalog catalog = {};
    struct runs all;
    struct reading r = {.q = q, .all = &all, .out = out};
    int rc = open_catalog(q, &catalog, em);

    *out = (struct archive_state){};
    if (rc == 0) {
        catalog.meter = q->meter;
        runs_find(&catalog, &all);
        choice_init(&r.choice, &all, q);
        rc = answer(&r, em);
        runs_release(&all);
    }
    *is_stale = catalog.has_missed && !r.has_passed;
    return rc;
}

int archive_read(const struct archive_query *q, struct archive_state *out,
                 struct errmsg *em)
{
    bool is_stale;
    int rc = read_once(q, out, &is_stale, em);

    /* Members merge small files and then delete them. A fresh listing will show
     * us the merged file. */
    if (is_stale) {
        archive_state_release(out);
        rc = read_once(q, out, &is_stale, em);
    }
    return rc;
}

int archive_read_history(const struct archive_query *q, const struct runs *all,
                         const struct run_set *history,
                         struct archive_state *out, struct errmsg *em)
{
    struct reading r = {.q = q,
                        .all = all,
                        .choice = {.all = all, .q = q},
                        .out = out,
                        .is_listing = true};

    *out = (struct archive_state){};
    for (size_t i = 0; i < history->n; i++) {
        run_set_add(&r.choice.selected, history->items[i]);
        run_set_add(&r.choice.claims, history->items[i]);
    }
    return answer(&r, em);
}

void archive_state_release(struct archive_state *s)
{
    kvstore_free(s->store);
    xfree(s->folder);
    xfree(s->dir);
    original_release(&s->original);
    for (size_t i = 0; i < s->n_later; i++) {
        xfree(s->later[i].dir);
    }
    xfree(s->later);
    buf_release(&s->notes);
    for (size_t i = 0; i < s->n_choices; i++) {
        xfree(s->choices[i].dir);
        xfree(s->choices[i].text);
    }
    xfree(s->choices);
    *s = (struct archive_state){};
}

bool archive_exists(struct vfs *fs, const char *dir)
{
    AUTO(catalog_release) struct catalog all = {};
    struct errmsg em;
    int rc = catalog_open(fs, nullptr, nullptr, dir, &all, &em);
    bool exists =
        rc == -EACCES || rc == ERR_ARCHIVE_KEY || all.unread != nullptr;

    for (size_t i = 0; i < all.n_folders; i++) {
        exists |= all.folders[i].is_named;
    }
    return exists;
}

/* --- plans --- */

static int plan_latest(struct reading *r, struct archive_plan *out,
                       struct errmsg *em)
{
    const struct run *run = choice_latest(&r->choice);
    struct archive_span span;

    if (run == nullptr) {
        return reading_refuse_choice(r, &r->choice.claims, em);
    }
    int rc = reading_check_run(r, run, run->tip.revision, run->until, em);

    if (rc < 0) {
        return rc;
    }
    if (run->last->is_locked) {
        return catalog_error(r->all->catalog, em);
    }
    if (run->has_rest || !run_span(r->all, run, &span)) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "the last changes in %s cannot be read, because "
                           "something is missing or damaged",
                           r->q->dir);
    }
    *out = (struct archive_plan){
        .founded = run->founded, .last = run->tip, .until = run->until};
    (void)snprintf(out->cluster, sizeof(out->cluster), "%s", run->cluster);
    return 0;
}

static int plan(struct catalog *c, const struct archive_query *q,
                struct archive_plan *out, struct errmsg *em)
{
    struct archive_state refusal = {};
    struct runs all;
    struct reading r = {.q = q, .all = &all, .out = &refusal};

    runs_find(c, &all);
    choice_init(&r.choice, &all, q);
    int rc = check_runs(&all, em);

    if (rc == 0) {
        rc = check_selection(&r, em);
    }
    if (rc == 0) {
        rc = plan_latest(&r, out, em);
    }
    out->is_ambiguous = refusal.is_ambiguous;
    archive_state_release(&refusal);
    choice_release(&r.choice);
    runs_release(&all);
    if (rc == ERR_NOT_FOUND && c->has_missed) {
        return ERR_CHANGED;
    }
    return rc;
}

int archive_plan(const struct archive_query *q, struct archive_plan *out,
                 struct errmsg *em)
{
    AUTO(catalog_release) struct catalog catalog = {};
    int rc = catalog_open(q->fs, q->s3, q->keys, q->dir, &catalog, em);

    if (rc == 0) {
        rc = plan(&catalog, q, out, em);
    }
    return rc;
}

int archive_plan_in(struct objstore *d, const struct archive_query *q,
                    struct archive_plan *out, struct errmsg *em)
{
    AUTO(catalog_release) struct catalog catalog = {};
    int rc = catalog_open_in(d, "", CATALOG_ALL, &catalog, em);

    if (rc == 0) {
        rc = plan(&catalog, q, out, em);
    }
    return rc;
}
