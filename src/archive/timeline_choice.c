/* Picks the runs that may answer a query (see timeline_choice.h).
 *
 * We start with all runs, and filter them in turn by the path that the user
 * gave, by the members' URLs, by the current point of a running cluster, and by
 * the requested moment. */

#include "src/archive/timeline_choice.h"

#include "src/archive/history_walk.h"
#include "src/archive/related_clusters.h"
#include "src/archive/restorable_ranges.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

/* Remove the runs for which `stays` returns false. */
static void keep(const struct choice *c, struct run_set *set,
                 bool (*stays)(const struct choice *c, const struct run *run))
{
    struct run_set kept = {};

    for (size_t i = 0; i < set->n; i++) {
        if (stays(c, set->items[i])) {
            run_set_add(&kept, set->items[i]);
        }
    }
    run_set_release(set);
    *set = kept;
}

/* --- selecting by the path --- */

/* Return whether the user's path asks for this file as part of its run. If two
 * runs fork in the middle of a file, the file counts only for the run that
 * contains its end. */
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

/* Return whether the user's path includes a file that is in `a` but not in `b`.
 * If `b` is NULL, any file in `a` will do. */
static bool has_more_named(const struct run *a, const struct run *b)
{
    for (size_t i = a->files.n; i-- > 0;) {
        const struct run_file *file = &a->files.items[i];

        if (is_named(file) && (b == nullptr || !has_file(b, file))) {
            return true;
        }
    }
    return false;
}

/* Return whether the user's path selects `run`. The path must include one of
 * its files. Forks share their early files, so we skip a run if another run has
 * the same files from the path and more. */
static bool is_on_path(const struct runs *all, const struct run *run)
{
    if (!has_more_named(run, nullptr)) {
        return false;
    }
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (r != run && !has_more_named(run, r) && has_more_named(r, run)) {
            return false;
        }
    }
    return true;
}

/* Return the path of the directory that holds the run's cluster. Returns NULL
 * if other clusters lie in that directory too. */
static char *cluster_path(const struct runs *all, const struct run *run)
{
    const struct catalog *c = all->catalog;
    const char *folder = run->last->folder->name;
    AUTO_FREE char *name =
        xasprintf("%.*s", (int)archive_folder_len(folder), folder);
    bool is_alone = true;

    for (size_t i = 0; i < c->n_folders; i++) {
        is_alone &= c->folders[i].cluster_index == run->cluster_index ||
                    !archive_is_below(c->folders[i].name, name);
    }
    return is_alone ? catalog_path(c, name) : nullptr;
}

char *run_path(const struct runs *all, const struct run *run)
{
    const struct catalog_file *plain = run_plain_end(all, run);
    const struct catalog_file *last = plain != nullptr ? plain : run->last;
    const struct catalog_folder *folder = last->folder;
    size_t n_runs = 0;
    size_t n_files = 0;

    for (size_t i = 0; i < all->n; i++) {
        n_runs += all->items[i].cluster_index == run->cluster_index;
    }
    char *path =
        n_runs == 1 && plain == nullptr ? cluster_path(all, run) : nullptr;

    if (path != nullptr) {
        return path;
    }
    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *file = &run->files.items[i];

        n_files += file->source->folder == folder && !file->f.is_cut;
    }
    /* If a folder does not lie in a cluster's directory, catalog_open would
     * mistake its path for a whole archive. */
    bool is_in_cluster = archive_is_cluster((struct bytes){
        (const uint8_t *)folder->name, archive_folder_len(folder->name)});
    bool is_folder_enough =
        n_files == folder->n_files && (plain == nullptr || is_in_cluster);

    return catalog_path(all->catalog,
                        is_folder_enough ? folder->name : last->f.name);
}

char *run_history_path(const struct runs *all, const struct run *run)
{
    size_t n_histories = 0;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        n_histories +=
            r->cluster_index == run->cluster_index && r->next == nullptr;
    }
    bool is_cluster_enough =
        n_histories == 1 && run_plain_end(all, run) == nullptr;
    char *path = is_cluster_enough ? cluster_path(all, run) : nullptr;

    return path != nullptr ? path : run_path(all, run);
}

/* --- folders with gaps ---
 *
 * A run may *turn off* from the folder that the user named, although that
 * folder goes on after a gap:
 *
 *   the named folder   ---+         ------
 *   another folder        +------
 *
 * Only the missing files could show whether the other folder has the same
 * changes, or is a fork. So the named folder does not select such a run, and
 * the user has to name the other one. */

/* Return whether `a` ends later than `b`, which lies in the same folder. */
static bool ends_later(const struct run_file *a, const struct run_file *b)
{
    if (a->f.to.revision != b->f.to.revision) {
        return a->f.to.revision > b->f.to.revision;
    }
    return a->f.number > b->f.number;
}

/* Return the run's last file in the named folder, or NULL if it has none. */
static const struct run_file *last_named(const struct run *run)
{
    const struct run_file *last = nullptr;

    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *file = &run->files.items[i];

        if (is_named(file) && (last == nullptr || ends_later(file, last))) {
            last = file;
        }
    }
    return last;
}

/* Return whether `run` turns off. If two processes have written the folder,
 * both of their runs belong to it. */
static bool turns_off(const struct runs *all, const struct run *run)
{
    const struct run_file *own = last_named(run);

    if (run->last->is_named || own->source->folder->has_two_writers) {
        return false;
    }
    for (size_t i = 0; i < all->n; i++) {
        const struct run_file *last = last_named(&all->items[i]);

        if (last != nullptr && ends_later(last, own)) {
            return true;
        }
    }
    return false;
}

/* --- selecting by the members, or by a running cluster --- */

/* Return whether the run's cluster may be the one that q->members describes.
 * That is so if one of its peer URLs matches, or if we know none of its
 * URLs. */
static bool may_be_of_members(const struct choice *c, const struct run *run)
{
    const struct runs *all = c->all;
    bool has_urls = false;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        for (size_t i = 0; run_same_cluster(r, run) && i < r->files.n; i++) {
            const char *urls = r->files.items[i].source->folder->head.urls;

            if (urls != nullptr && c->q->is_member(c->q->members, urls)) {
                return true;
            }
            has_urls |= urls != nullptr;
        }
    }
    return !has_urls;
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

/* The query is about a running cluster. Select the run that contains its
 * current point, and the runs before it. If that point has not been archived
 * yet, keep every run that could still reach it. */
static void select_own(struct choice *c)
{
    struct point own = c->q->own.point;

    for (size_t i = c->all->n; own.sum != 0 && i-- > 0;) {
        const struct run *run = &c->all->items[i];

        if (has_own_id(c, run) && run_has_point(c->all, run, own)) {
            c->has_own_point = true;
            run_set_release(&c->selected);
            for (; run != nullptr; run = run->previous) {
                run_set_add(&c->selected, run);
            }
            return;
        }
    }
    c->is_of_other_cluster = !c->all->catalog->is_whole && c->all->n > 0;
    for (size_t i = 0; i < c->all->n; i++) {
        c->is_of_other_cluster &= !has_own_id(c, &c->all->items[i]);
    }
    keep(c, &c->selected, may_get_own_point);
}

/* Return whether the selected runs belong to unrelated clusters. We skip a run
 * if its headers are unreadable, as in cold storage. This is safe, because such
 * a run still counts when we ask which runs cover the moment. */
static bool has_strangers(const struct choice *c)
{
    const struct run *known = nullptr;

    for (size_t i = 0; i < c->selected.n; i++) {
        const struct run *run = c->selected.items[i];

        if (run->last->folder->is_locked) {
            continue;
        }
        if (known != nullptr && !run_same_family(c->all, known, run)) {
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

/* Return whether the run's cluster was created by a restore, and `at` is from
 * before that restore. */
static bool is_before_restore(const struct run *run,
                              const struct archive_moment *at)
{
    if (run->origin == nullptr ||
        strcmp(run->origin->cluster, run->cluster) == 0) {
        return false;
    }
    if (at->second != 0) {
        return at->second <= run->founded;
    }
    return at->revision < run->first.revision;
}

/* Add the runs in `from` that cover the requested moment to c->claims. If none
 * does, try the runs that they were restored from, and so on. */
static void find_claims(struct choice *c, const struct run_set *from)
{
    const struct runs *all = c->all;
    AUTO(run_set_release) struct run_set parents = {};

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
}

const struct run *choice_latest(const struct choice *c)
{
    const struct run *latest = runs_latest(c->all, &c->claims);

    for (size_t i = 0; latest != nullptr && i < c->claims.n; i++) {
        const struct run *run = c->claims.items[i];

        if ((latest->may_be_trial && !run_same_cluster(latest, run)) ||
            !related_may_succeed(c->all, latest, run)) {
            return nullptr;
        }
    }
    return latest;
}

bool run_is_replaced(const struct runs *all, const struct run *run,
                     const struct run_set *runs)
{
    const struct run *end = run_history_end(run);

    for (size_t i = 0; i < runs->n; i++) {
        const struct run *later = run_history_end(runs->items[i]);
        struct archive_span span;

        if (run_same_cluster(end, later) || !run_same_family(all, end, later) ||
            !run_precedes(all, end, later) ||
            !related_may_succeed(all, later, end)) {
            continue;
        }
        if (!later->may_be_trial && run_plain_end(all, later) == nullptr &&
            run_span(all, later, &span)) {
            return true;
        }
    }
    return false;
}

/* --- selecting by the period of a list of changes --- */

/* Return whether a change in `f` after the revision `after` may lie between
 * q->since and q->until. A time of 0 in `f` is unknown. */
static bool meets_period(const struct archive_query *q, struct archive_file f,
                         uint64_t after)
{
    after = max_u64(after, f.from.revision);
    if (f.to.revision <= max_u64(after, q->since.revision)) {
        return false;
    }
    if (q->until.revision != 0 && q->until.revision <= after) {
        return false;
    }
    return (f.until == 0 || q->since.second <= f.until) &&
           (q->until.second == 0 || f.since <= q->until.second);
}

/* Return whether `run` may have made a change in the period, after the revision
 * `after`. We go by the names of its files. The changes in a gap before the run
 * count too, although we cannot list them. */
static bool has_changes(const struct choice *c, const struct run *run,
                        uint64_t after)
{
    struct archive_file gap = {.to = run->first, .until = run->began};

    if (run->previous != nullptr) {
        gap.from = run->previous->tip;
        gap.since = run->previous->until;
    }
    if (run_follows_gap(run) && meets_period(c->q, gap, after)) {
        return true;
    }
    for (size_t i = 0; i < run->files.n; i++) {
        struct archive_file f = run->files.items[i].f;

        if (f.until == 0) {
            f.until = run->seen;
        }
        if (!f.is_base && meets_period(c->q, f, after)) {
            return true;
        }
    }
    return false;
}

bool choice_meets_period(const struct choice *c, const struct run *end)
{
    for (const struct run *run = end; run != nullptr; run = run->previous) {
        if (has_changes(c, run, 0)) {
            return true;
        }
    }
    return false;
}

/* Return whether a list that leads up to `last` has all changes of the period.
 * It lacks those that a restore threw away, and those of other restores. */
static bool has_whole_period(const struct choice *c, const struct run *last)
{
    for (size_t i = 0; i < c->claims.n; i++) {
        const struct run *run = c->claims.items[i];

        if (has_changes(c, run, walk_last_revision(c->all, last, run))) {
            return false;
        }
    }
    return true;
}

static bool is_founded_after(const struct run *run,
                             const struct archive_moment *m)
{
    if (m->second != 0) {
        return run->founded > m->second;
    }
    return m->revision != 0 && run->founding >= m->revision;
}

const struct run *choice_for_period(struct choice *c)
{
    ASSERT(c->claims.n > 0);
    const struct run *latest = choice_latest(c);
    const struct run *newest = c->claims.items[c->claims.n - 1];

    /* A running cluster has only one past, so other timelines do not count. */
    if (c->q->own.cluster != nullptr ||
        (latest != nullptr && has_whole_period(c, latest))) {
        return latest;
    }
    if (c->claims.n == 1 || !is_founded_after(newest, &c->q->until)) {
        return nullptr;
    }
    run_set_remove(&c->claims, newest);
    return choice_for_period(c);
}

void choice_init(struct choice *c, const struct runs *all,
                 const struct archive_query *q)
{
    *c = (struct choice){.all = all, .q = q};
    for (size_t i = 0; i < all->n; i++) {
        const struct run *run = &all->items[i];

        if (!is_on_path(all, run)) {
            continue;
        }
        if (turns_off(all, run)) {
            c->has_dropped_run = true;
        } else {
            run_set_add(&c->selected, run);
        }
    }
    if (q->is_member != nullptr) {
        keep(c, &c->selected, may_be_of_members);
    }
    if (q->own.cluster != nullptr) {
        select_own(c);
    }
    c->may_be_unread = all->catalog->unread != nullptr &&
                       (q->own.cluster == nullptr || c->selected.n == 0);
    c->has_strangers = has_strangers(c);
    find_claims(c, &c->selected);
}

void choice_release(struct choice *c)
{
    run_set_release(&c->selected);
    run_set_release(&c->claims);
}
