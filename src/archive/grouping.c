/* Joins what no checksum connects: histories across a gap, and files of the old
 * form. See histories.h.
 *
 * Two paths (paths.h) are one history with a gap if no file contradicts that,
 * and their times have the order of their revisions. That is likely, but not
 * certain, so a folder that the user has named keeps its own side.
 *
 * In the old form, the folders of the members are one history. But if a member
 * has several folders, a machine may have been copied or set back, and each
 * folder is a history. */

#include <stdlib.h>

#include "src/archive/paths.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"

/* Set h->first, and let h->last point to the copy in h->files. */
static void find_ends(struct archive_history *h)
{
    size_t last = h->last->index;

    h->first = h->files;
    for (const struct history_file *f = h->files; f < h->files + h->n_files;
         f++) {
        const struct archive_file *first = &h->first->f;

        if (f->f.from.revision == first->from.revision && !f->f.is_base &&
            (first->is_base ||
             (point_is_first(f->f.from) && !point_is_first(first->from)))) {
            h->first = f;
        }
        h->last = f->index == last ? f : h->last;
    }
}

/* --- gaps --- */

static bool is_quiet(const struct archive_file *f)
{
    return !f->is_base && point_equal(f->from, f->to);
}

/* Return the latest possible time of the first line in `f`, or 0 if its clock
 * was not in doubt. */
static int64_t latest_in(struct histories *all, const struct history_file *f)
{
    struct file_lines l;
    struct line line;

    file_lines_open(&l, all->depot, &f->f);
    bool has = file_lines_next(&l, &line);

    histories_close_file(all, &l);
    if (has) {
        corrections_apply(&all->folders[f->folder].head.corrections,
                          line.revision, &line.second, &line.latest);
    }
    return has ? line.latest : 0;
}

/* Return whether the times allow `f` to be in `h`, before the file `next`.
 * While clocks disagree, names have the earliest possible time, so the latest
 * one at that revision counts; a file without lines has none. The time of a
 * base is always late enough, and a writer's own clock does not count if it is
 * behind the time of the changes. */
static bool may_precede(struct histories *all, const struct history_file *f,
                        const struct archive_history *h, size_t next)
{
    uint64_t from = h->files[min_size(next, h->n_files - 1)].f.from.revision;
    size_t end = history_files_find(h->files, h->n_files, from + 1);
    const struct archive_file *after = &h->files[end - 1].f;
    int64_t until = after->until < after->since ? after->since : after->until;

    if (after->until == 0 || is_quiet(after)) {
        until = f->f.until;
    } else if (until < f->f.until && !after->is_base) {
        int64_t latest = latest_in(all, &h->files[end - 1]);

        until = latest > until ? latest : until;
    }
    for (size_t i = next; i < h->n_files; i++) {
        const struct archive_file *base = &h->files[i].f;

        if (base->is_base && base->to.revision > f->f.to.revision &&
            base->until != 0 && base->until < until) {
            until = base->until;
        }
    }
    return f->f.until <= until + HISTORY_OVERLAP_S;
}

static uint64_t first_revision(const struct archive_history *h)
{
    return h->files[0].f.from.revision;
}

/* Return whether `h` has the founding of its cluster, which nothing precedes.
 */
static bool has_founding(const struct archive_history *h)
{
    bool has = false;

    for (size_t i = 0;
         i < h->n_files && h->files[i].f.from.revision == first_revision(h);
         i++) {
        has |= point_is_first(h->files[i].f.from);
    }
    return has;
}

/* Return whether `h` has neither a base nor a line. It then only shows that a
 * process has run, and is no reason for another history. */
static bool is_empty(const struct archive_history *h)
{
    for (const struct history_file *f = h->files; f < h->files + h->n_files;
         f++) {
        if (!is_quiet(&f->f)) {
            return false;
        }
    }
    return !has_founding(h);
}

/* Return whether `part` may be from before a gap of `h`. */
static bool may_be_in(struct histories *all, const struct archive_history *part,
                      const struct archive_history *h)
{
    uint64_t own = first_revision(part);
    uint64_t other = first_revision(h);
    size_t next =
        history_files_find(h->files, h->n_files, part->last->f.to.revision);

    /* A file that both have is from before the last steps of `part`. */
    while (next < h->n_files &&
           part->up_to[h->files[next].index] == WHOLE_FILE) {
        next++;
    }
    return is_empty(part) ||
           ((own == other || !has_founding(own > other ? part : h)) &&
            may_precede(all, part->last, h, next) &&
            !paths_differ(all, part, h) && !paths_differ(all, h, part));
}

/* Return whether `h` ends in the named folder, or has all files of that
 * folder's last revision. Several forks may have them, and nothing shows which
 * one the named process would have written. */
static bool continues_named(const struct archive_history *h,
                            const struct history_file *files, size_t n)
{
    uint64_t last = 0;
    bool has = false;

    for (const struct history_file *f = files; f < files + n; f++) {
        if (f->is_named && f->f.to.revision >= last) {
            has = (has || f->f.to.revision > last) &&
                  h->up_to[f->index] == WHOLE_FILE;
            last = f->f.to.revision;
        }
    }
    return has || h->last->is_named;
}

/* Return the last history from `first` on that may continue `part`. */
static size_t find_across_gap(struct histories *all, size_t first, size_t part)
{
    for (size_t k = part; k-- > first;) {
        if (may_be_in(all, &all->items[part], &all->items[k])) {
            return k;
        }
    }
    return NO_HISTORY;
}

/* Join the histories from `first` on across their gaps, unless one is named. */
static void join_across_gaps(struct histories *all, size_t first)
{
    /* Ask before another fork has been joined, and contradicts a named one. */
    for (size_t i = first + 1; i < all->n; i++) {
        for (size_t k = first; all->items[i].is_named && k < i; k++) {
            all->items[k].is_across_gap |=
                may_be_in(all, &all->items[i], &all->items[k]);
        }
    }
    for (size_t i = first + 1; i < all->n; i++) {
        struct archive_history *part = &all->items[i];
        size_t k = find_across_gap(all, first, i);

        if (k == NO_HISTORY) {
            continue;
        }
        struct archive_history *h = &all->items[k];

        if (part->is_named || h->is_named) {
            (part->is_named ? h : part)->is_across_gap = true;
            continue;
        }
        for (size_t n = 0; n < part->n_files; n++) {
            (void)paths_add(h, &part->files[n]);
        }
        paths_sort(h);
        all->has_gaps = true;
        h->is_across_gap |= part->is_across_gap;
        paths_remove(all, i--);
    }
}

/* --- files of the old form --- */

/* Return a checksum of the changes in a file after the revision `from` and up
 * to `to`. */
static uint64_t sum_between(struct histories *all, const struct archive_file *f,
                            uint64_t from, uint64_t to)
{
    struct file_lines l;
    struct line line;
    uint64_t sum = 0;

    file_lines_open(&l, all->depot, f);
    while (l.at.revision < to && file_lines_next(&l, &line)) {
        if (line_is_change(&line) && line.revision > from) {
            sum += change_sum(line.revision, line.kind == LINE_DELETION,
                              &line.pair);
        }
    }
    histories_close_file(all, &l);
    return sum;
}

/* Return the first of the files that has the change of `revision`, or NULL. */
static const struct archive_file *file_with(const struct history_file *files,
                                            size_t n, uint64_t revision)
{
    for (size_t i = 0; i < n && files[i].f.from.revision < revision; i++) {
        if (revision <= files[i].f.to.revision) {
            return &files[i].f;
        }
    }
    return NULL;
}

/* Compare the last changes up to `to` in both forms. Returns false if one of
 * them has no change at this revision. */
static bool compare_forms(struct histories *all,
                          const struct archive_history *h,
                          const struct history_file *old, size_t n, uint64_t to,
                          bool *is_same)
{
    const struct archive_file *a = file_with(old, n, to);
    const struct archive_file *b = file_with(h->files, h->n_files, to);

    if (a == NULL || b == NULL) {
        return false;
    }
    uint64_t from = max_u64(a->from.revision, b->from.revision);

    *is_same = sum_between(all, a, from, to) == sum_between(all, b, from, to);
    return true;
}

/* Return whether `h` continues the old files, which end with `last`. During an
 * upgrade, members write both forms at the same time. After a downgrade, the
 * old files may fill a gap of `h`, unless the disks were set back, too. */
static bool continues_old(struct histories *all,
                          const struct archive_history *h,
                          const struct history_file *old, size_t n,
                          const struct history_file *last)
{
    uint64_t end = last->f.to.revision;
    uint64_t own_end = h->last->f.to.revision;
    uint64_t reach = 0;
    bool is_same = true;

    for (size_t i = 0; is_same && i < h->n_files; i++) {
        if (h->files[i].f.from.revision > reach) {
            (void)compare_forms(all, h, old, n, reach, &is_same);
        }
        reach = max_u64(reach, h->files[i].f.to.revision);
    }
    if (!is_same ||
        compare_forms(all, h, old, n, min_u64(end, own_end), &is_same)) {
        return is_same;
    }
    bool is_missing =
        end <= first_revision(h)
            ? !has_founding(h)
            : end < own_end && file_with(h->files, h->n_files, end) == NULL;
    size_t next = history_files_find(h->files, h->n_files, end);

    return end == own_end || (is_missing && may_precede(all, last, h, next));
}

/* Add the old files of `folder` to `h`, or all of them for SIZE_MAX. */
static void add_old_files(struct archive_history *h,
                          const struct history_file *old, size_t n,
                          size_t folder)
{
    for (size_t i = 0; i < n; i++) {
        if (folder == SIZE_MAX || old[i].folder == folder) {
            (void)paths_add(h, &old[i]);
        }
    }
    paths_sort(h);
}

/* Return the file that goes furthest among those that no history has. */
static const struct history_file *
find_last(const struct histories *all, const struct history_file *old, size_t n)
{
    const struct history_file *last = NULL;

    for (const struct history_file *f = old; f < old + n; f++) {
        if (paths_with(all, 0, f, NO_HISTORY) == NO_HISTORY &&
            (last == NULL || f->f.to.revision > last->f.to.revision ||
             (f->f.to.revision == last->f.to.revision &&
              f->f.is_base <= last->f.is_base))) {
            last = f;
        }
    }
    return last;
}

static void group_old_files(struct histories *all, size_t first,
                            const struct history_file *old, size_t n)
{
    const struct history_file *last = find_last(all, old, n);
    bool is_split = false; /* a member has folders like ID-2 and ID-3 */

    for (size_t i = 0; i < n; i++) {
        const char *name = all->folders[old[i].folder].name;

        is_split |= strchr(name + archive_folder_len(name), '-') != NULL;
    }
    for (size_t i = first; last != NULL && !is_split && i < all->n; i++) {
        struct archive_history *h = &all->items[i];

        if (continues_old(all, h, old, n, last)) {
            add_old_files(h, old, n, SIZE_MAX);
            h->last =
                last->f.to.revision > h->last->f.to.revision ? last : h->last;
        }
    }
    while ((last = find_last(all, old, n)) != NULL) {
        add_old_files(paths_new(all, last), old, n,
                      is_split ? last->folder : SIZE_MAX);
    }
}

/* --- all files --- */

/* Sort by cluster, the new form first, and then as in a history. */
static int order_of_files(const void *a, const void *b)
{
    const struct history_file *x = a;
    const struct history_file *y = b;

    return x->home != y->home ? (x->home > y->home) - (x->home < y->home)
           : x->f.is_old != y->f.is_old ? x->f.is_old - y->f.is_old
                                        : history_files_order(a, b);
}

static void group_cluster(struct histories *all, struct history_file *files,
                          size_t n)
{
    size_t first = all->n;
    size_t n_new = 0;
    size_t n_named = 0;

    for (size_t i = 0; i < n; i++) {
        n_new += !files[i].f.is_old;
        n_named += files[i].is_named;
    }
    paths_find(all, files, n_new);
    for (size_t i = first; n_named < n && i < all->n; i++) {
        all->items[i].is_named = continues_named(&all->items[i], files, n_new);
    }
    join_across_gaps(all, first);
    group_old_files(all, first, files + n_new, n - n_new);
    for (size_t i = first; i < all->n; i++) {
        find_ends(&all->items[i]);
        all->items[i].is_named |= all->items[i].last->is_named;
    }
}

void histories_group(struct histories *all)
{
    if (all->n_files > 0) {
        qsort(all->files, all->n_files, sizeof(*all->files), order_of_files);
    }
    for (size_t first = 0, i = 0; i < all->n_files; i++) {
        all->files[i].index = i;
        if (i + 1 == all->n_files ||
            all->files[i + 1].home != all->files[i].home) {
            group_cluster(all, all->files + first, i + 1 - first);
            first = i + 1;
        }
    }
}
