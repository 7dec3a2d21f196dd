/* Finds the files of an archive that may be deleted. See old_files.h. */

#include "src/archive/old_files.h"

#include "src/archive/base.h"
#include "src/archive/choice.h"
#include "src/base/alloc.h"

#define FOR_EVER UINT64_MAX

/* What the runs have decided about a file. A higher value prevails. */
enum verdict {
    VERDICT_NONE, /* no run has the file, so it stays */
    VERDICT_GOES,
    VERDICT_STAYS,
};

struct ageing {
    const struct runs *all;
    const struct run *own; /* the run that this process writes */
    uint64_t keep_s;
    int64_t now;
    uint8_t *verdicts; /* for each file of the catalog */
};

/* The part of a run from the revision `lo` up to, but without, `hi`. */
struct section {
    const struct run *run;
    uint64_t lo;
    uint64_t hi;
};

/* Return for how many seconds a file is to be kept. The old form has not
 * recorded this, so only its own cluster knows it. */
static uint64_t period_of(const struct ageing *a, const struct catalog_file *f)
{
    const struct catalog_folder *in = f->folder;
    bool is_own = strcmp(in->head.cluster, a->own->cluster) == 0;
    uint64_t keep_s = !in->is_old ? in->head.keep_s : is_own ? a->keep_s : 0;

    return keep_s == 0 || in->is_locked ? FOR_EVER : keep_s;
}

static bool is_in_section(const struct run_file *file, struct section s)
{
    return file->f.to.revision >= s.lo && file->f.from.revision < s.hi;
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

        if (!is_in_section(file, s)) {
            continue;
        }
        period = max_u64(period, period_of(a, file->source));
        /* A copy of a machine may have stayed in this section. */
        if (file->f.to.revision < s.hi && file->f.until > second) {
            second = file->f.until;
        }
    }
    return second < a->now && (uint64_t)(a->now - second) > period;
}

static void pass_verdict(const struct ageing *a, struct section s, bool goes)
{
    for (size_t i = 0; i < s.run->files.n; i++) {
        const struct run_file *file = &s.run->files.items[i];
        uint8_t *verdict = &a->verdicts[file->source - a->all->catalog->files];

        if (is_in_section(file, s) && *verdict != VERDICT_STAYS) {
            *verdict = goes ? VERDICT_GOES : VERDICT_STAYS;
        }
    }
}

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

/* Return whether a file of the run ends before `revision`. */
static bool has_file_before(const struct run *run, uint64_t revision)
{
    size_t end = run_files_find(&run->files, revision);

    for (size_t i = 0; i < end; i++) {
        if (run->files.items[i].f.to.revision < revision) {
            return true;
        }
    }
    return false;
}

static void judge_run(const struct ageing *a, const struct run *run)
{
    struct section s = {.run = run};

    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *base = &run->files.items[i];

        s.hi = base->f.to.revision;
        if (!base->f.is_base || s.hi <= s.lo || !has_file_before(run, s.hi)) {
            continue;
        }
        bool goes = has_expired(a, s, base->f.until);

        if (!goes || is_reliable(a, base)) {
            pass_verdict(a, s, goes);
            s.lo = s.hi;
        }
    }
    int64_t end = run->seen > run->began ? run->seen : run->began;

    s.hi = UINT64_MAX;
    pass_verdict(a, s, run != a->own && has_expired(a, s, end));
}

static void judge_all(const struct ageing *a)
{
    const struct runs *all = a->all;
    /* Until the own run has a base, the others have the only states. */
    bool needs_others = all->n > 1 && !has_reliable_base(a, a->own);

    for (const struct run *run = all->items; run < all->items + all->n; run++) {
        bool is_related =
            run_same_cluster(run, a->own) || run_descends(all, a->own, run);

        if (run == a->own || (is_related && !needs_others)) {
            judge_run(a, run);
        } else {
            pass_verdict(a, (struct section){run, 0, UINT64_MAX}, false);
        }
    }
}

static void add_name(struct depot_listing *l, char *name, int64_t size)
{
    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    l->items[l->n++] = (struct depot_entry){name, size};
}

/* List the files that go, the oldest first. An interrupted deletion then leaves
 * no gaps. */
static void list_old_files(const struct ageing *a, struct depot_listing *out)
{
    const struct catalog *c = a->all->catalog;
    bool *is_left = xcalloc(c->n_folders, sizeof(*is_left));
    struct run_files old = {0};

    for (size_t i = 0; i < c->n_files; i++) {
        if (a->verdicts[i] == VERDICT_GOES) {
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

int archive_old_files(struct depot *d, const char *folder, uint64_t keep_s,
                      int64_t now, struct depot_listing *out, struct errmsg *em)
{
    struct catalog catalog;
    struct runs all = {0};
    struct ageing a = {.all = &all, .keep_s = keep_s, .now = now};
    int rc = catalog_open_in(d, folder, &catalog, em);

    *out = (struct depot_listing){0};
    if (rc == 0) {
        runs_find(&catalog, &all);
        a.own = find_own(&all);
        rc = catalog.rc < 0 ? catalog_error(&catalog, em) : 0;
    }
    if (a.own != NULL) {
        a.verdicts = xcalloc(catalog.n_files, sizeof(*a.verdicts));
        judge_all(&a);
        list_old_files(&a, out);
        xfree(a.verdicts);
    }
    runs_release(&all);
    catalog_release(&catalog);
    return rc;
}
