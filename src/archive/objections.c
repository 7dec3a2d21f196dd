/* A run can be the best one that we can read, and still not be what the user
 * wants: it may be forged (plain.c), or the real end of the archive may be in
 * hidden files (hidden.c). We then refuse, instead of answering with it. */

#include "src/archive/reading.h"

/* Return whether the query could be about the cluster of a hidden file, which
 * is not the cluster that would answer. A path that names one cluster also
 * lists its ancestors, but does not ask for them. */
static bool may_mean_other_cluster(const struct reading *r)
{
    return r->all->catalog->is_whole && r->q->own.cluster == NULL;
}

/* Return whether the hidden file `f` shows that `run` is a trial, which must
 * yield to the cluster that it was restored from. */
static bool shows_trial(const struct reading *r, const struct archive_file *f,
                        const struct run *run)
{
    const struct head_parent *origin = run->origin;

    /* Members that have served a restored state must not take it back. */
    if (r->q->is_member != NULL || origin == NULL) {
        return false;
    }
    return archive_is_below(f->name, origin->cluster) &&
           f->to.revision > origin->point.revision &&
           run_is_unwritten(r->all, run);
}

/* Return whether the hidden file `f` may be newer than a state of `run`. */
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
    /* Unless ours is a trial, another cluster is out of the question if it had
     * ended before ours began, or before ours wrote its last base. */
    return (f->until >= run->began && f->until >= run->last_base) ||
           shows_trial(r, f, run);
}

/* Return whether the query asks for a moment that the files have passed, so
 * that newer files would not change the answer. */
static bool is_about_past(const struct reading *r, int64_t until)
{
    const struct archive_moment *at = &r->q->at;

    if (at->second != 0) {
        return at->second <= until;
    }
    return at->revision != 0 || r->choice.has_own_point;
}

int reading_check_run(struct reading *r, const struct run *run,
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

    if (plain != NULL && !(plain->is_named && c->is_path_specific)) {
        replayer_release(&r->replay); /* the refusal needs that memory */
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
