/* Finds the runs of each cluster (see timelines.h).
 *
 * We treat a cluster as a graph, with points as its nodes and files as its
 * edges. A run consists of everything that we reach by walking backwards from a
 * tip, like a branch in git.
 *
 * Usually one file begins where another one ends, so we only need their names.
 * But each member cuts its files at different points, so a file can also begin
 * or end in the middle of another file. If no name matches one end of a file,
 * we call that point *loose*. We open only the files that may contain a loose
 * point. */

#include "src/archive/timelines.h"

#include <stdlib.h>

#include "src/archive/legacy_format.h"
#include "src/base/alloc.h"

/* A point at which a file begins or ends. */
struct joint {
    struct point at;
    size_t edge; /* index of the file in graph.edges */
    bool is_end; /* the file ends here */
    /* In graph.loose, we have found this point inside another file. In
     * graph.ends, the current walk has already been here. */
    bool is_taken;
};

struct joints {
    struct joint *items; /* sorted by their points */
    size_t n;
    size_t cap;
};

struct graph {
    struct runs *all;
    /* The first n_files edges are the files. When we find a loose point inside
     * a file, we add two more edges: one from the start of the file to that
     * point, and one from there to the end. The second edge has no `source`. */
    struct run_files edges;
    size_t n_files;
    struct joints loose;
    struct joints ends; /* the end point of every edge */
};

static int compare_u64(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static bool has_lines(const struct archive_file *f)
{
    return !point_equal(f->from, f->to);
}

/* Return whether `p` may lie strictly inside `f`. We would have to read the
 * file to be sure. */
static bool may_have_inside(const struct archive_file *f, struct point p)
{
    return has_lines(f) && !f->is_old && f->from.revision <= p.revision &&
           p.revision <= f->to.revision && !point_equal(f->from, p) &&
           !point_equal(f->to, p);
}

/* --- lists of files and runs --- */

void run_files_add(struct run_files *files, struct run_file file)
{
    files->items = xgrow(files->items, &files->cap, files->n + 1, sizeof(file));
    files->items[files->n++] = file;
}

static int compare_files(const void *a, const void *b)
{
    const struct archive_file *x = &((const struct run_file *)a)->f;
    const struct archive_file *y = &((const struct run_file *)b)->f;

    if (x->from.revision != y->from.revision) {
        return compare_u64(x->from.revision, y->from.revision);
    }
    if (x->until != y->until) {
        return x->until < y->until ? -1 : 1;
    }
    return strcmp(x->name, y->name);
}

void run_files_sort(struct run_files *files)
{
    if (files->n > 0) {
        qsort(files->items, files->n, sizeof(*files->items), compare_files);
    }
}

size_t run_files_find(const struct run_files *sorted, uint64_t revision)
{
    size_t lo = 0;

    for (size_t hi = sorted->n; lo < hi;) {
        size_t middle = lo + (hi - lo) / 2;

        if (sorted->items[middle].f.from.revision < revision) {
            lo = middle + 1;
        } else {
            hi = middle;
        }
    }
    return lo;
}

void run_files_read_ahead(const struct run_files *files, struct objstore *d)
{
    const char **names = xcalloc(files->n + 1, sizeof(*names));
    size_t n = 0;

    for (size_t i = 0; i < files->n; i++) {
        if (!files->items[i].f.is_base && !files->items[i].f.is_cut) {
            names[n++] = files->items[i].f.name;
        }
    }
    objstore_read_ahead(d, names, n);
    xfree(names);
}

void runs_add(struct runs *all, struct run run)
{
    ASSERT(run.files.n > 0);
    ASSERT(run.last != nullptr);
    run_files_sort(&run.files);
    all->items = xgrow(all->items, &all->cap, all->n + 1, sizeof(run));
    all->items[all->n++] = run;
}

void run_set_add(struct run_set *set, const struct run *run)
{
    set->items =
        xgrow(set->items, &set->cap, set->n + 1, sizeof(const struct run *));
    set->items[set->n++] = run;
}

void run_set_remove(struct run_set *set, const struct run *run)
{
    size_t n = 0;

    for (size_t i = 0; i < set->n; i++) {
        if (set->items[i] != run) {
            set->items[n++] = set->items[i];
        }
    }
    set->n = n;
}

bool run_set_has(const struct run_set *set, const struct run *run)
{
    for (size_t i = 0; i < set->n; i++) {
        if (set->items[i] == run) {
            return true;
        }
    }
    return false;
}

void run_set_release(struct run_set *set)
{
    xfree(set->items);
    *set = (struct run_set){};
}

/* --- looking up points --- */

static int compare_points(struct point a, struct point b)
{
    if (a.revision != b.revision) {
        return compare_u64(a.revision, b.revision);
    }
    return compare_u64(a.sum, b.sum);
}

static int compare_joints(const void *a, const void *b)
{
    const struct joint *x = a;
    const struct joint *y = b;
    int order = compare_points(x->at, y->at);

    return order != 0 ? order : compare_u64(x->edge, y->edge);
}

static void joints_add(struct joints *j, struct point at, size_t edge,
                       bool is_end)
{
    j->items = xgrow(j->items, &j->cap, j->n + 1, sizeof(*j->items));
    j->items[j->n++] = (struct joint){.at = at, .edge = edge, .is_end = is_end};
}

static void joints_sort(struct joints *j)
{
    if (j->n > 0) {
        qsort(j->items, j->n, sizeof(*j->items), compare_joints);
    }
}

/* Return the index of the first joint at `p` or after it. */
static size_t joints_find(const struct joints *j, struct point p)
{
    size_t lo = 0;

    for (size_t hi = j->n; lo < hi;) {
        size_t middle = lo + (hi - lo) / 2;

        if (compare_points(j->items[middle].at, p) < 0) {
            lo = middle + 1;
        } else {
            hi = middle;
        }
    }
    return lo;
}

static size_t joints_from(const struct joints *j, uint64_t revision)
{
    return joints_find(j, (struct point){.revision = revision});
}

static bool joint_is_at(const struct joints *j, size_t i, struct point p)
{
    return i < j->n && point_equal(j->items[i].at, p);
}

static bool joints_have(const struct joints *j, struct point p)
{
    return joint_is_at(j, joints_find(j, p), p);
}

static bool file_has_point(struct catalog *c, const struct run_file *file,
                           struct point p)
{
    struct file_lines lines;
    struct line line;

    file_lines_open(&lines, c->objstore, &file->f);
    while (!point_equal(lines.at, p) && lines.at.revision <= p.revision &&
           file_lines_next(&lines, &line)) {
    }
    catalog_close_file(c, file->source, &lines);
    catalog_note_doubt(c, lines.rc, file->source->is_locked);
    return point_equal(lines.at, p);
}

bool run_has_point(const struct runs *all, const struct run *run,
                   struct point p)
{
    const struct run_file *files = run->files.items;

    for (size_t i = 0; i < run->files.n; i++) {
        if (point_equal(files[i].f.from, p) || point_equal(files[i].f.to, p)) {
            return true;
        }
    }
    for (size_t i = 0; i < run->files.n && all->catalog->rc == 0; i++) {
        if (may_have_inside(&files[i].f, p) &&
            file_has_point(all->catalog, &files[i], p)) {
            return true;
        }
    }
    return false;
}

/* --- linking loose points --- */

/* Return a copy of `file` that is cut off at the point `p`. `until` becomes its
 * end time. */
static struct run_file cut_at(struct run_file file, struct point p,
                              int64_t until)
{
    file.f.is_cut = true;
    file.f.to = p;
    file.f.until = until;
    return file;
}

/* We have found the loose point `p` inside `file`. Add edges that connect it
 * with both ends of the file. */
static void link_point(struct graph *g, struct run_file file, struct point p)
{
    ASSERT(file.source != nullptr);
    ASSERT(joints_have(&g->loose, p));
    run_files_add(&g->edges, cut_at(file, p, 0));
    run_files_add(&g->edges,
                  (struct run_file){.f = {.from = p, .to = file.f.to}});
    for (size_t i = joints_find(&g->loose, p); joint_is_at(&g->loose, i, p);
         i++) {
        g->loose.items[i].is_taken = true;
    }
}

static void find_loose_points(struct graph *g)
{
    struct joints left = {};
    struct joints reached = {};

    for (size_t i = 0; i < g->n_files; i++) {
        const struct archive_file *f = &g->edges.items[i].f;

        if (has_lines(f)) {
            joints_add(&left, f->from, i, false);
            joints_add(&reached, f->to, i, true);
        }
    }
    joints_sort(&left);
    joints_sort(&reached);
    for (size_t i = 0; i < g->n_files; i++) {
        const struct archive_file *f = &g->edges.items[i].f;
        bool has_past = f->from.sum != 0 && !point_is_first(f->from);

        if (!joints_have(&left, f->to)) {
            joints_add(&g->loose, f->to, i, true);
        }
        if (has_lines(f) && has_past && !joints_have(&reached, f->from)) {
            joints_add(&g->loose, f->from, i, false);
        }
    }
    joints_sort(&g->loose);
    xfree(left.items);
    xfree(reached.items);
}

/* A process may write a base while it is in the middle of `file`. Connect such
 * bases with the file. We need not read it, because everything that one process
 * writes belongs to the same history. */
static void link_own_bases(struct graph *g, struct run_file file)
{
    const struct catalog_folder *folder = file.source->folder;
    size_t end = joints_from(&g->loose, file.f.to.revision);

    for (size_t i = joints_from(&g->loose, file.f.from.revision + 1); i < end;
         i++) {
        const struct joint *j = &g->loose.items[i];
        const struct catalog_file *other = g->edges.items[j->edge].source;

        if (other->f.is_base && other->folder == folder &&
            !folder->has_two_writers) {
            link_point(g, file, j->at);
        }
    }
}

static bool may_have_loose_point(const struct graph *g,
                                 const struct archive_file *f)
{
    size_t end = joints_from(&g->loose, f->to.revision + 1);

    for (size_t i = joints_from(&g->loose, f->from.revision);
         has_lines(f) && i < end; i++) {
        const struct joint *j = &g->loose.items[i];

        if (!j->is_taken && may_have_inside(f, j->at)) {
            return true;
        }
    }
    return false;
}

static void link_by_reading(struct graph *g, struct run_file file)
{
    struct catalog *c = g->all->catalog;
    struct file_lines lines;
    struct line line;

    file_lines_open(&lines, c->objstore, &file.f);
    while (file_lines_next(&lines, &line)) {
        if (!line.is_followed && may_have_inside(&file.f, lines.at) &&
            joints_have(&g->loose, lines.at)) {
            link_point(g, file, lines.at);
        }
    }
    catalog_close_file(c, file.source, &lines);
    catalog_note_doubt(c, lines.rc, file.source->is_locked);
}

/* We cannot read the file `locked`, so we assume that it contains every
 * unmatched end point within its range of revisions. Otherwise each restart in
 * that period would look like a fork. We refuse any answer that would depend on
 * this guess (see replayer.is_unproven). */
static void link_unproven(struct graph *g, struct run_file locked)
{
    size_t first = joints_from(&g->loose, locked.f.from.revision);
    size_t end = joints_from(&g->loose, locked.f.to.revision);

    ASSERT(locked.source->is_locked);
    for (size_t i = first; i < end; i++) {
        struct joint *j = &g->loose.items[i];
        struct run_file link = {.f = {.from = j->at, .to = locked.f.to}};

        if (j->is_end && !j->is_taken) {
            j->is_taken = true;
            g->edges.items[j->edge].source->is_unproven = true;
            run_files_add(&g->edges, link);
        }
    }
}

static void link_loose_points(struct graph *g)
{
    struct run_files to_read = {};

    for (size_t i = 0; i < g->n_files; i++) {
        link_own_bases(g, g->edges.items[i]);
    }
    for (size_t i = 0; i < g->n_files; i++) {
        if (may_have_loose_point(g, &g->edges.items[i].f)) {
            run_files_add(&to_read, g->edges.items[i]);
        }
    }
    run_files_read_ahead(&to_read, g->all->catalog->objstore);
    for (size_t i = 0; i < to_read.n && g->all->catalog->rc == 0; i++) {
        link_by_reading(g, to_read.items[i]);
    }
    for (size_t i = 0; i < to_read.n; i++) {
        if (to_read.items[i].source->is_locked) {
            link_unproven(g, to_read.items[i]);
        }
    }
    xfree(to_read.items);
}

/* --- walking back from a tip --- */

/* Add the files that end at `p` to the run, and queue their starting points in
 * `todo`. */
static void visit(struct graph *g, struct run *run, struct point p,
                  struct joints *todo)
{
    bool is_reached = false;

    for (size_t i = joints_find(&g->ends, p); joint_is_at(&g->ends, i, p);
         i++) {
        struct joint *j = &g->ends.items[i];
        const struct run_file *edge = &g->edges.items[j->edge];

        if (j->is_taken) {
            return;
        }
        j->is_taken = true;
        if (edge->source != nullptr) {
            run_files_add(&run->files, *edge);
        }
        if (has_lines(&edge->f)) {
            joints_add(todo, edge->f.from, j->edge, false);
            is_reached = true;
        }
    }
    if (point_is_first(p) || (!is_reached && !point_is_first(run->first) &&
                              p.revision <= run->first.revision)) {
        run->first = p;
    }
}

static void walk_back(struct graph *g, struct run *run, struct point from)
{
    struct joints todo = {};

    visit(g, run, from, &todo);
    while (todo.n > 0) {
        visit(g, run, todo.items[--todo.n].at, &todo);
    }
    xfree(todo.items);
}

static void add_run(struct graph *g, const struct run_file *last)
{
    struct run run = {
        .first = last->f.to, .tip = last->f.to, .last = last->source};
    size_t end = joints_from(&g->ends, run.tip.revision + 1);

    walk_back(g, &run, run.tip);
    /* Pick up any bases that the walk has missed. A member may have written a
     * base before a fork, and then followed the other branch. That base is
     * valid for this run too. */
    for (size_t i = joints_from(&g->ends, run.first.revision); i < end; i++) {
        const struct joint *j = &g->ends.items[i];

        if (!j->is_taken && g->edges.items[j->edge].f.is_base &&
            run_has_point(g->all, &run, j->at)) {
            walk_back(g, &run, j->at);
        }
    }
    for (size_t i = 0; i < end; i++) {
        g->ends.items[i].is_taken = false;
    }
    runs_add(g->all, run);
}

static void add_runs(struct graph *g)
{
    for (size_t i = 0; i < g->edges.n; i++) {
        joints_add(&g->ends, g->edges.items[i].f.to, i, true);
    }
    joints_sort(&g->ends);
    for (size_t i = 0; i < g->loose.n; i++) {
        const struct joint *j = &g->loose.items[i];
        bool is_tip = j->is_end && !j->is_taken;

        if (is_tip && !joint_is_at(&g->loose, i + 1, j->at)) {
            add_run(g, &g->edges.items[j->edge]);
        }
    }
}

/* --- all clusters --- */

/* Add a file to `files`. A damaged file becomes two entries: the part that we
 * can read, and an empty entry at its end point. The second entry still shows
 * how far the cluster got. */
static void add_parts(struct run_files *files, struct catalog_file *source)
{
    struct run_file file = {source->f, source};

    if (source->is_damaged) {
        run_files_add(files, cut_at(file, source->good, source->good_until));
        file.f.from = file.f.to;
        file.f.since = file.f.until;
    }
    run_files_add(files, file);
}

static void add_cluster(struct runs *all, size_t cluster_index)
{
    const struct catalog *c = all->catalog;
    struct graph g = {.all = all};
    struct run_files old = {};
    size_t first_run = all->n;

    for (size_t i = cluster_index; i < c->n_folders; i++) {
        const struct catalog_folder *folder = &c->folders[i];

        for (size_t k = 0;
             folder->cluster_index == cluster_index && k < folder->n_files;
             k++) {
            add_parts(folder->is_old ? &old : &g.edges, &folder->files[k]);
        }
    }
    g.n_files = g.edges.n;
    find_loose_points(&g);
    link_loose_points(&g);
    add_runs(&g);
    legacy_add_runs(all, first_run, &old);
    xfree(old.items);
    xfree(g.edges.items);
    xfree(g.loose.items);
    xfree(g.ends.items);
}

void runs_find(struct catalog *c, struct runs *out)
{
    size_t n_damaged;

    *out = (struct runs){.catalog = c};
    legacy_measure_files(c);
    do {
        n_damaged = c->n_damaged;
        runs_release(out);
        for (size_t i = 0; i < c->n_folders; i++) {
            if (c->folders[i].cluster_index == i) {
                add_cluster(out, i);
            }
        }
    } while (c->n_damaged > n_damaged);
    runs_relate(out);
}

void runs_release(struct runs *all)
{
    for (size_t i = 0; i < all->n; i++) {
        xfree(all->items[i].files.items);
    }
    xfree(all->items);
    *all = (struct runs){.catalog = all->catalog};
}
