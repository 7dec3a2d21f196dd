/* First puts each file into one *strand*: a series of files without a gap, of
 * which each one ends within a later one. Then extends each strand backwards by
 * what it shares with the others. Usually the names show all this, and a file
 * is only read where they do not. */

#include "src/archive/paths.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"

/* Files sorted by history_files_order, or only those of them in a strand. */
struct file_set {
    const struct history_file *files;
    size_t n;
    size_t strand; /* 0: any */
};

struct strand {
    const struct history_file *last;
    uint64_t first; /* lowest revision */
};

struct tracing {
    struct histories *all;
    struct history_file *files;
    size_t n;
    struct history_file **by_end; /* the same files, the latest end first */
    struct strand *strands;       /* counted from 1 */
    size_t n_strands;
};

/* --- the files of a history --- */

static int order_of_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int history_files_order(const void *a, const void *b)
{
    const struct archive_file *x = &((const struct history_file *)a)->f;
    const struct archive_file *y = &((const struct history_file *)b)->f;
    int order = order_of_numbers(x->from.revision, y->from.revision);

    order = order != 0 ? order : (x->until > y->until) - (x->until < y->until);
    return order != 0 ? order : strcmp(x->name, y->name);
}

static int latest_end_first(const void *a, const void *b)
{
    const struct history_file *x = *(struct history_file *const *)a;
    const struct history_file *y = *(struct history_file *const *)b;
    int order = order_of_numbers(y->f.to.revision, x->f.to.revision);

    order = order != 0 ? order : x->f.is_base - y->f.is_base;
    return order != 0 ? order : history_files_order(y, x);
}

size_t history_files_find(const struct history_file *files, size_t n,
                          uint64_t revision)
{
    size_t low = 0;

    while (low < n) {
        size_t middle = low + (n - low) / 2;

        if (files[middle].f.from.revision < revision) {
            low = middle + 1;
        } else {
            n = middle;
        }
    }
    return low;
}

struct archive_history *paths_new(struct histories *all,
                                  const struct history_file *last)
{
    all->items = xgrow(all->items, &all->cap, all->n + 1, sizeof(*all->items));
    all->items[all->n] = (struct archive_history){
        .up_to = xcalloc(all->n_files, sizeof(uint64_t)),
        .last = last,
        .parent = NO_HISTORY,
        .origin = NO_HISTORY};
    return &all->items[all->n++];
}

void paths_remove(struct histories *all, size_t history)
{
    struct archive_history *h = &all->items[history];

    xfree(h->dir);
    xfree(h->files);
    xfree(h->up_to);
    memmove(h, h + 1, (--all->n - history) * sizeof(*h));
}

bool paths_add(struct archive_history *h, const struct history_file *f)
{
    uint64_t up_to = f->f.is_cut ? f->f.to.revision : WHOLE_FILE;

    if (up_to <= h->up_to[f->index]) {
        return false;
    }
    h->up_to[f->index] = up_to;
    h->files = xgrow(h->files, &h->cap, h->n_files + 1, sizeof(*f));
    h->files[h->n_files++] = *f;
    return true;
}

void paths_sort(struct archive_history *h)
{
    qsort(h->files, h->n_files, sizeof(*h->files), history_files_order);
}

uint64_t *paths_reach(const struct histories *all,
                      const struct archive_history *h)
{
    uint64_t *reach = xcalloc(all->n_folders, sizeof(*reach));

    for (const struct history_file *f = h->files; f < h->files + h->n_files;
         f++) {
        reach[f->folder] = max_u64(reach[f->folder], f->f.to.revision);
    }
    return reach;
}

/* --- looking for a point --- */

enum answer {
    ANSWER_UNKNOWN, /* files are damaged or missing */
    ANSWER_NO,
    ANSWER_YES,
};

static bool is_named_by(const struct archive_file *f, struct point p)
{
    return p.sum != 0 && (point_equal(f->from, p) || point_equal(f->to, p));
}

/* Return whether a file leads through `p`. Reads it only if that is needed. */
static enum answer leads_through(struct histories *all,
                                 const struct archive_file *f, struct point p)
{
    struct file_lines l;
    struct line line;

    if (is_named_by(f, p) || p.sum == 0 || f->is_old) {
        return is_named_by(f, p) ? ANSWER_YES : ANSWER_UNKNOWN;
    }
    if (point_equal(f->from, f->to) || p.revision < f->from.revision ||
        p.revision > f->to.revision) {
        return ANSWER_NO;
    }
    file_lines_open(&l, all->depot, f);
    while (!point_equal(l.at, p) && l.at.revision <= p.revision &&
           file_lines_next(&l, &line)) {
    }
    histories_close_file(all, &l);
    return point_equal(l.at, p)           ? ANSWER_YES
           : l.rc == 0 || l.rc == ERR_EOF ? ANSWER_NO
                                          : ANSWER_UNKNOWN;
}

static bool is_in(struct file_set s, size_t i)
{
    return s.strand == 0 || s.files[i].strand == s.strand;
}

/* Return whether the files lead through `p`. ANSWER_NO means that they have the
 * change of its revision, and then other points. */
static enum answer find_point(struct histories *all, struct file_set s,
                              struct point p)
{
    size_t end = history_files_find(s.files, s.n, p.revision + 1);
    bool is_damaged = false;
    bool has_change = false;

    for (size_t i = end; i-- > 0;) {
        if (is_in(s, i) && is_named_by(&s.files[i].f, p)) {
            return ANSWER_YES;
        }
    }
    /* The files that begin last have the fewest lines before the point. */
    for (size_t i = end; i-- > 0;) {
        const struct archive_file *f = &s.files[i].f;

        if (is_in(s, i) && f->to.revision >= p.revision) {
            enum answer a = leads_through(all, f, p);
            bool is_no = a == ANSWER_NO && f->from.revision < p.revision;

            if (a == ANSWER_YES || (is_no && f->to.revision > p.revision)) {
                return a;
            }
            is_damaged |= a == ANSWER_UNKNOWN;
            has_change |= is_no;
        }
    }
    return has_change && !is_damaged ? ANSWER_NO : ANSWER_UNKNOWN;
}

bool histories_have_point(struct histories *all, size_t history, struct point p)
{
    const struct archive_history *h = &all->items[history];

    return find_point(all, (struct file_set){h->files, h->n_files, 0}, p) ==
           ANSWER_YES;
}

/* Return whether two files overlap, but neither has the end of the other. */
static bool files_differ(struct histories *all, const struct archive_file *f,
                         const struct archive_file *g)
{
    uint64_t from = max_u64(f->from.revision, g->from.revision);
    uint64_t to = min_u64(f->to.revision, g->to.revision);

    return from <= to &&
           (from < to || leads_through(all, f, g->from) == ANSWER_YES ||
            leads_through(all, g, f->from) == ANSWER_YES) &&
           leads_through(all, f, g->to) == ANSWER_NO &&
           leads_through(all, g, f->to) == ANSWER_NO;
}

/* Return whether `f` ends after the state of `base`, by revision or by time. */
static bool ends_after(const struct archive_file *f,
                       const struct archive_file *base)
{
    return f->to.revision != base->to.revision
               ? f->to.revision > base->to.revision
               : !f->is_base && base->until != 0 &&
                     f->until > base->until + HISTORY_OVERLAP_S;
}

/* Return whether a strand of `h` begins before `base` and ends after it, but
 * lacks its point. A strand has no gap, so no lost step can explain that. */
static bool bypasses(struct histories *all, const struct archive_history *h,
                     const struct archive_file *base)
{
    const struct history_file *end = h->files + h->n_files;
    struct point p = base->to;
    bool goes_past = false;

    for (const struct history_file *f = h->files;
         f < end && f->f.from.revision < p.revision; f++) {
        for (const struct history_file *next = f;
             !goes_past && f->f.to.revision >= p.revision && next < end;
             next++) {
            goes_past = next->strand == f->strand && ends_after(&next->f, base);
        }
    }
    return goes_past &&
           find_point(all, (struct file_set){h->files, h->n_files, 0}, p) ==
               ANSWER_NO;
}

/* Return whether `f` proves that it is from another fork than `h`. */
static bool differs_from(struct histories *all, const struct history_file *f,
                         const struct archive_history *h)
{
    bool does = f->f.is_base && bypasses(all, h, &f->f);

    for (size_t i = 0; !does && i < h->n_files &&
                       h->files[i].f.from.revision <= f->f.to.revision;
         i++) {
        does = files_differ(all, &f->f, &h->files[i].f);
    }
    return does;
}

bool paths_differ(struct histories *all, const struct archive_history *a,
                  const struct archive_history *b)
{
    size_t n =
        history_files_find(a->files, a->n_files, b->last->f.to.revision + 1);

    for (const struct history_file *f = a->files; f < a->files + n; f++) {
        if (b->up_to[f->index] != WHOLE_FILE && differs_from(all, f, b)) {
            return true;
        }
    }
    return false;
}

/* --- strands --- */

/* Return the strand that continues `f` by the names, or 0. At a fork, this is
 * that of the same process, or else the one that was written first. */
static size_t strand_by_name(const struct tracing *t,
                             const struct history_file *f)
{
    const struct history_file *end = t->files + t->n;
    size_t found = 0;

    for (const struct history_file *next =
             t->files + history_files_find(t->files, t->n, f->f.to.revision);
         next < end && next->f.from.revision == f->f.to.revision; next++) {
        if (next->strand != 0 && next->f.from.sum == f->f.to.sum) {
            if (next->folder == f->folder) {
                return next->strand;
            }
            found = found == 0 ? next->strand : found;
        }
    }
    return found;
}

/* Return the strand of the changes that a process wrote around its base, or 0.
 * There are several if the memory of a running machine was copied. */
static size_t strand_by_folder(const struct tracing *t,
                               const struct history_file *base)
{
    size_t found = 0;

    for (size_t i = 0; t->by_end[i]->f.to.revision > base->f.to.revision; i++) {
        const struct history_file *f = t->by_end[i];

        if (f->folder == base->folder &&
            f->f.from.revision <= base->f.to.revision) {
            if (found != 0 && found != f->strand) {
                return 0;
            }
            found = f->strand;
        }
    }
    return found;
}

static void find_strands(struct tracing *t)
{
    for (size_t i = 0; i < t->n; i++) {
        struct history_file *f = t->by_end[i];
        const struct history_file *next = t->by_end[i - (i > 0)];
        /* A quiet cluster has many files with the same point. */
        size_t s = next->folder == f->folder && point_equal(next->f.to, f->f.to)
                       ? next->strand
                       : 0;

        s = s != 0 ? s : strand_by_name(t, f);
        s = s != 0 || !f->f.is_base ? s : strand_by_folder(t, f);
        for (size_t k = 1; s == 0 && k <= t->n_strands; k++) {
            struct file_set set = {t->files, t->n, k};

            if (t->strands[k].first <= f->f.to.revision &&
                find_point(t->all, set, f->f.to) == ANSWER_YES) {
                s = k;
            }
        }
        if (s == 0) {
            s = ++t->n_strands;
            t->strands[s] = (struct strand){f, UINT64_MAX};
        }
        f->strand = s;
        t->strands[s].first = min_u64(t->strands[s].first, f->f.from.revision);
    }
}

/* --- from a strand to a history --- */

/* Return the last point of a strand at which a file of `h` begins. */
static struct point find_junction(const struct tracing *t,
                                  const struct archive_history *h, size_t s)
{
    uint64_t limit = t->strands[s].last->f.to.revision;
    struct point junction = {0};
    struct point tried = {0};

    for (size_t i =
             history_files_find(h->files, h->n_files, t->strands[s].first);
         i < h->n_files && h->files[i].f.from.revision <= limit; i++) {
        if (h->files[i].strand != s &&
            !point_equal(h->files[i].f.from, tried)) {
            tried = h->files[i].f.from;
            enum answer a =
                find_point(t->all, (struct file_set){t->files, t->n, s}, tried);

            junction = a == ANSWER_YES ? tried : junction;
            limit = a == ANSWER_NO ? tried.revision : limit;
        }
    }
    return junction;
}

/* Return whether the process of `f` has written a later file of `h`. `reach` is
 * from paths_reach. */
static bool is_followed(const struct archive_history *h, const uint64_t *reach,
                        const struct history_file *f)
{
    uint64_t end = f->f.to.revision;
    bool is = end < reach[f->folder];

    for (size_t i = 0; end == reach[f->folder] && i < h->n_files; i++) {
        const struct history_file *own = &h->files[i];

        is |= own->folder == f->folder && own->f.to.revision == end &&
              !own->f.is_cut && own->f.until > f->f.until;
    }
    return is;
}

/* Add the files of a strand from `junction` on that end within `h`. So does a
 * file before a gap, if its process has written a later one of `h`. Returns the
 * last shared point. */
static struct point add_ends(const struct tracing *t, struct archive_history *h,
                             size_t s, struct point junction,
                             const uint64_t *reach)
{
    size_t n_sorted = h->n_files;
    uint64_t limit = UINT64_MAX;
    bool has_fork = false;

    for (size_t i = t->n; i-- > 0 && t->by_end[i]->f.to.revision <= limit;) {
        const struct history_file *f = t->by_end[i];
        struct point end = f->f.to;

        if (f->strand != s || end.revision < junction.revision ||
            h->up_to[f->index] == WHOLE_FILE) {
            continue;
        }
        enum answer a =
            find_point(t->all, (struct file_set){h->files, n_sorted, 0}, end);
        bool is_own = a != ANSWER_YES && is_followed(h, reach, f);

        /* Unless a file proves a fork, `h` may only lack the last steps. */
        has_fork |= is_own && a == ANSWER_NO && differs_from(t->all, f, h);
        if (a == ANSWER_YES ||
            (is_own && (a == ANSWER_UNKNOWN || (!has_fork && !f->f.is_base)))) {
            (void)paths_add(h, f);
            junction = end.revision > junction.revision ? end : junction;
        }
        limit = a == ANSWER_NO ? end.revision : limit;
    }
    return junction;
}

/* Add the files of a strand up to the point `p`, and cut those that go on. */
static void add_up_to(const struct tracing *t, struct archive_history *h,
                      size_t s, struct point p)
{
    for (size_t i = 0; i < t->n && t->files[i].f.from.revision <= p.revision;
         i++) {
        struct history_file f = t->files[i];

        if (f.strand != s || h->up_to[f.index] >= p.revision) {
            continue;
        }
        if (f.f.to.revision < p.revision || point_equal(f.f.to, p) ||
            h->up_to[t->strands[s].last->index] == WHOLE_FILE) {
            (void)paths_add(h, &f);
        } else if (!point_equal(f.f.from, p) &&
                   leads_through(t->all, &f.f, p) == ANSWER_YES) {
            f.f.is_cut = true;
            f.f.to = p;
            f.f.until = f.f.since;
            (void)paths_add(h, &f);
        }
    }
}

/* Add what `h` shares with a strand. Returns whether that was anything new. */
static bool extend(const struct tracing *t, struct archive_history *h, size_t s)
{
    if (t->strands[s].first > h->last->f.to.revision) {
        return false; /* do not search `h` for each file after a gap */
    }
    uint64_t *reach = paths_reach(t->all, h);
    size_t n = h->n_files;

    add_up_to(t, h, s, add_ends(t, h, s, find_junction(t, h, s), reach));
    xfree(reach);
    if (h->n_files > n) {
        paths_sort(h);
    }
    return h->n_files > n;
}

static void trace(const struct tracing *t, size_t own)
{
    struct archive_history *h = paths_new(t->all, t->strands[own].last);

    for (size_t i = 0; i < t->n; i++) {
        if (t->files[i].strand == own) {
            (void)paths_add(h, &t->files[i]);
        }
    }
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (size_t s = 1; s <= t->n_strands; s++) {
            has_grown |= s != own && extend(t, h, s);
        }
    }
}

size_t paths_with(const struct histories *all, size_t first,
                  const struct history_file *f, size_t but)
{
    for (size_t i = first; i < all->n; i++) {
        if (i != but && all->items[i].up_to[f->index] == WHOLE_FILE) {
            return i;
        }
    }
    return NO_HISTORY;
}

/* Add a history for each strand that does not end within one. */
static void trace_rest(const struct tracing *t, size_t first)
{
    for (size_t s = 1; s <= t->n_strands; s++) {
        if (paths_with(t->all, first, t->strands[s].last, NO_HISTORY) ==
            NO_HISTORY) {
            trace(t, s);
        }
    }
}

void paths_find(struct histories *all, struct history_file *files, size_t n)
{
    struct tracing t = {.all = all,
                        .files = files,
                        .n = n,
                        .by_end = xcalloc(n + 1, sizeof(struct history_file *)),
                        .strands = xcalloc(n + 1, sizeof(*t.strands))};
    size_t first = all->n;

    for (size_t i = 0; i < n; i++) {
        t.by_end[i] = &files[i];
    }
    qsort(t.by_end, n, sizeof(struct history_file *), latest_end_first);
    find_strands(&t);
    trace_rest(&t, first);
    /* Names do not show the order of the steps at one revision, so a later
     * strand may have continued an earlier one. */
    for (size_t i = all->n; i-- > first;) {
        if (paths_with(all, first, all->items[i].last, i) != NO_HISTORY) {
            paths_remove(all, i);
        }
    }
    trace_rest(&t, first); /* what only a removed one has reached */
    xfree(t.by_end);
    xfree(t.strands);
}
