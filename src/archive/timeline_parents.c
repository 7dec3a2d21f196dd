/* Works out how the runs of an archive are related (see timelines.h). For each
 * run, we find its cluster, when it began and ended, which run came before it,
 * and which run it was restored from. */

#include <stdlib.h>

#include "src/archive/legacy_format.h"
#include "src/archive/timelines.h"

/* A running member archives each change within this many seconds. */
#define DELAY_S 5

/* Return the earlier of two times. 0 stands for an unknown time. */
static int64_t earlier_time(int64_t a, int64_t b)
{
    if (a == 0) {
        return b;
    }
    if (b == 0) {
        return a;
    }
    return a < b ? a : b;
}

/* --- clusters --- */

bool run_begins_empty(const struct run *run)
{
    if (run->files.items[0].f.is_old) {
        return run->first.revision <= REVISION_OF_NOTHING;
    }
    return point_equal(run->first, POINT_OF_NOTHING);
}

bool run_follows_gap(const struct run *run)
{
    if (run->files.items[0].f.is_old) {
        return run->previous != nullptr;
    }
    return !point_is_first(run->first);
}

bool run_same_cluster(const struct run *a, const struct run *b)
{
    return a->cluster_index == b->cluster_index && a->founding == b->founding;
}

/* Restoring the same state twice gives two clusters with the same id, which we
 * tell apart by their first revision. Return the highest first revision up to
 * `revision` among the clusters called `id`, or 0 if there is none. */
static uint64_t founding_at(const struct runs *all, const char *id,
                            uint64_t revision)
{
    uint64_t founding = 0;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (point_is_first(r->first) && r->first.revision <= revision &&
            strcmp(r->last->folder->head.cluster, id) == 0) {
            founding = max_u64(founding, r->first.revision);
        }
    }
    return founding;
}

/* Find out which state the cluster `id` was restored from. Returns NULL if no
 * header says so. We search all of its folders, because in an archive of
 * release 0.6, only one member's folder has this record. */
static const struct head_parent *origin_of(const struct catalog *c,
                                           const char *id)
{
    for (size_t i = 0; i < c->n_folders; i++) {
        const struct file_head *head = &c->folders[i].head;

        if (head->parent.cluster[0] != '\0' && strcmp(head->cluster, id) == 0 &&
            strcmp(head->parent.cluster, id) != 0) {
            return &head->parent;
        }
    }
    return nullptr;
}

static void identify(const struct runs *all, struct run *run)
{
    run->cluster = run->last->folder->head.cluster;
    run->cluster_index = run->last->folder->cluster_index;
    run->founding = founding_at(all, run->cluster, run->first.revision);
    for (size_t i = 0; i < run->files.n; i++) {
        const struct file_head *head =
            &run->files.items[i].source->folder->head;

        if (head->name != nullptr || head->clients != nullptr) {
            run->name = head->name;
            run->clients = head->clients;
        }
        if (run->origin == nullptr && head->parent.cluster[0] != '\0') {
            run->origin = &head->parent;
        }
    }
    if (run->origin == nullptr) {
        run->origin = origin_of(all->catalog, run->cluster);
    }
}

/* Return whether `run` belongs to the cluster that the state `origin` was taken
 * from. */
static bool is_of_origin(const struct runs *all, const struct run *run,
                         const struct head_parent *origin)
{
    uint64_t revision = origin->point.revision;

    return strcmp(run->cluster, origin->cluster) == 0 &&
           (revision == 0 ||
            run->founding == founding_at(all, run->cluster, revision));
}

/* The next two functions follow a cluster's parents. Wrong headers could make a
 * cluster its own ancestor, so we limit the number of steps. */

bool run_descends(const struct runs *all, const struct run *run,
                  const struct run *ancestor)
{
    const struct head_parent *origin = run->origin;

    for (size_t i = 0; origin != nullptr && i <= all->n; i++) {
        if (is_of_origin(all, ancestor, origin)) {
            return true;
        }
        origin = origin_of(all->catalog, origin->cluster);
    }
    return false;
}

static const char *original_cluster(const struct runs *all,
                                    const struct run *run)
{
    const struct head_parent *origin = run->origin;
    const char *id = run->cluster;

    for (size_t i = 0; origin != nullptr && i <= all->n; i++) {
        id = origin->cluster;
        origin = origin_of(all->catalog, id);
    }
    return id;
}

bool run_same_family(const struct runs *all, const struct run *a,
                     const struct run *b)
{
    if (a->cluster_index == b->cluster_index) {
        return true;
    }
    const char *id = original_cluster(all, a);

    return id[0] != '\0' && strcmp(id, original_cluster(all, b)) == 0;
}

/* --- times --- */

void run_correct(const struct run *run, bool is_old, uint64_t revision,
                 int64_t *second, int64_t *latest)
{
    if (run->times[is_old] != nullptr) {
        corrections_apply(run->times[is_old], revision, second, latest);
    }
}

/* Return whether `a` is an older version of the list of clock corrections `b`.
 * A shorter list is older. If they are equally long, we compare their last
 * entries. The older entry starts earlier, or is still open-ended. */
static bool is_older_list(const struct corrections *a,
                          const struct corrections *b)
{
    if (a->n != b->n || a->n == 0) {
        return a->n < b->n;
    }
    const struct time_correction *x = &a->items[a->n - 1];
    const struct time_correction *y = &b->items[b->n - 1];

    if (x->after != y->after) {
        return x->after < y->after;
    }
    return x->revision == CORRECTION_OPEN;
}

/* Each member keeps its own list of clock corrections. We use the list from the
 * folder that reaches the highest revision, separately for the old and the new
 * format. */
static void choose_corrections(struct run *run)
{
    uint64_t ends[2] = {0, 0};

    for (size_t i = 0; i < run->files.n; i++) {
        const struct archive_file *f = &run->files.items[i].f;
        const struct catalog_folder *in = run->files.items[i].source->folder;
        const struct corrections **best = &run->times[f->is_old];
        uint64_t *end = &ends[f->is_old];

        if ((!in->has_head && !f->is_old) || f->to.revision < *end) {
            continue;
        }
        if (*best == nullptr || f->to.revision > *end ||
            is_older_list(*best, &in->head.corrections)) {
            *best = &in->head.corrections;
            *end = f->to.revision;
        }
    }
}

/* A member may have noticed a wrong clock only after a gap in the archive. So
 * if a later run of the cluster has a newer list of corrections, we use that
 * list. */
static void take_later_corrections(const struct runs *all, struct run *run)
{
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (!run_same_cluster(r, run) ||
            r->first.revision < run->tip.revision) {
            continue;
        }
        for (size_t form = 0; form < ARRAY_LEN(r->times); form++) {
            if (r->times[form] != nullptr &&
                (run->times[form] == nullptr ||
                 is_older_list(run->times[form], r->times[form]))) {
                run->times[form] = r->times[form];
            }
        }
    }
}

/* Apply the run's clock corrections to f->since and f->until. If a correction
 * leaves a range of possible times, we pick the end that is safe to rely on. */
static void correct_name(const struct run *run, struct archive_file *f)
{
    int64_t latest = f->since;
    int64_t earliest = f->until;

    run_correct(run, f->is_old, f->from.revision, &f->since, &latest);
    latest = earliest;
    run_correct(run, f->is_old, f->to.revision, &earliest, &latest);
    if (!f->is_base) {
        f->until = earliest;
    } else if (latest > f->until) {
        f->until = latest;
    }
}

/* `file` ends at the last point of the run. If it is the newest such file so
 * far, record how the run ends according to it. */
static void note_end(struct run *run, const struct run_file *file)
{
    const struct archive_file *f = &file->f;

    if (f->until < run->until) {
        return;
    }
    run->until = f->until;
    run->last = file->source;
    run->has_rest = file->source->ends.has_rest;
    if (f->is_old) {
        run->is_quiet = file->source->ends.is_quiet;
    } else {
        run->is_quiet |= point_equal(file->source->f.from, file->source->f.to);
    }
}

static void find_times(const struct runs *all, struct run *run)
{
    for (size_t i = 0; i < run->files.n; i++) {
        struct archive_file *f = &run->files.items[i].f;

        run->began = earlier_time(run->began, f->until);
        correct_name(run, f);
        run->began = earlier_time(run->began, earlier_time(f->since, f->until));
        if (f->is_base) {
            run->first_base = earlier_time(run->first_base, f->until);
            run->last_base = f->until;
            continue;
        }
        if (f->until > run->seen) {
            run->seen = f->until;
        }
        if (legacy_same_point(f->to, run->tip)) {
            note_end(run, &run->files.items[i]);
        }
    }
    run->began = legacy_began(run);
    run->has_rest |= catalog_unpacked_after(all->catalog, run->tip);
}

int64_t run_last_second(const struct run *run, int64_t now)
{
    bool may_go_on = run->is_quiet && !run->has_rest && run->next == nullptr;

    if (!may_go_on || run->until == 0) {
        return run->until;
    }
    int64_t last = earlier_time(run->until + RUN_SILENCE_S, now - DELAY_S);

    return last > run->until ? last : run->until;
}

/* --- the order of runs --- */

/* Return whether `a` comes before `b`, where both belong to the same cluster.
 * We go by their revisions, unless the timestamps contradict that order. */
static bool precedes_gap(const struct run *a, const struct run *b)
{
    ASSERT(run_same_cluster(a, b));
    if (a->tip.revision > b->first.revision ||
        point_equal(a->first, b->first) || point_is_first(b->first)) {
        return false;
    }
    /* If both runs hold only changes to users at the same revision, we can only
     * go by time. A base alone does not prove that `b` is later, because it may
     * have been uploaded late. */
    if (a->first.revision == b->tip.revision && !point_is_first(a->first)) {
        int64_t reached = a->seen != 0 ? a->seen : a->first_base;

        return reached != 0 && reached < b->began && b->began <= b->seen;
    }
    /* While clocks disagree, changes are stamped with their earliest possible
     * time, so `b` may seem to start too early. A base is never stamped too
     * early, so we compare with that. */
    return b->first_base == 0 || a->until <= b->first_base + RUN_OVERLAP_S;
}

bool run_precedes(const struct runs *all, const struct run *a,
                  const struct run *b)
{
    if (run_same_cluster(a, b)) {
        return precedes_gap(a, b);
    }
    if (a->seen > b->founded + RUN_OVERLAP_S || run_descends(all, a, b)) {
        return false;
    }
    return a->founded < b->founded || run_descends(all, b, a);
}

const struct run *runs_latest(const struct runs *all, const struct run_set *set)
{
    if (set->n == 0) {
        return nullptr;
    }
    const struct run *latest = set->items[0];

    for (size_t i = 1; i < set->n; i++) {
        if (run_precedes(all, latest, set->items[i])) {
            latest = set->items[i];
        }
    }
    for (size_t i = 0; i < set->n; i++) {
        const struct run *run = set->items[i];

        if (run != latest && !run_precedes(all, run, latest)) {
            return nullptr;
        }
    }
    return latest;
}

static void link_previous(struct runs *all, struct run *run)
{
    AUTO(run_set_release) struct run_set earlier = {};

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (run_same_cluster(r, run)) {
            run->founded = earlier_time(run->founded, r->began);
            if (precedes_gap(r, run) && legacy_may_follow(r, run)) {
                run_set_add(&earlier, r);
            }
        }
    }
    run->previous = runs_latest(all, &earlier);
    if (run->previous != nullptr) {
        all->items[run->previous - all->items].next = run;
    }
}

const struct run *run_history_end(const struct run *run)
{
    while (run->next != nullptr) {
        run = run->next;
    }
    return run;
}

/* --- parents --- */

/* Return whether `parent` starts before `child`. We require this of every
 * parent, so that following parents cannot take us round in circles. If both
 * start at the same revision and `parent` has no checksum there, we go by their
 * order in the array of runs. */
static bool begins_earlier(const struct run *parent, const struct run *child)
{
    if (parent->first.revision != child->first.revision) {
        return parent->first.revision < child->first.revision;
    }
    return parent->first.sum == 0 && parent < child;
}

/* Return whether `run` may have been restored from `parent`. For that, `parent`
 * must belong to the right cluster, and must not start after the restored
 * revision. */
static bool may_be_parent(const struct runs *all, const struct run *parent,
                          const struct run *run)
{
    const struct head_parent *origin = run->origin;

    if (origin == nullptr || !begins_earlier(parent, run) ||
        !is_of_origin(all, parent, origin)) {
        return false;
    }
    if (origin->point.revision != 0 &&
        parent->first.revision > origin->point.revision) {
        return false;
    }
    return legacy_has_folder(parent, origin->folder);
}

bool run_is_parent(const struct runs *all, const struct run *parent,
                   const struct run *run)
{
    if (!may_be_parent(all, parent, run)) {
        return false;
    }
    if (run->origin->point.sum == 0) {
        return run->origin->point.revision <= parent->tip.revision;
    }
    return run_has_point(all, parent, run->origin->point);
}

const struct run *run_parent(const struct runs *all, const struct run *run)
{
    AUTO(run_set_release) struct run_set may = {};
    const struct run *parent = nullptr;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (may_be_parent(all, r, run)) {
            run_set_add(&may, r);
        }
    }
    bool needs_proof = may.n > 1 && run->origin->point.sum != 0;

    for (size_t i = 0; needs_proof && parent == nullptr && i < may.n; i++) {
        if (run_has_point(all, may.items[i], run->origin->point)) {
            parent = may.items[i];
        }
    }
    if (parent == nullptr) {
        parent = runs_latest(all, &may);
    }
    return parent;
}

bool run_begins_at_origin(const struct run *run, bool with_users)
{
    if (run->origin == nullptr || run->origin->point.revision == 0) {
        return false;
    }
    /* In the old format, a member's second folder, such as ID-2, starts at the
     * very point that it continues. */
    if (point_equal(run->first, run->origin->point)) {
        return true;
    }
    return point_is_first(run->first) &&
           (run->origin->point.sum != 0 || !with_users);
}

/* --- trial restores --- */

/* Return whether the run's cluster was restored from an earlier state than the
 * last one that its parent reached. */
static bool leaves_out_changes(const struct runs *all, const struct run *run)
{
    const struct head_parent *origin = run->origin;

    if (origin == nullptr || origin->point.revision == 0 ||
        strcmp(origin->cluster, run->cluster) == 0) {
        return false;
    }
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (r->next == nullptr && r->tip.revision >= origin->point.revision &&
            !legacy_same_point(r->tip, origin->point) &&
            is_of_origin(all, r, origin)) {
            return true;
        }
    }
    return false;
}

/* Return whether a line in the file `f` is what we search for. */
typedef bool line_test(const struct line *l, const struct archive_file *f);

/* Only this shows that a cluster is in use. A change of users does not, because
 * a cluster makes some by itself, as when it starts with another secret. People
 * also add a login just to look at a trial. */
static bool is_key_write(const struct line *l, const struct archive_file *)
{
    return line_is_change(l) && !l->is_expired;
}

static bool is_any_write(const struct line *l, const struct archive_file *f)
{
    if (line_is_change(l)) {
        return is_key_write(l, f);
    }
    return l->sum != 0 && f->from.sum != 0;
}

/* The result of a search for such a line. */
enum writes {
    WRITES_NONE,
    WRITES_UNKNOWN, /* we found none, but files are missing or unreadable */
    WRITES_FOUND,
};

static enum writes search_file(struct catalog *c, const struct run_file *file,
                               line_test *is_write)
{
    bool has_write = false;
    struct file_lines lines;
    struct line l;

    if (point_equal(file->f.from, file->f.to)) {
        return WRITES_NONE; /* the name shows that it has no changes */
    }
    file_lines_open(&lines, c->objstore, &file->f);
    while (!has_write && file_lines_next(&lines, &l)) {
        has_write = is_write(&l, &file->f);
    }
    catalog_close_file(c, file->source, &lines);
    catalog_note_doubt(c, lines.rc, file->source->is_locked);
    if (has_write) {
        return WRITES_FOUND;
    }
    return lines.rc == ERR_EOF ? WRITES_NONE : WRITES_UNKNOWN;
}

/* Search `run` and the runs before its gaps. We start with the newest file,
 * because old files are more likely to be in cold storage. */
static enum writes search_history(struct catalog *c, const struct run *run,
                                  line_test *is_write)
{
    bool is_whole = point_is_first(run->first) || legacy_is_whole(run);

    for (; run != nullptr; run = run->previous) {
        for (size_t i = run->files.n; i-- > 0;) {
            const struct run_file *file = &run->files.items[i];
            enum writes writes = search_file(c, file, is_write);

            if (writes == WRITES_FOUND) {
                return WRITES_FOUND;
            }
            if (file->source->is_locked || c->rc < 0) {
                return WRITES_UNKNOWN;
            }
            is_whole &= writes == WRITES_NONE;
        }
    }
    return is_whole ? WRITES_NONE : WRITES_UNKNOWN;
}

bool run_is_unwritten(const struct runs *all, const struct run *run)
{
    return search_history(all->catalog, run, is_key_write) == WRITES_NONE;
}

bool run_is_unchanged(const struct runs *all, const struct run *run)
{
    return search_history(all->catalog, run, is_any_write) == WRITES_NONE;
}

/* --- all runs --- */

static int compare_runs(const void *a, const void *b)
{
    const struct run *x = a;
    const struct run *y = b;

    if (x->began != y->began) {
        return x->began < y->began ? -1 : 1;
    }
    if (x->until != y->until) {
        return x->until < y->until ? -1 : 1;
    }
    return strcmp(x->last->f.name, y->last->f.name);
}

void runs_relate(struct runs *all)
{
    if (all->n == 0) {
        return;
    }
    struct run *end = all->items + all->n;

    for (struct run *run = all->items; run < end; run++) {
        identify(all, run);
        choose_corrections(run);
    }
    for (struct run *run = all->items; run < end; run++) {
        take_later_corrections(all, run);
        find_times(all, run);
    }
    qsort(all->items, all->n, sizeof(*all->items), compare_runs);
    for (struct run *run = all->items; run < end; run++) {
        link_previous(all, run);
    }
    for (struct run *run = all->items; run < end; run++) {
        run->may_be_trial =
            run->next == nullptr && leaves_out_changes(all, run) &&
            search_history(all->catalog, run, is_key_write) != WRITES_FOUND;
    }
}
