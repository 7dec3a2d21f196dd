/* Finds the files of an archive that may be deleted. See old_files.h. */

#include "src/archive/old_files.h"

#include <errno.h>

#include "src/archive/base.h"
#include "src/archive/choice.h"
#include "src/base/alloc.h"

#define FOR_EVER UINT64_MAX

/* If a shared archive has more files, we do not look for leftovers in it. */
#define ALL_FILES_MAX 16384

/* What the runs have decided about a file. A higher value prevails. */
enum verdict {
    VERDICT_NONE, /* no run has the file, so it stays */
    VERDICT_GOES,
    VERDICT_GOES_AS_LEFTOVER,
    VERDICT_STAYS,
};

struct ageing {
    const struct runs *all;
    const struct run *own; /* the run that this process writes */
    uint64_t keep_s;
    int64_t now;
    uint8_t *verdicts; /* for each file of the catalog */
};

/* The part of a run between two bases. */
struct section {
    const struct run *run;
    const struct run_file *end; /* the second base; NULL in the last section */
    /* For each file of the run: whether a restore from the first base, or from
     * `end`, can do without the file. NULL where there is no such base. */
    const bool *is_before_start;
    const bool *is_before_end;
};

/* --- sections --- */

/* Return for how many seconds a file is to be kept. The old form has not
 * recorded this, so only its own cluster knows it. */
static uint64_t period_of(const struct ageing *a, const struct catalog_file *f)
{
    const struct catalog_folder *in = f->folder;
    bool is_own = strcmp(in->head.cluster, a->own->cluster) == 0;
    uint64_t keep_s = !in->is_old ? in->head.keep_s : is_own ? a->keep_s : 0;

    return keep_s == 0 || in->is_locked ? FOR_EVER : keep_s;
}

static bool is_before_end(struct section s, size_t i)
{
    return s.end == NULL || s.is_before_end[i];
}

/* A file that has a base among its changes is in two sections. */
static bool is_in_section(struct section s, size_t i)
{
    if (s.is_before_start != NULL && s.is_before_start[i]) {
        return false;
    }
    return is_before_end(s, i) ||
           s.run->files.items[i].f.from.revision < s.end->f.to.revision;
}

/* Mark the files that a restore from `base` does not need, in an array that the
 * caller owns. Usually the revisions show that. But a quiet store stays at one
 * revision, while its users may change. There we follow the names back from the
 * base, and compare times only among the files that end at its very point. */
static bool *find_files_before(const struct run *run,
                               const struct archive_file *base)
{
    bool *is_before = xcalloc(run->files.n, sizeof(*is_before));
    struct point *todo = xcalloc(run->files.n, sizeof(*todo));
    size_t n_todo = 0;

    for (size_t i = 0; i < run->files.n; i++) {
        const struct archive_file *f = &run->files.items[i].f;

        if (base->is_old || !point_equal(f->to, base->to)) {
            is_before[i] = f->to.revision < base->to.revision;
            continue;
        }
        is_before[i] =
            f->is_base ? f->until < base->until : f->until <= base->until;
        if (!point_equal(f->from, f->to)) {
            todo[n_todo++] = f->from;
        }
    }
    while (n_todo > 0) {
        struct point p = todo[--n_todo];

        for (size_t i = 0; p.revision == base->to.revision && i < run->files.n;
             i++) {
            const struct archive_file *f = &run->files.items[i].f;

            if (!is_before[i] && point_equal(f->to, p) &&
                !point_equal(p, base->to)) {
                is_before[i] = true;
                todo[n_todo++] = f->from;
            }
        }
    }
    xfree(todo);
    return is_before;
}

/* Return whether the end of the section makes any of its files needless. */
static bool has_needless_file(struct section s)
{
    for (size_t i = 0; i < s.run->files.n; i++) {
        if (is_in_section(s, i) && is_before_end(s, i)) {
            return true;
        }
    }
    return false;
}

/* Return whether the periods of a section have passed. It has lasted at least
 * until `second`, which is 0 if unknown. */
static bool has_expired(const struct ageing *a, struct section s,
                        int64_t second)
{
    uint64_t period = RUN_SILENCE_S; /* a quiet copy shows itself by then */

    if (second == 0) {
        return false;
    }
    for (size_t i = 0; i < s.run->files.n; i++) {
        const struct run_file *file = &s.run->files.items[i];

        if (!is_in_section(s, i)) {
            continue;
        }
        period = max_u64(period, period_of(a, file->source));
        /* A copy of a machine may have stayed in this section. */
        if (is_before_end(s, i) && file->f.until > second) {
            second = file->f.until;
        }
    }
    return second < a->now && (uint64_t)(a->now - second) > period;
}

static void pass_verdict(const struct ageing *a, struct section s,
                         enum verdict given)
{
    for (size_t i = 0; i < s.run->files.n; i++) {
        const struct run_file *file = &s.run->files.items[i];
        uint8_t *verdict = &a->verdicts[file->source - a->all->catalog->files];

        if (is_in_section(s, i) && given > *verdict) {
            *verdict = (uint8_t)given;
        }
    }
}

/* --- our own runs, and those of our ancestors --- */

/* Return whether a base is certainly on its run, and its header can be read. */
static bool is_reliable(const struct ageing *a, const struct run_file *base)
{
    struct vfs_file *file;
    struct errmsg em;

    if (base->source->is_unproven ||
        depot_read(a->all->catalog->depot, base->f.name, &file, &em) < 0) {
        return false;
    }
    bool is = base_has_header(file);

    (void)vfs_close(file);
    return is;
}

static bool has_reliable_base(const struct ageing *a, const struct run *run)
{
    for (size_t i = run->files.n; i-- > 0;) {
        if (run->files.items[i].f.is_base) {
            return is_reliable(a, &run->files.items[i]);
        }
    }
    return false;
}

/* Return a time until which the run has certainly lasted, or 0. */
static int64_t end_of(const struct run *run)
{
    return run->seen > run->began ? run->seen : run->began;
}

static void judge_run(const struct ageing *a, const struct run *run)
{
    bool *is_before_start = NULL;

    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *base = &run->files.items[i];

        if (!base->f.is_base) {
            continue;
        }
        bool *is_before = find_files_before(run, &base->f);
        struct section s = {run, base, is_before_start, is_before};
        bool goes = has_expired(a, s, base->f.until);

        if (!has_needless_file(s) || (goes && !is_reliable(a, base))) {
            xfree(is_before);
            continue;
        }
        pass_verdict(a, s, goes ? VERDICT_GOES : VERDICT_STAYS);
        for (size_t k = 0; is_before_start != NULL && k < run->files.n; k++) {
            is_before[k] |= is_before_start[k];
        }
        xfree(is_before_start);
        is_before_start = is_before;
    }
    struct section last = {.run = run, .is_before_start = is_before_start};
    bool goes = run != a->own && has_expired(a, last, end_of(run));

    pass_verdict(a, last, goes ? VERDICT_GOES : VERDICT_STAYS);
    xfree(is_before_start);
}

static bool is_of_lineage(const struct ageing *a, const struct run *run)
{
    return run_same_cluster(run, a->own) || run_descends(a->all, a->own, run);
}

/* --- leftovers --- */

static bool is_leftover(const struct ageing *a, const struct run *run)
{
    const struct run *end = run_history_end(run);

    if (is_of_lineage(a, run) || !run_same_family(a->all, run, a->own)) {
        return false;
    }
    return run_precedes(a->all, end, a->own) || run_is_unwritten(a->all, end);
}

/* Return whether the whole cluster of `run` has expired. If we cannot see all
 * of its files, it may still be running. */
static bool has_cluster_expired(const struct ageing *a, const struct run *run)
{
    const struct runs *all = a->all;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (run_same_cluster(r, run) &&
            !has_expired(a, (struct section){.run = r}, end_of(r))) {
            return false;
        }
    }
    return !catalog_hides_part_of(all->catalog, run->cluster);
}

static void keep_file(const struct ageing *a, const struct catalog_file *file)
{
    a->verdicts[file - a->all->catalog->files] = VERDICT_STAYS;
}

enum kin {
    KIN_ANCESTOR,
    KIN_DESCENDANT,
};

/* Return whether such a relative of `run` keeps its last file. */
static bool has_remaining(const struct ageing *a, const struct run *run,
                          enum kin kin)
{
    const struct runs *all = a->all;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        bool is_kin = kin == KIN_ANCESTOR ? run_descends(all, run, r)
                                          : run_descends(all, r, run);

        if (is_kin && r->home != run->home &&
            a->verdicts[r->last - all->catalog->files] == VERDICT_STAYS) {
            return true;
        }
    }
    return false;
}

/* Each head names only the parent of its cluster. If we deleted a cluster that
 * links us to a remaining one, that one would look like a stranger, which makes
 * a restore ambiguous, and which nobody may delete. So such a link keeps its
 * last file for as long as it is needed. */
static void keep_links(const struct ageing *a, bool has_leftover)
{
    const struct runs *all = a->all;

    for (const struct run *run = all->items; run < all->items + all->n; run++) {
        if (run->next != NULL || run_same_cluster(run, a->own)) {
            continue;
        }
        bool is_link = run_descends(all, a->own, run)
                           ? has_leftover || has_remaining(a, run, KIN_ANCESTOR)
                           : has_remaining(a, run, KIN_DESCENDANT);

        if (is_link) {
            keep_file(a, run->last);
        }
    }
}

/* --- all files --- */

/* Return the file of changes that goes furthest in a folder, or NULL. */
static const struct catalog_file *last_changes(const struct catalog_folder *in)
{
    const struct catalog_file *last = NULL;

    for (size_t i = 0; i < in->n_files; i++) {
        const struct archive_file *f = &in->files[i].f;

        if (!f->is_base &&
            (last == NULL || f->to.revision > last->f.to.revision ||
             (f->to.revision == last->f.to.revision &&
              f->until >= last->f.until))) {
            last = &in->files[i];
        }
    }
    return last;
}

/* Only files of changes have a head. A folder that keeps a base therefore keeps
 * one of them, or nobody would know when that base expires. The folder that we
 * write keeps one, too, because an empty folder is removed. */
static void keep_head(const struct ageing *a, const struct catalog_folder *in)
{
    const uint8_t *verdicts =
        a->verdicts + (in->files - a->all->catalog->files);
    const struct catalog_file *last = last_changes(in);
    bool needs_head = in->is_named;

    for (size_t i = 0; i < in->n_files; i++) {
        if (verdicts[i] == VERDICT_STAYS && !in->files[i].f.is_base) {
            return;
        }
        needs_head |= verdicts[i] == VERDICT_STAYS;
    }
    if (needs_head && last != NULL && !in->is_old) {
        keep_file(a, last);
    }
}

static void judge_all(const struct ageing *a)
{
    const struct runs *all = a->all;
    /* Until the own run has a base, the others have the only states. */
    bool needs_others = all->n > 1 && !has_reliable_base(a, a->own);
    bool has_leftover = false;

    for (const struct run *run = all->items; run < all->items + all->n; run++) {
        struct section whole = {.run = run};

        if (run == a->own || (!needs_others && is_of_lineage(a, run))) {
            judge_run(a, run);
        } else if (!needs_others && is_leftover(a, run)) {
            pass_verdict(a, whole,
                         has_cluster_expired(a, run) ? VERDICT_GOES_AS_LEFTOVER
                                                     : VERDICT_STAYS);
            has_leftover = true;
        } else {
            pass_verdict(a, whole, VERDICT_STAYS);
        }
    }
    keep_links(a, has_leftover);
    for (size_t i = 0; i < all->catalog->n_folders; i++) {
        keep_head(a, &all->catalog->folders[i]);
    }
}

static void add_name(struct depot_listing *l, char *name, int64_t size)
{
    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    l->items[l->n++] = (struct depot_entry){name, size};
}

/* List the files with a verdict, the oldest first. An interrupted deletion then
 * leaves no gaps. */
static void list_old_files(const struct ageing *a, enum verdict verdict,
                           struct depot_listing *out)
{
    const struct catalog *c = a->all->catalog;
    bool *is_left = xcalloc(c->n_folders, sizeof(*is_left));
    struct run_files old = {0};

    for (size_t i = 0; i < c->n_files; i++) {
        if (a->verdicts[i] == verdict) {
            run_files_add(&old, (struct run_file){c->files[i].f, &c->files[i]});
        } else {
            is_left[c->files[i].folder - c->folders] = true;
        }
    }
    run_files_sort(&old);
    for (size_t i = 0; i < old.n; i++) {
        add_name(out, xstrdup(old.items[i].f.name), old.items[i].f.size);
    }
    for (size_t i = 0; i < c->n_folders; i++) {
        if (c->folders[i].is_old && !is_left[i]) {
            add_name(out, vfs_join(c->folders[i].name, "times.json"), 0);
            add_name(out, vfs_join(c->folders[i].name, "about.json"), 0);
        }
    }
    xfree(old.items);
    xfree(is_left);
}

/* Return the last run of the named folder, or NULL if that is uncertain. */
static const struct run *find_own(const struct runs *all)
{
    const struct catalog *c = all->catalog;
    const struct archive_query last = {0};
    struct choice choice;

    if (c->rc < 0 || c->is_unsure || c->has_missed) {
        return NULL;
    }
    choice_init(&choice, all, &last);
    const struct run *own = runs_latest(all, &choice.selected);

    choice_release(&choice);
    return own;
}

/* We need all clusters to find leftovers. If we may not list them, or there are
 * too many files, we can still delete in our own lineage. A caller that has set
 * a limit itself gets ERR_TOO_LARGE, and decides whether to go on. */
static int open_catalog(struct depot *d, const char *folder,
                        struct catalog *out, struct errmsg *em)
{
    size_t list_max = d->list_max;

    d->list_max = ALL_FILES_MAX;
    int rc = catalog_open_in(d, folder, CATALOG_ALL, out, em);

    d->list_max = list_max;
    bool is_too_large = rc == ERR_TOO_LARGE && list_max == 0;

    if (rc != -EACCES && rc != ERR_ARCHIVE_KEY && !is_too_large) {
        return rc;
    }
    catalog_release(out);
    return catalog_open_in(d, folder, CATALOG_LINEAGE, out, em);
}

int archive_old_files(struct depot *d, const char *folder, uint64_t keep_s,
                      int64_t now, struct old_files *out, struct errmsg *em)
{
    struct catalog catalog;
    struct runs all = {0};
    struct ageing a = {.all = &all, .keep_s = keep_s, .now = now};
    int rc = open_catalog(d, folder, &catalog, em);

    *out = (struct old_files){0};
    if (rc == 0) {
        runs_find(&catalog, &all);
        a.own = find_own(&all);
        rc = catalog.rc < 0 ? catalog_error(&catalog, em) : 0;
    }
    if (a.own != NULL) {
        a.verdicts = xcalloc(catalog.n_files, sizeof(*a.verdicts));
        judge_all(&a);
        list_old_files(&a, VERDICT_GOES, &out->own);
        list_old_files(&a, VERDICT_GOES_AS_LEFTOVER, &out->leftovers);
        xfree(a.verdicts);
    }
    runs_release(&all);
    catalog_release(&catalog);
    return rc;
}

void old_files_release(struct old_files *old)
{
    depot_listing_release(&old->own);
    depot_listing_release(&old->leftovers);
}
