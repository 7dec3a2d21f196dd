/* Checks the run that a query has chosen, before we answer with it.
 *
 * The best run that we can read may still be the wrong one. It may be forged
 * (forgery_check.c), or the archive may continue in files that we cannot
 * decrypt or list (unreadable_files.c). In both cases we refuse the query. */

#include "src/archive/point_in_time_state.h"

/* Return whether the user could have meant a different cluster than the one we
 * chose. That is only possible if they gave the path of the whole archive, and
 * the query is not tied to a running cluster. */
static bool may_mean_other_cluster(const struct reading *r)
{
    return r->all->catalog->is_whole && r->q->own.cluster == nullptr;
}

/* Return whether `run` is only a trial restore, judging by the unreadable file
 * `f`. That is so if `f` shows that the original cluster went on past the
 * restored revision, while nobody has written to `run`. */
static bool shows_trial(const struct reading *r, const struct archive_file *f,
                        const struct run *run)
{
    const struct head_parent *origin = run->origin;

    return origin != nullptr && archive_is_below(f->name, origin->cluster) &&
           f->to.revision > origin->point.revision &&
           run_is_unwritten(r->all, run);
}

/* We can read `run` up to `revision` and the time `until`. Return whether the
 * unreadable file `f` may hold something newer. */
static bool may_be_newer(const struct reading *r, const struct archive_file *f,
                         const struct run *run, uint64_t revision,
                         int64_t until)
{
    if (archive_is_below(f->name, run->cluster)) {
        return f->to.revision > revision || f->until >= until;
    }
    if (!may_mean_other_cluster(r)) {
        return false;
    }
    /* `f` belongs to another cluster. We can ignore it if it is older than the
     * start of our run or our last full backup, unless our run is only a trial
     * restore. */
    return (f->until >= run->began && f->until >= run->last_base) ||
           shows_trial(r, f, run);
}

/* Return whether the query asks for a moment that our files already cover.
 * Newer files could not change the answer then. */
static bool is_about_past(const struct reading *r, int64_t until)
{
    const struct archive_moment *at = &r->q->at;

    if (at->second != 0) {
        return at->second <= until;
    }
    return at->revision != 0 || r->choice.has_own_point;
}

int reading_check_run(const struct reading *r, const struct run *run,
                      uint64_t revision, int64_t until, struct errmsg *em)
{
    const struct catalog *c = r->all->catalog;

    if (r->is_listing) {
        return 0;
    }
    for (size_t i = 0; !is_about_past(r, until) && i < c->hidden.n; i++) {
        const struct archive_file *f = &c->hidden.items[i];

        if (may_be_newer(r, f, run, revision, until)) {
            return reading_refuse_hidden(r, run, revision, f, em);
        }
    }
    const struct catalog_file *plain = run_plain_end(r->all, run);

    if (plain != nullptr && !(plain->is_named && c->is_path_specific)) {
        return reading_refuse_plain(r, run, plain, em);
    }
    return 0;
}

static bool may_have_moment(const struct archive_file *f,
                            const struct archive_moment *at)
{
    if (at->second != 0) {
        return f->since <= at->second && at->second <= f->until;
    }
    return at->revision == 0 ||
           (f->from.revision <= at->revision && at->revision <= f->to.revision);
}

int reading_blame_hidden(const struct reading *r, struct errmsg *em)
{
    const struct catalog *c = r->all->catalog;

    for (size_t i = c->hidden.n; i-- > 0;) {
        const struct archive_file *f = &c->hidden.items[i];

        if (r->choice.selected.n == 0 || may_have_moment(f, &r->q->at)) {
            return catalog_refuse_hidden(c, f, em);
        }
    }
    return ERR_NOT_FOUND;
}
