/* Compares the names and times of clusters. See related_clusters.h. */

#include "src/archive/related_clusters.h"

/* --- names --- */

/* Return whether the history up to `run` has ever had this --cluster-name. NULL
 * stands for none. Returns true if we can read none of its headers. */
static bool may_have_had_name(const struct run *run, const char *name)
{
    bool has_head = false;

    for (; run != nullptr; run = run->previous) {
        for (size_t i = 0; i < run->files.n; i++) {
            const struct catalog_folder *f = run->files.items[i].source->folder;

            if (f->has_head &&
                strcmp(f->head.name == nullptr ? "" : f->head.name,
                       name == nullptr ? "" : name) == 0) {
                return true;
            }
            has_head |= f->has_head;
        }
    }
    return !has_head;
}

/* Return whether the histories of two runs have ever had the same name. */
static bool may_share_name(const struct run *a, const struct run *b)
{
    const struct catalog_folder *previous = nullptr;

    for (a = run_history_end(a); a != nullptr; a = a->previous) {
        for (size_t i = 0; i < a->files.n; i++) {
            const struct catalog_folder *f = a->files.items[i].source->folder;

            if (f == previous || !f->has_head) {
                continue;
            }
            if (may_have_had_name(run_history_end(b), f->head.name)) {
                return true;
            }
            previous = f;
        }
    }
    return previous == nullptr; /* we can read none of its headers */
}

/* A cluster may have changed its name between two restores. So we also try the
 * clusters that `later` came from, for as long as the restores kept the
 * name. */
static bool has_inherited_name(const struct runs *all, const struct run *later,
                               const struct run *earlier)
{
    if (may_share_name(later, earlier)) {
        return true;
    }
    const struct run *parent = run_parent(all, later);

    return parent != nullptr && may_share_name(later, parent) &&
           has_inherited_name(all, parent, earlier);
}

bool related_may_succeed(const struct runs *all, const struct run *later,
                         const struct run *earlier)
{
    if (run_same_cluster(later, earlier) ||
        has_inherited_name(all, later, earlier)) {
        return true;
    }
    const struct run *parent = run_parent(all, earlier);

    return parent != nullptr && !may_share_name(earlier, parent);
}

/* --- removals of credentials --- */

/* Return whether `run` is of the restored cluster, or of one that it came
 * from. */
static bool is_own_past(const struct restored_run *r, const struct run *run)
{
    return run_same_cluster(run, r->run) || run_descends(r->all, r->run, run);
}

/* Our names are that of the new cluster, and those of its past. */
static bool has_our_name(const struct restored_run *r, const struct run *run)
{
    const struct runs *all = r->all;

    for (const struct run *own = all->items; own < all->items + all->n; own++) {
        if (is_own_past(r, own) && may_have_had_name(run, own->name)) {
            return true;
        }
    }
    return r->new_name != nullptr && may_have_had_name(run, r->new_name);
}

bool related_is_separate(const struct restored_run *r, const struct run *end)
{
    const struct runs *all = r->all;

    if (is_own_past(r, end) || has_our_name(r, end)) {
        return false;
    }
    for (const struct run *run = all->items; run < all->items + all->n; run++) {
        if (run->seen > end->founded + RUN_OVERLAP_S &&
            run_same_family(all, run, r->run) && has_our_name(r, run)) {
            return true;
        }
    }
    return false;
}

bool related_shares_secrets(const struct restored_run *r, const struct run *end)
{
    if (is_own_past(r, end)) {
        return true;
    }
    return !end->may_be_trial && has_our_name(r, end) &&
           run_precedes(r->all, run_history_end(r->run), end);
}
