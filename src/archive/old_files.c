/* Finds the files of an archive that may be deleted. See old_files.h. */

#include "src/archive/old_files.h"

#include "src/archive/histories.h"
#include "src/base/alloc.h"

#define FOR_EVER UINT64_MAX

struct ageing {
    struct histories all;
    size_t own; /* history of this process */
    uint64_t keep_s;
    int64_t now;
    bool *stays; /* for each of all.files: a history keeps it */
    struct depot_listing *out;
};

/* Return for how many seconds a file is to be kept. The old form has not
 * recorded this, so only its own cluster knows it. */
static uint64_t period_of(const struct ageing *a, const struct history_file *f)
{
    const struct history_folder *in = &a->all.folders[f->folder];
    bool is_own = strcmp(in->head.cluster, a->all.items[a->own].cluster) == 0;
    uint64_t keep_s = !in->is_old ? in->head.keep_s : is_own ? a->keep_s : 0;

    return keep_s == 0 ? FOR_EVER : keep_s;
}

static bool has_passed(const struct ageing *a, int64_t second, uint64_t period)
{
    return second != 0 && second < a->now &&
           (uint64_t)(a->now - second) > period;
}

/* Return whether a file has a part of the section from the revision `from` up
 * to, but without, `end`. */
static bool is_in_section(const struct history_file *f, uint64_t from,
                          uint64_t end)
{
    return f->f.to.revision >= from && f->f.from.revision < end;
}

/* If the section was over at `second`, and its periods have passed since, let
 * its files go. Otherwise mark them in a->stays. */
static void judge_section(const struct ageing *a,
                          const struct archive_history *h, uint64_t from,
                          uint64_t end, int64_t second)
{
    uint64_t period = HISTORY_SILENCE_S; /* a quiet copy shows itself by then */

    for (size_t i = 0; i < h->n_files; i++) {
        if (is_in_section(&h->files[i], from, end)) {
            const struct archive_file *f = &h->files[i].f;

            period = max_u64(period, period_of(a, &h->files[i]));
            /* A copy of a machine may have stayed in this section. */
            if (second != 0 && f->to.revision < end && f->until > second) {
                second = f->until;
            }
        }
    }
    for (size_t i = 0; i < h->n_files; i++) {
        a->stays[h->files[i].index] |= is_in_section(&h->files[i], from, end) &&
                                       !has_passed(a, second, period);
    }
}

/* Mark the files that a history keeps. */
static void judge_history(const struct ageing *a, size_t history)
{
    const struct archive_history *h = &a->all.items[history];
    uint64_t from = 0;

    for (size_t i = 0; i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;

        if (f->is_base && f->size > 0 && f->to.revision > from) {
            judge_section(a, h, from, f->to.revision, f->until);
            from = f->to.revision;
        }
    }
    judge_section(a, h, from, UINT64_MAX, history == a->own ? 0 : h->seen);
}

/* Return whether `h` is of the cluster of `own`, or of one of its ancestors.
 * Clusters that were restored from the same state share their id, but not
 * their first point. */
static bool is_related(const struct histories *all,
                       const struct archive_history *h,
                       const struct archive_history *own)
{
    struct point first = h->first->f.from;

    if (strcmp(h->cluster, own->cluster) == 0 &&
        (h == own || h->is_across_gap || !point_is_first(first) ||
         point_equal(first, own->first->f.from))) {
        return true;
    }
    return own->parent != NO_HISTORY &&
           is_related(all, h, &all->items[own->parent]);
}

static void add_old_name(const struct ageing *a, char *name, int64_t size)
{
    struct depot_listing *l = a->out;

    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    l->items[l->n++] = (struct depot_entry){name, size};
}

static void judge_all(struct ageing *a)
{
    const struct histories *all = &a->all;
    const struct archive_history *own = &all->items[a->own];
    bool *is_left = xcalloc(all->n_folders, sizeof(*is_left));
    bool has_base = false; /* until then, it needs its parent */

    for (size_t i = 0; i < own->n_files; i++) {
        has_base |= own->files[i].f.is_base && own->files[i].f.size > 0;
    }
    a->stays = xcalloc(all->n_files, sizeof(*a->stays));
    for (size_t i = 0; i < all->n; i++) {
        if (i == a->own || (has_base && is_related(all, &all->items[i], own))) {
            judge_history(a, i);
        } else {
            judge_section(a, &all->items[i], 0, UINT64_MAX, 0);
        }
    }
    for (size_t i = 0; i < all->n_files; i++) {
        is_left[all->files[i].folder] |= a->stays[i];
        if (!a->stays[i]) {
            add_old_name(a, xstrdup(all->files[i].f.name),
                         all->files[i].f.size);
        }
    }
    for (size_t i = 0; i < all->n_folders; i++) {
        if (all->folders[i].is_old && !is_left[i]) {
            add_old_name(a, vfs_join(all->folders[i].name, "times.json"), 0);
            add_old_name(a, vfs_join(all->folders[i].name, "about.json"), 0);
        }
    }
    xfree(a->stays);
    xfree(is_left);
}

int archive_old_files(struct depot *d, const char *folder, uint64_t keep_s,
                      int64_t now, struct depot_listing *out, struct errmsg *em)
{
    struct ageing a = {
        .own = NO_HISTORY, .keep_s = keep_s, .now = now, .out = out};
    int rc = histories_open_in(d, folder, &a.all, em);
    size_t n = 0;

    *out = (struct depot_listing){0};
    for (size_t i = 0; rc == 0 && i < a.all.n; i++) {
        if (a.all.items[i].is_named) {
            a.own = i;
            n++;
        }
    }
    if (n == 1) {
        judge_all(&a);
    }
    histories_release(&a.all);
    return rc;
}
