/* Narrows the runs down in steps: by the path, by the members, by the point of
 * a running cluster, and by the moment. */

#include "src/archive/choice.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

/* Remove the runs for which `stays` returns false. */
static void keep(const struct choice *c, struct run_set *set,
                 bool (*stays)(const struct choice *c, const struct run *run))
{
    struct run_set kept = {0};

    for (size_t i = 0; i < set->n; i++) {
        if (stays(c, set->items[i])) {
            run_set_add(&kept, set->items[i]);
        }
    }
    run_set_release(set);
    *set = kept;
}

/* --- selecting by the path --- */

/* A file in which two runs fork belongs to the run that has its end. */
static bool is_named(const struct run_file *file)
{
    const struct catalog_file *source = file->source;
    bool is_good_part =
        source->is_damaged && point_equal(file->f.to, source->good);

    return source->is_named && (!file->f.is_cut || is_good_part);
}

static bool has_file(const struct run *run, const struct run_file *file)
{
    size_t end = run_files_find(&run->files, file->f.from.revision + 1);

    for (size_t i = run_files_find(&run->files, file->f.from.revision); i < end;
         i++) {
        const struct run_file *own = &run->files.items[i];

        if (own->source == file->source && point_equal(own->f.to, file->f.to)) {
            return true;
        }
    }
    return false;
}

/* Return whether `a` has a named file that `b` lacks. `b` may be NULL. */
static bool has_more_named(const struct run *a, const struct run *b)
{
    for (size_t i = a->files.n; i-- > 0;) {
        const struct run_file *file = &a->files.items[i];

        if (is_named(file) && (b == NULL || !has_file(b, file))) {
            return true;
        }
    }
    return false;
}

/* A path selects the runs of its files, except a fork that has left the
 * path. */
static bool is_on_path(const struct runs *all, const struct run *run)
{
    if (!has_more_named(run, NULL)) {
        return false;
    }
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (r != run && !has_more_named(run, r) && has_more_named(r, run)) {
            return false;
        }
    }
    return true;
}

/* Return the path of the run's cluster, or NULL if no path selects just
 * that. */
static char *cluster_path(const struct runs *all, const struct run *run)
{
    const struct catalog *c = all->catalog;
    const char *folder = run->last->folder->name;
    char *name = xasprintf("%.*s", (int)archive_folder_len(folder), folder);
    bool is_alone = true;

    for (size_t i = 0; i < c->n_folders; i++) {
        is_alone &= c->folders[i].home == run->home ||
                    !archive_is_below(c->folders[i].name, name);
    }
    char *path = is_alone ? catalog_path(c, name) : NULL;

    xfree(name);
    return path;
}

char *run_path(const struct runs *all, const struct run *run)
{
    const struct catalog_file *plain = run_plain_end(all, run);
    const struct catalog_file *last = plain != NULL ? plain : run->last;
    const struct catalog_folder *folder = last->folder;
    size_t n_runs = 0;
    size_t n_files = 0;

    for (size_t i = 0; i < all->n; i++) {
        n_runs += all->items[i].home == run->home;
    }
    char *path = n_runs == 1 && plain == NULL ? cluster_path(all, run) : NULL;

    if (path != NULL) {
        return path;
    }
    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *file = &run->files.items[i];

        n_files += file->source->folder == folder && !file->f.is_cut;
    }
    /* Outside of a cluster's folder, a folder looks like a whole archive. */
    bool is_in_cluster = archive_is_cluster((struct bytes){
        (const uint8_t *)folder->name, archive_folder_len(folder->name)});
    bool is_folder_enough =
        n_files == folder->n_files && (plain == NULL || is_in_cluster);

    return catalog_path(all->catalog,
                        is_folder_enough ? folder->name : last->f.name);
}

char *run_history_path(const struct runs *all, const struct run *run)
{
    size_t n_histories = 0;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        n_histories += r->home == run->home && r->next == NULL;
    }
    bool is_cluster_enough =
        n_histories == 1 && run_plain_end(all, run) == NULL;
    char *path = is_cluster_enough ? cluster_path(all, run) : NULL;

    return path != NULL ? path : run_path(all, run);
}

/* --- selecting by the members, or by a running cluster --- */

/* A cluster whose URLs are all unknown may be that of the members, too. */
static bool may_be_of_members(const struct choice *c, const struct run *run)
{
    const struct runs *all = c->all;
    bool has_urls = false;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        for (size_t i = 0; run_same_cluster(r, run) && i < r->files.n; i++) {
            const char *urls = r->files.items[i].source->folder->head.urls;

            if (urls != NULL && c->q->is_member(c->q->members, urls)) {
                return true;
            }
            has_urls |= urls != NULL;
        }
    }
    return !has_urls;
}

/* Cold storage hides the URLs of old clusters. Such a cluster no longer matters
 * once another selected one has written a base after its end. */
static bool still_matters(const struct choice *c, const struct run *run)
{
    for (size_t i = 0; run->last->folder->is_locked && i < c->selected.n; i++) {
        const struct run *other = c->selected.items[i];

        if (other->home != run->home && run->seen != 0 &&
            other->last_base > run->seen) {
            return false;
        }
    }
    return true;
}

static bool has_own_id(const struct choice *c, const struct run *run)
{
    return run->cluster[0] == '\0' ||
           text_starts_with(text_bytes(run->cluster), c->q->own.cluster);
}

static bool may_get_own_point(const struct choice *c, const struct run *run)
{
    struct point own = c->q->own.point;

    return has_own_id(c, run) && (own.sum == 0 || run->tip.sum == 0 ||
                                  run->tip.revision <= own.revision);
}

/* Select the history that has the point of the running cluster. If none has it
 * yet, keep the runs that may still get it. */
static void select_own(struct choice *c)
{
    struct point own = c->q->own.point;

    for (size_t i = c->all->n; own.sum != 0 && i-- > 0;) {
        const struct run *run = &c->all->items[i];

        if (has_own_id(c, run) && run_has_point(c->all, run, own)) {
            c->has_own_point = true;
            run_set_release(&c->selected);
            for (; run != NULL; run = run->previous) {
                run_set_add(&c->selected, run);
            }
            return;
        }
    }
    keep(c, &c->selected, may_get_own_point);
}

/* Return whether `run` may be an ancestor of a selected run, although no head
 * says so, because we cannot read the heads of a cluster between the two. */
static bool may_be_ancestor(const struct choice *c, const struct run *run)
{
    for (size_t i = 0; i < c->selected.n; i++) {
        const struct run *later = c->selected.items[i];

        if (run_has_unknown_ancestors(c->all, later) &&
            run_precedes(c->all, run, later)) {
            return true;
        }
    }
    return false;
}

/* The parents in locked heads are unknown, so their runs do not count here.
 * They must still precede the run that is read. */
static bool has_strangers(const struct choice *c)
{
    const struct run *known = NULL;

    for (size_t i = 0; i < c->selected.n; i++) {
        const struct run *run = c->selected.items[i];

        if (run->last->folder->is_locked || may_be_ancestor(c, run)) {
            continue;
        }
        if (known != NULL && !run_same_family(c->all, known, run)) {
            return true;
        }
        known = run;
    }
    return false;
}

/* --- selecting by the moment --- */

int64_t choice_now(const struct choice *c, const struct run *run)
{
    for (size_t i = 0; i < c->selected.n; i++) {
        if (run_precedes(c->all, run, c->selected.items[i])) {
            return 0;
        }
    }
    return c->q->now;
}

bool choice_is_claimed(const struct choice *c, const struct run *run)
{
    const struct archive_moment *at = &c->q->at;

    if (at->second != 0) {
        return run->began < at->second &&
               (at->second <= run->seen ||
                at->second <= run_last_second(run, choice_now(c, run)));
    }
    return at->revision == 0 || (run->first.revision <= at->revision &&
                                 at->revision <= run->tip.revision);
}

/* Return whether the moment is from before the restore of the run's cluster. */
static bool is_before_restore(const struct run *run,
                              const struct archive_moment *at)
{
    if (run->origin == NULL ||
        strcmp(run->origin->cluster, run->cluster) == 0) {
        return false;
    }
    return at->second != 0 ? at->second <= run->founded
                           : at->revision < run->first.revision;
}

/* Add the runs of `from` that claim the moment, or else look at their
 * parents. */
static void find_claims(struct choice *c, const struct run_set *from)
{
    const struct runs *all = c->all;
    struct run_set parents = {0};

    for (size_t i = 0; i < from->n; i++) {
        if (choice_is_claimed(c, from->items[i])) {
            run_set_add(&c->claims, from->items[i]);
        }
    }
    for (size_t k = 0; c->claims.n == 0 && k < all->n; k++) {
        for (size_t i = 0; i < from->n; i++) {
            if (is_before_restore(from->items[i], &c->q->at) &&
                run_is_parent(all, &all->items[k], from->items[i])) {
                run_set_add(&parents, &all->items[k]);
                break;
            }
        }
    }
    if (parents.n > 0) {
        find_claims(c, &parents);
    }
    run_set_release(&parents);
}

/* A trial only counts if no other run claims the moment. */
static bool counts(const struct choice *c, const struct run *run)
{
    for (size_t i = 0; run->trial == RUN_TRIAL && i < c->claims.n; i++) {
        if (c->claims.items[i]->trial != RUN_TRIAL) {
            return false;
        }
    }
    return true;
}

void choice_init(struct choice *c, const struct runs *all,
                 const struct archive_query *q)
{
    *c = (struct choice){.all = all, .q = q};
    for (size_t i = 0; i < all->n; i++) {
        if (is_on_path(all, &all->items[i])) {
            run_set_add(&c->selected, &all->items[i]);
        }
    }
    if (q->is_member != NULL) {
        keep(c, &c->selected, may_be_of_members);
        keep(c, &c->selected, still_matters);
    }
    if (q->own.cluster != NULL) {
        select_own(c);
    }
    c->may_be_unread = all->catalog->unread != NULL &&
                       (q->own.cluster == NULL || c->selected.n == 0);
    c->has_strangers = has_strangers(c);
    find_claims(c, &c->selected);
    /* Members that have served a restored state must not take it back. */
    if (q->is_member == NULL && q->at.revision == 0) {
        keep(c, &c->claims, counts);
    }
}

void choice_release(struct choice *c)
{
    run_set_release(&c->selected);
    run_set_release(&c->claims);
}
