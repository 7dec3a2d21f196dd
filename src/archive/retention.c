/* Finds the files of an archive that may be deleted. See retention.h. */

#include "src/archive/retention.h"

#include <errno.h>

#include "src/archive/base_backup.h"
#include "src/archive/timeline_choice.h"
#include "src/base/alloc.h"

#define FOR_EVER UINT64_MAX

/* We only look for abandoned clusters if the whole archive has at most this
 * many files. */
#define ALL_FILES_MAX 16384

/* Whether to delete a file. Several runs can share a file, and if they
 * disagree, the higher value wins. */
enum verdict {
    VERDICT_NONE, /* the file is not in any run, so we keep it */
    VERDICT_GOES,
    VERDICT_GOES_AS_LEFTOVER,
    VERDICT_STAYS,
};

struct ageing {
    const struct runs *all;
    const struct run *own; /* the run that this process writes */
    uint64_t keep_s;
    int64_t now;
    uint8_t *verdicts; /* one enum verdict per file in the catalog */
};

/* The part of a run between two bases (full backups). We keep or delete it as a
 * whole. */
struct section {
    const struct run *run;
    const struct run_file *end; /* the closing base; NULL in the last section */
    /* Both arrays have one flag per file in the run. A flag is set if the file
     * comes before the section's opening or closing base, so that a restore
     * from that base does not need it. An array is NULL if the section has no
     * such base. */
    const bool *is_before_start;
    const bool *is_before_end;
};

/* --- sections --- */

/* Return how many seconds the file must be kept. Old-format files do not record
 * this. We use our own setting if they belong to our cluster, and otherwise
 * keep them for ever. */
static uint64_t period_of(const struct ageing *a, const struct catalog_file *f)
{
    const struct catalog_folder *in = f->folder;
    bool is_own = strcmp(in->head.cluster, a->own->cluster) == 0;

    if (in->is_locked || (in->is_old && !is_own)) {
        return FOR_EVER;
    }
    uint64_t keep_s = in->is_old ? a->keep_s : in->head.keep_s;

    return keep_s == 0 ? FOR_EVER : keep_s;
}

static bool is_before_end(struct section s, size_t i)
{
    return s.end == nullptr || s.is_before_end[i];
}

/* Return whether file `i` belongs to the section. If a base was taken in the
 * middle of a file, that file belongs to the sections on both sides. */
static bool is_in_section(struct section s, size_t i)
{
    if (s.is_before_start != nullptr && s.is_before_start[i]) {
        return false;
    }
    if (s.end == nullptr) {
        return true;
    }
    return s.is_before_end[i] ||
           s.run->files.items[i].f.from.revision < s.end->f.to.revision;
}

/* Find the files that come before `base`, so that a restore from it does not
 * need them. Returns one flag per file in the run, and the caller frees the
 * array.
 *
 * Usually we only have to compare revisions. But changes to users create no
 * revision, so many files can have the same revision as the base. To order
 * these, we follow the checksums in their names backwards from the base. We
 * compare times only for files that end exactly where the base is. */
static bool *find_files_before(const struct run *run,
                               const struct archive_file *base)
{
    bool *is_before = xcalloc(run->files.n, sizeof(*is_before));
    AUTO_FREE struct point *todo = xcalloc(run->files.n, sizeof(*todo));
    size_t n_todo = 0;

    ASSERT(base->is_base);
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
    return is_before;
}

/* Return whether the section has any file that we could do without, once we
 * keep its closing base. */
static bool has_needless_file(struct section s)
{
    for (size_t i = 0; i < s.run->files.n; i++) {
        if (is_in_section(s, i) && is_before_end(s, i)) {
            return true;
        }
    }
    return false;
}

/* Return whether the section is old enough to be deleted. `second` is the time
 * at which it ended, as far as the caller knows. If that is 0 for unknown, we
 * keep the section. */
static bool has_expired(const struct ageing *a, struct section s,
                        int64_t second)
{
    /* Always wait this long, so that an idle copy of a machine has time to
     * write a file. */
    uint64_t period = RUN_SILENCE_S;

    if (second == 0) {
        return false;
    }
    for (size_t i = 0; i < s.run->files.n; i++) {
        const struct run_file *file = &s.run->files.items[i];

        if (!is_in_section(s, i)) {
            continue;
        }
        period = max_u64(period, period_of(a, file->source));
        /* A copy of a machine may have gone on writing in this section after it
         * ended. If so, we count from its last file. */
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

/* Return whether we can count on this base when we delete the files before it.
 * We must be sure that it belongs to the run, and be able to read its
 * header. */
static bool is_reliable(const struct ageing *a, const struct run_file *base)
{
    struct vfs_file *file;
    struct errmsg em;

    if (base->source->is_unproven ||
        objstore_read(a->all->catalog->objstore, base->f.name, &file, &em) <
            0) {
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

/* Return the last time at which the run is known to have been active, or 0 if
 * unknown. */
static int64_t end_of(const struct run *run)
{
    return run->seen > run->began ? run->seen : run->began;
}

static void judge_run(const struct ageing *a, const struct run *run)
{
    AUTO_FREE bool *is_before_start = nullptr;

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
        for (size_t k = 0; is_before_start != nullptr && k < run->files.n;
             k++) {
            is_before[k] |= is_before_start[k];
        }
        xfree(is_before_start);
        is_before_start = is_before;
    }
    struct section last = {.run = run, .is_before_start = is_before_start};
    bool goes = run != a->own && has_expired(a, last, end_of(run));

    pass_verdict(a, last, goes ? VERDICT_GOES : VERDICT_STAYS);
}

static bool is_of_lineage(const struct ageing *a, const struct run *run)
{
    return run_same_cluster(run, a->own) || run_descends(a->all, a->own, run);
}

/* --- abandoned clusters --- */

static bool is_leftover(const struct ageing *a, const struct run *run)
{
    const struct run *end = run_history_end(run);

    if (is_of_lineage(a, run) || !run_same_family(a->all, run, a->own)) {
        return false;
    }
    return run_precedes(a->all, end, a->own) || run_is_unwritten(a->all, end);
}

/* Return whether all files in the run's cluster have expired. If we cannot see
 * some of its files, the cluster may still be running, so we return false. */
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

/* Return whether any ancestor or descendant of `run` will remain after this
 * deletion. `kin` says in which direction to look. */
static bool has_remaining(const struct ageing *a, const struct run *run,
                          enum kin kin)
{
    const struct runs *all = a->all;

    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        bool is_kin = kin == KIN_ANCESTOR ? run_descends(all, run, r)
                                          : run_descends(all, r, run);

        if (is_kin && r->cluster_index != run->cluster_index &&
            a->verdicts[r->last - all->catalog->files] == VERDICT_STAYS) {
            return true;
        }
    }
    return false;
}

/* Return whether we need `run` to show that a remaining cluster is related to
 * ours. `has_leftover` says whether the archive has an abandoned cluster. */
static bool is_link(const struct ageing *a, const struct run *run,
                    bool has_leftover)
{
    if (run_descends(a->all, a->own, run)) {
        return has_leftover || has_remaining(a, run, KIN_ANCESTOR);
    }
    return has_remaining(a, run, KIN_DESCENDANT);
}

/* Keep the family tree of clusters connected. A file's header names only the
 * direct parent of its cluster. If we deleted a cluster that lies between us
 * and a remaining one, the remaining cluster would look unrelated. Restores
 * would then be ambiguous, and nobody could delete it. So we keep the last file
 * of each cluster in between. */
static void keep_links(const struct ageing *a, bool has_leftover)
{
    const struct runs *all = a->all;

    for (const struct run *run = all->items; run < all->items + all->n; run++) {
        if (run->next != nullptr || run_same_cluster(run, a->own)) {
            continue;
        }
        if (is_link(a, run, has_leftover)) {
            keep_file(a, run->last);
        }
    }
}

/* --- all files --- */

/* Find the newest file of changes in a folder, by revision and then by time.
 * Returns NULL if there is none. */
static const struct catalog_file *last_changes(const struct catalog_folder *in)
{
    const struct catalog_file *last = nullptr;

    for (size_t i = 0; i < in->n_files; i++) {
        const struct archive_file *f = &in->files[i].f;

        if (!f->is_base &&
            (last == nullptr || f->to.revision > last->f.to.revision ||
             (f->to.revision == last->f.to.revision &&
              f->until >= last->f.until))) {
            last = &in->files[i];
        }
    }
    return last;
}

/* Keep the folder's last file of changes if we still need its header. Bases
 * have no header, so without that file nobody would know when a remaining base
 * expires. We also keep one file in the folder that we write to, because an
 * empty folder would be removed. */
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
    if (needs_head && last != nullptr && !in->is_old) {
        keep_file(a, last);
    }
}

static void judge_all(const struct ageing *a)
{
    const struct runs *all = a->all;
    /* Until our run has a full backup, a restore depends on the other runs, so
     * we keep them all. */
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

static void add_name(struct objstore_listing *l, char *name, int64_t size)
{
    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    l->items[l->n++] = (struct objstore_entry){name, size};
}

/* List the files that got the given verdict. We put the oldest first, so that
 * an interrupted deletion leaves no gap in the archive. */
static void list_expired_files(const struct ageing *a, enum verdict verdict,
                               struct objstore_listing *out)
{
    const struct catalog *c = a->all->catalog;
    AUTO_FREE bool *is_left = xcalloc(c->n_folders, sizeof(*is_left));
    struct run_files expired = {};

    for (size_t i = 0; i < c->n_files; i++) {
        if (a->verdicts[i] == verdict) {
            run_files_add(&expired,
                          (struct run_file){c->files[i].f, &c->files[i]});
        } else {
            is_left[c->files[i].folder - c->folders] = true;
        }
    }
    run_files_sort(&expired);
    for (size_t i = 0; i < expired.n; i++) {
        add_name(out, xstrdup(expired.items[i].f.name),
                 expired.items[i].f.size);
    }
    for (size_t i = 0; i < c->n_folders; i++) {
        if (c->folders[i].is_old && !is_left[i]) {
            add_name(out, vfs_join(c->folders[i].name, "times.json"), 0);
            add_name(out, vfs_join(c->folders[i].name, "about.json"), 0);
        }
    }
    xfree(expired.items);
}

/* Find the run that this process is writing. Returns NULL if we cannot be sure,
 * for example because a read has failed. */
static const struct run *find_own(const struct runs *all)
{
    const struct catalog *c = all->catalog;
    const struct archive_query last = {};
    struct choice choice;

    if (c->rc < 0 || c->is_unsure || c->has_missed) {
        return nullptr;
    }
    choice_init(&choice, all, &last);
    const struct run *own = runs_latest(all, &choice.selected);

    choice_release(&choice);
    return own;
}

/* Open a catalog of the whole archive, which we need in order to find abandoned
 * clusters. If we may not list it, or it has too many files, we fall back to
 * our own cluster and its ancestors. But if the caller has set d->list_max, we
 * return ERR_TOO_LARGE and let the caller decide. */
static int open_catalog(struct objstore *d, const char *folder,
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

int archive_expired_files(struct objstore *d, const char *folder,
                          uint64_t keep_s, int64_t now,
                          struct expired_files *out, struct errmsg *em)
{
    AUTO(catalog_release) struct catalog catalog = {};
    AUTO(runs_release) struct runs all = {};
    struct ageing a = {.all = &all, .keep_s = keep_s, .now = now};
    int rc = open_catalog(d, folder, &catalog, em);

    *out = (struct expired_files){};
    if (rc == 0) {
        runs_find(&catalog, &all);
        a.own = find_own(&all);
        if (catalog.rc < 0) {
            rc = catalog_error(&catalog, em);
        }
    }
    if (a.own != nullptr) {
        a.verdicts = xcalloc(catalog.n_files, sizeof(*a.verdicts));
        judge_all(&a);
        list_expired_files(&a, VERDICT_GOES, &out->own);
        list_expired_files(&a, VERDICT_GOES_AS_LEFTOVER, &out->leftovers);
        xfree(a.verdicts);
    }
    return rc;
}

void expired_files_release(struct expired_files *expired)
{
    objstore_listing_release(&expired->own);
    objstore_listing_release(&expired->leftovers);
}
