/* Decides to which history each file of an archive belongs. See histories.h.
 *
 * The files are taken from the last revision to the first. A file belongs to a
 * history if a file of that history has its last point. Usually the names show
 * this, and otherwise one file is read. If no history has its last revision,
 * the file may lie before a gap. In all other cases it ends a history of its
 * own.
 *
 * Files of the old form have no checksums. The folders of the members are one
 * history. But if a member has several folders, a machine may have been copied
 * or set back, and each folder is a history. */

#include <stdlib.h>

#include "src/archive/histories.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"

/* Number of files of a folder that are compared with a history whose own files
 * cannot decide. */
#define ENDS_MAX 16

/* The files of one cluster and form, in the order in which they are taken. */
struct grouping {
    struct histories *all;
    struct history_file **files;
    size_t n;
    struct history_file **starts; /* the same files, sorted by `from` */
    size_t first; /* index of the first history of the cluster */
};

static size_t home_of(const struct histories *all, const struct history_file *f)
{
    return all->folders[f->folder].home;
}

static int order_of_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int latest_first(const void *a, const void *b)
{
    const struct archive_file *x = &(*(struct history_file *const *)a)->f;
    const struct archive_file *y = &(*(struct history_file *const *)b)->f;
    int order = order_of_numbers(y->to.revision, x->to.revision);

    order = order != 0 ? order : x->is_base - y->is_base;
    order = order != 0 ? order
                       : order_of_numbers(y->from.revision, x->from.revision);
    order = order != 0 ? order : (y->until > x->until) - (y->until < x->until);
    return order != 0 ? order : strcmp(y->name, x->name);
}

static int earliest_first(const void *a, const void *b)
{
    const struct archive_file *x = &(*(struct history_file *const *)a)->f;
    const struct archive_file *y = &(*(struct history_file *const *)b)->f;
    int order = order_of_numbers(x->from.revision, y->from.revision);

    order = order != 0 ? order : (x->until > y->until) - (x->until < y->until);
    return order != 0 ? order : strcmp(x->name, y->name);
}

size_t history_files_find(struct history_file *const *files, size_t n,
                          uint64_t revision)
{
    size_t low = 0;

    while (low < n) {
        size_t middle = low + (n - low) / 2;

        if (files[middle]->f.from.revision < revision) {
            low = middle + 1;
        } else {
            n = middle;
        }
    }
    return low;
}

/* --- comparing points --- */

enum answer {
    ANSWER_NO,
    ANSWER_UNKNOWN, /* the file is damaged, or lacks the revision */
    ANSWER_YES,
};

/* Return whether a file leads through `p`. Reads the file if its name does not
 * show this. */
static enum answer leads_through(struct histories *all,
                                 const struct archive_file *f, struct point p)
{
    struct file_lines l;
    struct line line;

    if (p.sum != 0 && (point_equal(f->from, p) || point_equal(f->to, p))) {
        return ANSWER_YES;
    }
    if (p.sum == 0 || f->is_old || point_equal(f->from, f->to) ||
        p.revision < f->from.revision || p.revision > f->to.revision) {
        return ANSWER_UNKNOWN;
    }
    file_lines_open(&l, all->depot, f);
    while (!point_equal(l.at, p) && l.at.revision <= p.revision &&
           file_lines_next(&l, &line)) {
    }
    histories_close_file(all, &l);
    return point_equal(l.at, p) ? ANSWER_YES
           : f->from.revision < p.revision && (l.rc == 0 || l.rc == ERR_EOF)
               ? ANSWER_NO
               : ANSWER_UNKNOWN;
}

/* Return whether the files of a history lead through `p`. */
static enum answer find_point(struct histories *all,
                              struct history_file *const *files, size_t n,
                              size_t history, struct point p)
{
    enum answer found = ANSWER_UNKNOWN;

    for (size_t i = 0; i < n && p.sum != 0; i++) {
        if (files[i]->history == history && (point_equal(files[i]->f.from, p) ||
                                             point_equal(files[i]->f.to, p))) {
            return ANSWER_YES;
        }
    }
    /* The files that begin last have the fewest lines before the point. */
    for (size_t i = history_files_find(files, n, p.revision + 1); i-- > 0;) {
        const struct archive_file *f = &files[i]->f;
        enum answer a = files[i]->history == history ? leads_through(all, f, p)
                                                     : ANSWER_UNKNOWN;

        if (a == ANSWER_YES ||
            (a == ANSWER_NO && f->to.revision > p.revision)) {
            return a;
        }
        found = a == ANSWER_NO ? a : found;
    }
    return found;
}

bool histories_have_point(struct histories *all, size_t history, struct point p)
{
    const struct archive_history *h = &all->items[history];

    return find_point(all, h->files, h->n_files, history, p) == ANSWER_YES;
}

/* --- files of the new form --- */

static size_t add_history(struct histories *all, const struct history_file *f)
{
    all->items = xgrow(all->items, &all->cap, all->n + 1, sizeof(*all->items));
    all->items[all->n] =
        (struct archive_history){.first = f, .last = f, .parent = NO_HISTORY};
    return all->n++;
}

static void add_to_history(struct histories *all, struct history_file *f,
                           size_t history)
{
    struct archive_history *h = &all->items[history];
    const struct archive_file *first = &h->first->f;

    f->history = history;
    if (f->f.from.revision < first->from.revision ||
        (f->f.from.revision == first->from.revision && !f->f.is_base &&
         (first->is_base || point_is_first(f->f.from) ||
          (!point_is_first(first->from) && f->f.until <= first->until)))) {
        h->first = f;
    }
    if (f->f.to.revision > h->last->f.to.revision ||
        (!f->f.is_old && point_equal(f->f.from, h->last->f.to) &&
         !point_equal(f->f.from, f->f.to))) {
        h->last = f;
    }
}

/* Find the history that continues `f` by the names. At a fork, this is the one
 * of the same process, or else the one that was written first. */
static size_t find_by_name(const struct grouping *g,
                           const struct history_file *f)
{
    size_t found = NO_HISTORY;

    for (size_t i = history_files_find(g->starts, g->n, f->f.to.revision);
         i < g->n && g->starts[i]->f.from.revision == f->f.to.revision; i++) {
        const struct history_file *next = g->starts[i];

        if (next->history != NO_HISTORY && next->f.from.sum == f->f.to.sum) {
            if (next->folder == f->folder) {
                return next->history;
            }
            found = found == NO_HISTORY ? next->history : found;
        }
    }
    return found;
}

/* Find the history of the files of changes that a process wrote around its
 * base. They differ if the memory of a running machine was copied. */
static size_t find_by_folder(const struct grouping *g,
                             const struct history_file *base)
{
    size_t found = NO_HISTORY;

    for (size_t i = 0; i < g->n && g->files[i] != base; i++) {
        const struct history_file *f = g->files[i];

        if (f->folder == base->folder && !f->f.is_base &&
            f->f.from.revision <= base->f.to.revision) {
            if (found != NO_HISTORY && found != f->history) {
                return NO_HISTORY;
            }
            found = f->history;
        }
    }
    return found;
}

/* Return whether `f` can be from before the first file of `h`. A gap may be
 * within one revision, for example a seed that no member has written. */
static bool may_precede(const struct history_file *f,
                        const struct archive_history *h)
{
    const struct archive_file *next = &h->first->f;

    return !point_is_first(next->from) &&
           f->f.to.revision <= next->from.revision &&
           (f->folder == h->first->folder || next->until == 0 ||
            f->f.until <= next->until + HISTORY_OVERLAP_S);
}

/* Find the history that has the last point of `f`, or that ends within `f`. */
static size_t find_by_content(const struct grouping *g,
                              const struct history_file *f)
{
    struct histories *all = g->all;

    for (size_t i = g->first; i < all->n; i++) {
        struct point last = all->items[i].last->f.to;

        if (find_point(all, g->starts, g->n, i, f->f.to) == ANSWER_YES) {
            return i;
        }
        if (last.revision == f->f.to.revision &&
            leads_through(all, &f->f, last) == ANSWER_YES) {
            all->items[i].last = f; /* it has further steps */
            return i;
        }
    }
    return NO_HISTORY;
}

/* Return whether a file of another history has the first point of this one. No
 * gap can then precede it. */
static bool begins_in_other(const struct grouping *g, size_t history)
{
    struct point first = g->all->items[history].first->f.from;

    for (size_t i = 0; i < g->n; i++) {
        const struct history_file *f = g->files[i];

        if (f->history != history && !f->f.is_base &&
            leads_through(g->all, &f->f, first) == ANSWER_YES) {
            return true;
        }
    }
    return false;
}

static bool has_folder(const struct grouping *g, size_t history, size_t folder)
{
    for (size_t i = 0; i < g->n; i++) {
        if (g->files[i]->history == history && g->files[i]->folder == folder) {
            return true;
        }
    }
    return false;
}

/* Return whether a process that has written a history had other changes than
 * the process of `f`, at the end of one of its last files. */
static bool has_diverged(const struct grouping *g, const struct history_file *f,
                         size_t history)
{
    size_t n_tried = 0;

    for (size_t i = 0; i < g->n && n_tried < ENDS_MAX; i++) {
        struct point end = g->files[i]->f.to;

        if (g->files[i]->folder != f->folder) {
            continue;
        }
        n_tried++;
        for (size_t k = 0; k < g->n; k++) {
            const struct history_file *other = g->files[k];

            if (other->f.from.revision < end.revision &&
                end.revision < other->f.to.revision &&
                has_folder(g, history, other->folder) &&
                leads_through(g->all, &other->f, end) == ANSWER_NO) {
                return true;
            }
        }
    }
    return false;
}

/* Find a history that does not contradict `f`, because its files with this
 * revision are missing or damaged: that of the same process, or else the
 * nearest one. Otherwise begin a new history. */
static size_t find_after_gap(const struct grouping *g,
                             const struct history_file *f)
{
    struct histories *all = g->all;
    uint64_t nearest = UINT64_MAX;
    size_t found = NO_HISTORY;

    for (size_t i = g->first; i < all->n; i++) {
        uint64_t first = all->items[i].first->f.from.revision;

        if (find_point(all, g->starts, g->n, i, f->f.to) != ANSWER_UNKNOWN ||
            (first >= f->f.to.revision &&
             (!may_precede(f, &all->items[i]) || begins_in_other(g, i)))) {
            continue;
        }
        if (has_folder(g, i, f->folder)) {
            return i;
        }
        if (first < nearest && !has_diverged(g, f, i)) {
            nearest = first;
            found = i;
        }
    }
    return found != NO_HISTORY ? found : add_history(all, f);
}

typedef size_t history_finder(const struct grouping *g,
                              const struct history_file *f);

/* Give a history to those of the files [first, end) for which `find` knows one.
 * Returns whether there was any. */
static bool assign_files(const struct grouping *g, size_t first, size_t end,
                         history_finder *find)
{
    bool has_found = false;

    for (size_t i = first; i < end; i++) {
        struct history_file *f = g->files[i];
        const struct history_file *twin = g->files[i - (i > first)];

        if (f->history != NO_HISTORY) {
            continue;
        }
        /* A quiet cluster has many files with the same point. */
        size_t h = twin != f && twin->folder == f->folder &&
                           point_equal(twin->f.to, f->f.to)
                       ? twin->history
                       : find(g, f);

        if (h != NO_HISTORY) {
            add_to_history(g->all, f, h);
            has_found = true;
        }
    }
    return has_found;
}

/* Group the files [first, end), which end at the same revision. Their names do
 * not show the order of the steps there, so each file waits until the others
 * have shown all that they can. */
static void group_revision(const struct grouping *g, size_t first, size_t end)
{
    if (g->files[first]->f.is_base) {
        (void)assign_files(g, first, end, find_by_folder);
    }
    while (first < end) {
        if (g->files[first]->history != NO_HISTORY) {
            first++;
        } else if (!assign_files(g, first, end, find_by_name) &&
                   !assign_files(g, first, end, find_by_content)) {
            (void)assign_files(g, first, first + 1, find_after_gap);
        }
    }
}

static void group_new_files(const struct grouping *g)
{
    for (size_t first = 0, i = 1; i <= g->n; i++) {
        const struct archive_file *f = &g->files[first]->f;

        if (i == g->n || g->files[i]->f.to.revision != f->to.revision ||
            g->files[i]->f.is_base != f->is_base) {
            group_revision(g, first, i);
            first = i;
        }
    }
}

/* --- files of the old form --- */

/* Return whether a member has several folders, which were named ID-2, ID-3. */
static bool has_several_pasts(const struct grouping *g)
{
    for (size_t i = 0; i < g->n; i++) {
        const char *name = g->all->folders[g->files[i]->folder].name;

        if (strchr(name + archive_folder_len(name), '-') != NULL) {
            return true;
        }
    }
    return false;
}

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

/* Return a file of changes that has `revision`, and is in this history or, for
 * NO_HISTORY, in none yet. */
static const struct archive_file *file_with(const struct histories *all,
                                            size_t home, size_t history,
                                            uint64_t revision)
{
    const struct archive_file *found = NULL;

    for (size_t i = 0; i < all->n_files; i++) {
        const struct history_file *f = &all->files[i];

        if (f->history == history && home_of(all, f) == home &&
            f->f.from.revision < revision && revision <= f->f.to.revision &&
            (found == NULL || f->f.from.revision < found->from.revision)) {
            found = &f->f;
        }
    }
    return found;
}

/* Return whether a history of the new form continues the old files that end
 * with `last`. During an upgrade, members write both forms at the same time. */
static bool continues_old(struct histories *all, size_t history,
                          const struct history_file *last)
{
    const struct archive_history *h = &all->items[history];
    uint64_t to = min_u64(last->f.to.revision, h->last->f.to.revision);
    size_t home = home_of(all, last);
    const struct archive_file *a = file_with(all, home, NO_HISTORY, to);
    const struct archive_file *b = file_with(all, home, history, to);

    if (a == NULL || b == NULL) {
        /* One of the forms has no change at this revision. */
        return may_precede(last, h) ||
               last->f.to.revision == h->last->f.to.revision;
    }
    uint64_t from = max_u64(a->from.revision, b->from.revision);

    return sum_between(all, a, from, to) == sum_between(all, b, from, to);
}

static void group_old_files(const struct grouping *g)
{
    struct histories *all = g->all;
    size_t *of_folder = xcalloc(all->n_folders, sizeof(*of_folder));
    bool is_split = has_several_pasts(g);
    size_t history = NO_HISTORY;

    for (size_t i = all->n; !is_split && g->n > 0 && i-- > g->first;) {
        history = history == NO_HISTORY && continues_old(all, i, g->files[0])
                      ? i
                      : history;
    }
    for (size_t i = 0; i < g->n; i++) {
        struct history_file *f = g->files[i];

        if (is_split ? of_folder[f->folder] == 0 : history == NO_HISTORY) {
            history = add_history(all, f);
            of_folder[f->folder] = history + 1;
        }
        add_to_history(all, f, is_split ? of_folder[f->folder] - 1 : history);
    }
    xfree(of_folder);
}

/* --- all files --- */

static void select_files(struct grouping *g, size_t home, bool is_old)
{
    g->n = 0;
    for (size_t i = 0; i < g->all->n_files; i++) {
        struct history_file *f = &g->all->files[i];

        if (home_of(g->all, f) == home && f->f.is_old == is_old) {
            g->files[g->n] = g->starts[g->n] = f;
            g->n++;
        }
    }
    qsort(g->files, g->n, sizeof(*g->files), latest_first);
    qsort(g->starts, g->n, sizeof(*g->starts), earliest_first);
}

void histories_group(struct histories *all)
{
    struct grouping g = {.all = all,
                         .files = xcalloc(all->n_files + 1, sizeof(*g.files)),
                         .starts = xcalloc(all->n_files + 1, sizeof(*g.files))};

    for (size_t home = 0; home < all->n_folders; home++) {
        if (all->folders[home].home == home) {
            g.first = all->n;
            select_files(&g, home, false);
            group_new_files(&g);
            select_files(&g, home, true);
            group_old_files(&g);
        }
    }
    for (size_t i = 0; i < all->n; i++) {
        struct archive_history *h = &all->items[i];

        for (size_t k = 0; k < all->n_files; k++) {
            if (all->files[k].history == i) {
                g.files[h->n_files++] = &all->files[k];
            }
        }
        qsort(g.files, h->n_files, sizeof(*g.files), earliest_first);
        h->files = xcalloc(h->n_files, sizeof(*h->files));
        memcpy(h->files, g.files, h->n_files * sizeof(*h->files));
    }
    xfree(g.files);
    xfree(g.starts);
}
