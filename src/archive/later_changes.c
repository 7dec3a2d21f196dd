/* Finds the changes in an archive that are newer than the state that we have
 * read, so that a restore can say what it leaves out. They may follow in the
 * same history, or lie in any other history of the family (timelines.h). */

#include "src/archive/point_in_time_state.h"
#include "src/base/alloc.h"

/* Return a time by which the last change in `run` was made, or 0. */
static int64_t time_of_last_change(const struct run *run)
{
    int64_t second = run->seen;

    for (size_t i = 0; i < run->files.n; i++) {
        const struct archive_file *f = &run->files.items[i].f;

        if (f->to.revision == run->tip.revision && f->until != 0 &&
            f->until < second) {
            second = f->until;
        }
    }
    return second;
}

/* Record the changes after `since` in the history that ends with `end`, if
 * there are any. */
static void leave_out(const struct reading *r, const struct run *end,
                      uint64_t since)
{
    struct archive_state *s = r->out;

    if (since == 0 || end->tip.revision <= since) {
        return;
    }
    s->later = xrealloc_array(s->later, s->n_later + 1, sizeof(*s->later));
    s->later[s->n_later++] =
        (struct archive_later){.since = since,
                               .n_revisions = end->tip.revision - since,
                               .second = time_of_last_change(end),
                               .dir = run_history_path(r->all, end)};
}

/* Return the run that made the last write of our state. If a restored cluster
 * had no write of its own yet, that is one of its ancestors. */
static const struct run *find_writer(const struct reading *r)
{
    const struct run *run = r->replay.run;
    uint64_t revision = r->out->revision;

    while (revision == run->founding) {
        const struct run *parent = run_parent(r->all, run);

        if (parent == nullptr) {
            break;
        }
        revision = run->origin->point.revision;
        run = parent;
    }
    return run;
}

/* `end` ends the history of another cluster. Return the revision after which
 * our state lacks its changes, or 0 if we cannot tell. */
static uint64_t find_since(const struct reading *r, const struct run *end)
{
    const struct run *run = r->replay.run;

    if (!run_descends(r->all, run, end)) {
        while (end->previous != nullptr) {
            end = end->previous;
        }
        return end->first.revision;
    }
    for (const struct run *parent;
         (parent = run_parent(r->all, run)) != nullptr; run = parent) {
        if (run_history_end(parent) == end) {
            return run->origin->point.revision;
        }
    }
    return 0;
}

/* Return whether the history that ends with `end` may have changes that were
 * made after the last write of our state. */
static bool may_be_newer(const struct reading *r, const struct run *end)
{
    int64_t second = time_of_last_change(end);

    return !run_precedes(r->all, end, find_writer(r)) &&
           (second == 0 || second >= r->out->second);
}

void reading_find_later(const struct reading *r)
{
    const struct runs *all = r->all;
    const struct run *own = run_history_end(r->replay.run);

    leave_out(r, own, r->out->revision);
    r->out->has_rest = own->has_rest;
    for (const struct run *it = all->items; it < all->items + all->n; it++) {
        if (it->next == nullptr && !run_same_cluster(it, own) &&
            run_same_family(all, it, own) && may_be_newer(r, it)) {
            leave_out(r, it, find_since(r, it));
        }
    }
}
