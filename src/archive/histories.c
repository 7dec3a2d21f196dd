/* Opens an archive, and describes each of its histories. See histories.h. */

#include "src/archive/histories.h"

#include <inttypes.h>

#include "src/archive/base.h"
#include "src/archive/chain.h"
#include "src/archive/paths.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/archive/keyed_names.h"

/* A running member writes each change within this time. */
#define DELAY_S 5

/* --- times of a history --- */

void history_correct(const struct archive_history *h, bool is_old,
                     uint64_t revision, int64_t *second, int64_t *latest)
{
    if (h->times[is_old] != NULL) {
        corrections_apply(h->times[is_old], revision, second, latest);
    }
}

/* Return a number that is higher for the newer of two lists. A list only grows,
 * and its last correction is open at first. */
static size_t age_of_list(const struct corrections *c)
{
    return 2 * c->n -
           (c->n > 0 && c->items[c->n - 1].revision == CORRECTION_OPEN);
}

/* Choose the corrections of the folder that goes furthest, for each form. */
static void choose_times(const struct histories *all, struct archive_history *h)
{
    uint64_t ends[2] = {0, 0};

    for (size_t i = 0; i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;
        const struct history_folder *in = &all->folders[h->files[i].folder];
        const struct corrections *c = &in->head.corrections;
        const struct corrections **best = &h->times[f->is_old];

        if ((in->has_head || f->is_old) &&
            (*best == NULL || f->to.revision > ends[f->is_old] ||
             (f->to.revision == ends[f->is_old] &&
              age_of_list(c) >= age_of_list(*best)))) {
            *best = c;
            ends[f->is_old] = f->to.revision;
        }
    }
}

void history_set_trust(const struct histories *all, struct archive_history *h,
                       int64_t second)
{
    uint64_t *reach = paths_reach(all, h);
    uint64_t named = second == 0 ? TRUST_MAX / 2 : 0;

    for (struct history_file *f = h->files; f < h->files + h->n_files; f++) {
        named = f->is_named && f->f.until >= second ? TRUST_MAX / 2 : named;
    }
    for (struct history_file *f = h->files; f < h->files + h->n_files; f++) {
        f->trust = reach[f->folder] + (f->is_named ? named : 0);
    }
    xfree(reach);
}

/* Replace the times in a name by those that are certain. */
static void correct_name(const struct archive_history *h,
                         struct archive_file *f)
{
    int64_t latest = f->since;
    int64_t second = f->until;

    history_correct(h, f->is_old, f->from.revision, &f->since, &latest);
    latest = second;
    history_correct(h, f->is_old, f->to.revision, &second, &latest);
    f->until = !f->is_base ? second : latest > f->until ? latest : f->until;
}

/* Return the earlier of two times. 0 stands for an unknown time. */
static int64_t earlier_time(int64_t a, int64_t b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

static void add_facts(const struct histories *all, struct archive_history *h,
                      struct history_file *file)
{
    const struct file_head *head = &all->folders[file->folder].head;
    struct archive_file *f = &file->f;
    /* An old folder begins with the times of changes in its parent. */
    bool is_late = head->began != 0 && head->parent.cluster[0] != '\0';

    file->seen = f->until;
    correct_name(h, f);
    file->seen = earlier_time(file->seen, f->until);
    h->cluster = head->cluster;
    h->name = head->name != NULL ? head->name : h->name;
    h->bytes += f->size > 0 ? (uint64_t)f->size : 0;
    h->seen = file->seen > h->seen ? file->seen : h->seen;
    int64_t began =
        earlier_time(earlier_time(f->since, file->seen), head->began);

    h->began = earlier_time(h->began, is_late ? head->began : began);
    if (!f->is_base && f->to.revision == h->last->f.to.revision &&
        (f->is_old || h->last->f.is_old || f->to.sum == h->last->f.to.sum) &&
        f->until >= h->until) {
        h->until = f->until;
        h->has_rest = file->ends.has_rest;
        h->is_quiet = f->is_old ? file->ends.is_quiet
                                : point_equal(f->from, f->to) || h->is_quiet;
    }
}

int64_t history_last_second(const struct archive_history *h, int64_t now)
{
    int64_t last = earlier_time(h->until + HISTORY_SILENCE_S, now - DELAY_S);

    return h->is_quiet && !h->has_rest && h->until != 0 && last > h->until
               ? last
               : h->until;
}

/* --- parents of histories --- */

static bool is_ancestor(const struct histories *all, size_t h, size_t other)
{
    while (other != NO_HISTORY && other != h) {
        other = all->items[other].origin;
    }
    return other == h;
}

bool history_begins_empty(const struct archive_history *h)
{
    const struct archive_file *f = &h->first->f;

    return !f->is_base && (f->is_old ? f->from.revision <= REVISION_OF_NOTHING
                                     : point_equal(f->from, POINT_OF_NOTHING));
}

bool history_follows_gap(const struct archive_history *h)
{
    return !h->first->f.is_old && !point_is_first(h->first->f.from);
}

bool history_joins_parent(const struct archive_history *h, bool with_users)
{
    struct point first = h->first->f.from;

    return h->parent != NO_HISTORY && h->shared.revision != 0 &&
           (point_equal(first, h->shared) ||
            (!h->is_fork && point_is_first(first) &&
             (h->shared.sum != 0 || !with_users)));
}

static bool has_folder_named(const struct histories *all,
                             const struct archive_history *h, const char *name)
{
    for (size_t i = 0; i < h->n_files; i++) {
        const char *own = all->folders[h->files[i].folder].name;
        const char *slash = strrchr(own, '/');

        if (strcmp(slash == NULL ? own : slash + 1, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Return whether a history reached `p` only after `child` began. A machine that
 * was set back may have repeated changes. */
static bool is_too_late(struct histories *all, size_t history, struct point p,
                        size_t child)
{
    const struct archive_history *h = &all->items[history];
    size_t i = history_files_find(h->files, h->n_files, p.revision);

    return i > 0 && chain_second_of(all, history, h->files[i - 1].f.from, p) >
                        all->items[child].began;
}

/* Return the only history that fits to `p` and can be the parent of `child`, or
 * NO_HISTORY. Any history that had the point of `p` in time is as good as
 * another. */
static size_t find_parent(struct histories *all, size_t child,
                          const struct head_parent *p)
{
    size_t found = NO_HISTORY;
    size_t n = 0;

    for (size_t i = 0; i < all->n; i++) {
        const struct archive_history *h = &all->items[i];

        if (strcmp(h->cluster, p->cluster) != 0 || is_ancestor(all, child, i) ||
            (p->folder != NULL && !has_folder_named(all, h, p->folder))) {
            continue;
        }
        if (p->point.sum == 0) {
            found = n++ == 0 ? i : NO_HISTORY;
        } else if ((found == NO_HISTORY ||
                    is_too_late(all, found, p->point, child)) &&
                   histories_have_point(all, i, p->point)) {
            found = i;
        }
    }
    return found;
}

/* Return whether a file shows a write of a client since the restore. If not,
 * sets *is_whole to whether the files have all changes since then. */
static bool has_writes(struct histories *all, const struct archive_history *h,
                       bool *is_whole)
{
    uint64_t read = h->first->f.from.revision;
    bool has = false;

    /* The first revision of a restored cluster had no time in the old form. */
    *is_whole = h->first->f.is_old
                    ? h->first->ends.begins && h->first->f.since == 0
                    : point_is_first(h->first->f.from);
    for (size_t i = 0; !has && i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;
        struct file_lines l;
        struct line line;

        *is_whole &= f->from.revision <= read;
        if (!point_equal(f->from, f->to)) {
            file_lines_open(&l, all->depot, f);
            while (!has && file_lines_next(&l, &line)) {
                has = line_is_change(&line) ? !line.is_expired
                                            : line.sum != 0 && f->from.sum != 0;
            }
            *is_whole &= l.rc == ERR_EOF;
            read = l.at.revision > read ? l.at.revision : read;
            histories_close_file(all, &l);
        }
    }
    return has;
}

/* Find the parent that a head names, and whether `child` is a trial. */
static void link_parent(struct histories *all, size_t child)
{
    struct archive_history *h = &all->items[child];
    const struct head_parent *p = NULL;

    for (size_t i = 0; h->parent == NO_HISTORY && i < h->n_files; i++) {
        if (p != &all->folders[h->files[i].folder].head.parent) {
            p = &all->folders[h->files[i].folder].head.parent;
            h->parent =
                p->cluster[0] == '\0' ? NO_HISTORY : find_parent(all, child, p);
        }
    }
    if (p == NULL || h->parent == NO_HISTORY) {
        return;
    }
    const struct archive_history *parent = &all->items[h->parent];
    struct point last = parent->last->f.to;

    h->origin = h->parent;
    h->shared = p->point;
    h->is_fork = strcmp(p->cluster, h->cluster) == 0;
    if (last.revision > p->point.revision ||
        (last.sum != 0 && p->point.sum != 0 && last.sum != p->point.sum)) {
        bool is_whole;

        if (p->point.revision != 0 && !h->is_fork &&
            !has_writes(all, h, &is_whole)) {
            h->is_trial = is_whole;
            h->may_be_trial = !is_whole;
        }
    } else if (h->is_fork) { /* there is no other past */
        h->began = earlier_time(h->began, parent->until);
    }
    h->left_revision = p->point.revision;
    h->left_second = h->began;
}

/* --- histories beside each other --- */

/* What a history has, and another one lacks. Unknown times are 0. */
struct branch {
    const struct history_file *first;
    int64_t started; /* its first process began then, by its own clock */
    int64_t alive;   /* a process has first written it by then */
    int64_t seen;    /* and last */
};

/* Describe the files of `h` that `other` lacks. A shared file counts, too, if
 * it shows a machine that had not changed by the time `after`. */
static struct branch branch_of(const struct histories *all,
                               const struct archive_history *h,
                               const struct archive_history *other,
                               int64_t after)
{
    struct branch b = {0};

    for (const struct history_file *f = h->files; f < h->files + h->n_files;
         f++) {
        bool is_own = other->up_to[f->index] != WHOLE_FILE;

        if (!f->f.is_cut && (is_own || (!f->f.is_base && f->seen > after))) {
            b.first = b.first == NULL && is_own ? f : b.first;
            b.started = earlier_time(
                b.started, archive_folder_second(all->folders[f->folder].name));
            b.alive = earlier_time(b.alive, f->f.is_old ? h->began : f->seen);
            b.seen = f->seen > b.seen ? f->seen : b.seen;
        }
    }
    return b;
}

/* Find the history that `fork` has left last, among those that were written
 * before it. */
static void link_fork(struct histories *all, size_t fork)
{
    struct archive_history *h = &all->items[fork];
    uint64_t latest = 0;

    for (size_t i = 0; i < all->n; i++) {
        const struct archive_history *other = &all->items[i];

        if (other->last->home != h->last->home || is_ancestor(all, fork, i)) {
            continue;
        }
        struct branch own = branch_of(all, h, other, INT64_MAX);

        if (own.first != NULL && own.first->f.from.revision > latest &&
            branch_of(all, other, h, INT64_MAX).alive <= own.alive &&
            histories_have_point(all, i, own.first->f.from)) {
            h->origin = i;
            h->left_revision = latest = own.first->f.from.revision;
            h->left_second = earlier_time(own.first->f.since, own.alive);
        }
    }
}

static const struct archive_history *
oldest_ancestor(const struct histories *all, const struct archive_history *h)
{
    return h->parent == NO_HISTORY
               ? h
               : oldest_ancestor(all, &all->items[h->parent]);
}

bool histories_left_before(struct histories *all, size_t history, size_t other,
                           int64_t second)
{
    const struct archive_history *h = &all->items[history];
    bool has = false;

    for (size_t i = 0; !has && i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;
        struct point p = f->from;
        struct file_lines l;
        struct line line;

        if (f->is_base || f->is_old || f->since >= second ||
            all->items[other].up_to[h->files[i].index] == WHOLE_FILE) {
            continue;
        }
        file_lines_open(&l, all->depot, f);
        while (file_lines_next(&l, &line) && line.second != 0) {
            history_correct(h, false, line.revision, &line.second,
                            &line.latest);
            if (line.second >= second || line.latest >= second) {
                break;
            }
            p = l.at;
        }
        histories_close_file(all, &l);
        has = !point_equal(p, f->from) && !histories_have_point(all, other, p);
    }
    return has;
}

int64_t histories_replaced_at(struct histories *all, size_t h, size_t next)
{
    const struct archive_history *a = &all->items[h];
    const struct archive_history *b = &all->items[next];
    const struct archive_history *x = oldest_ancestor(all, a);
    const struct archive_history *y = oldest_ancestor(all, b);
    struct branch early = branch_of(all, a, b, INT64_MAX);
    bool outlives =
        branch_of(all, b, a, early.seen).seen > early.seen + HISTORY_OVERLAP_S;
    /* Until `next` has outlived `h`, an overlap may mean that both run. */
    int64_t overlap = outlives ? HISTORY_OVERLAP_S : 0;
    struct branch late = branch_of(all, b, a, early.alive + overlap);

    /* An old folder only shows that its machine has left its own parent. */
    if (b->last->f.is_old && (b->is_fork ? b->parent != h : x != y)) {
        return 0;
    }
    /* A copy may have run for long before it could write its first file. */
    int64_t start = strcmp(a->cluster, b->cluster) == 0
                        ? earlier_time(late.started, late.alive)
                        : late.alive;
    bool is_kin = x == y || (x->cluster[0] != '\0' &&
                             strcmp(x->cluster, y->cluster) == 0);
    bool is_later =
        late.alive > early.alive || outlives ||
        (late.alive == early.alive && b->parent == h && !b->is_fork);

    if (!is_kin || !is_later || early.seen > start + overlap) {
        return 0;
    }
    /* A change may be from the very end of its second. */
    return histories_left_before(all, next, h,
                                 early.seen - HISTORY_OVERLAP_S - 1)
               ? 0
               : start;
}

/* --- the path of a history --- */

char *histories_path_to(const struct histories *all, size_t history,
                        const struct history_file *f)
{
    const struct history_folder *in = &all->folders[f->folder];
    size_t len = archive_folder_len(in->name);
    char *name = xstrdup(f->f.name);
    bool has_folder = true;
    bool has_cluster =
        archive_is_cluster((struct bytes){(uint8_t *)name, len}) ||
        (len == 0 && in->home == 0 &&
         all->folders[all->n_folders - 1].home == 0);

    for (size_t i = 0; i < all->n_files; i++) {
        if (all->items[history].up_to[i] != WHOLE_FILE) {
            has_folder &= all->files[i].folder != f->folder;
            has_cluster &= all->files[i].home != f->home;
        }
    }
    if (has_folder) {
        name[has_cluster ? len : strlen(in->name)] = '\0';
    }
    char *path = histories_path(all, name);

    xfree(name);
    return path;
}

bool histories_have_named(const struct histories *all)
{
    bool has = false;

    for (size_t i = 0; i < all->n; i++) {
        has |= all->items[i].is_named;
    }
    return has;
}

/* Mark a history for each named file that the marked ones lack. It may go on
 * with the changes of a copy, so it only counts as named if no other does. */
static void mark_named(struct histories *all)
{
    for (size_t i = all->n_files; i-- > 0;) {
        const struct history_file *f = &all->files[i];
        size_t first = paths_with(all, 0, f, NO_HISTORY);
        size_t named = first;

        while (named != NO_HISTORY && !all->items[named].is_named) {
            named = paths_with(all, named + 1, f, NO_HISTORY);
        }
        if (f->is_named && first != NO_HISTORY && named == NO_HISTORY) {
            struct archive_history *h = &all->items[first];

            h->is_named = !histories_have_named(all);
            h->is_across_gap |= !h->is_named;
        }
    }
}

/* --- opening an archive --- */

static int find_histories(struct histories *all, struct errmsg *em)
{
    for (size_t i = 0; all->rc == 0 && i < all->n_files; i++) {
        struct history_file *f = &all->files[i];

        if (f->f.is_old && !f->f.is_base) {
            struct errmsg why;
            int rc = file_lines_measure(all->depot, &f->f, &f->ends, &why);

            histories_note_error(all, rc, &why);
        }
    }
    histories_group(all);
    for (size_t i = 0; i < all->n; i++) {
        struct archive_history *h = &all->items[i];

        choose_times(all, h);
        history_set_trust(all, h, 0);
        for (size_t k = 0; k < h->n_files; k++) {
            add_facts(all, h, &h->files[k]);
        }
        h->has_rest |= histories_unpacked_after(all, h->last->f.to);
        h->dir = histories_path_to(all, i, h->last);
        h->left_second = h->began;
    }
    for (size_t i = 0; i < all->n; i++) {
        link_parent(all, i);
    }
    for (size_t i = 0; i < all->n; i++) {
        link_fork(all, i);
    }
    mark_named(all);
    return all->rc < 0 ? errmsg_text(em, all->rc, "%s", all->why.text) : 0;
}

/* Return where the id of a cluster begins in `path`, if it is one of the last
 * three names. Otherwise return the length of `path`. */
static size_t find_cluster_in(const char *path)
{
    const char *host = strstr(path, "://");
    size_t low = host == NULL ? 0
                              : (size_t)(host - path) + strlen("://") +
                                    strcspn(host + strlen("://"), "/");
    size_t end = strlen(path);
    struct archive_file file;

    for (int n = archive_file_parse(path, &file) ? 3 : 2; n > 0 && end > low;
         n--) {
        size_t at = end;

        while (at > low && path[at - 1] != '/') {
            at--;
        }
        if (archive_is_cluster(
                (struct bytes){(const uint8_t *)path + at, end - at})) {
            return at;
        }
        end = at - (at > 0);
    }
    return strlen(path);
}

int histories_open_folders(struct vfs *fs, const struct s3_system *s3,
                           const struct age_keys *keys, const char *dir,
                           struct histories *out, struct errmsg *em)
{
    char *path = keyed_other_path(keys, dir);

    for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--) {
        path[n - 1] = '\0';
    }
    size_t at = find_cluster_in(path);
    char *top = at == 0 && path[0] != '\0' ? xstrdup(".")
                                           : xasprintf("%.*s", (int)at, path);

    *out = (struct histories){0};
    int rc = archive_depot_open(top, fs, s3, keys, &out->depot, em);

    out->owns_depot = rc == 0;
    rc = rc < 0 ? rc : histories_list(out, path + at, em);
    rc = rc < 0 ? rc
                : encryption_check_plain(out->depot, &out->listing, path + at,
                                         &out->notes, em);
    histories_find_strays(out, path + at);
    xfree(top);
    xfree(path);
    return rc;
}

int histories_open(struct vfs *fs, const struct s3_system *s3,
                   const struct age_keys *keys, const char *dir,
                   struct histories *out, struct errmsg *em)
{
    int rc = histories_open_folders(fs, s3, keys, dir, out, em);

    return rc < 0 ? rc : find_histories(out, em);
}

int histories_open_in(struct depot *d, const char *named, struct histories *out,
                      struct errmsg *em)
{
    *out = (struct histories){.depot = d};
    int rc = histories_list(out, named, em);

    return rc < 0 ? rc : find_histories(out, em);
}

void histories_release(struct histories *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        file_head_release(&all->folders[i].head);
        xfree(all->folders[i].name);
    }
    while (all->n > 0) {
        paths_remove(all, all->n - 1);
    }
    depot_close(all->owns_depot ? all->depot : NULL);
    depot_listing_release(&all->listing);
    archive_files_release(&all->unpacked);
    xfree(all->unread);
    xfree(all->folders);
    xfree(all->files);
    xfree(all->items);
    buf_release(&all->notes);
    *all = (struct histories){0};
}

int histories_read_base(struct histories *all, const struct history_file *base,
                        struct kvstore *store, struct errmsg *em)
{
    char *path = histories_path(all, base->f.name);
    struct vfs_file *file;
    int rc = depot_read(all->depot, base->f.name, &file, em);

    if (rc == 0) {
        rc = base_load(file, path, store, em);
        (void)vfs_close(file);
        if (rc < 0 && all->depot->read_error.text[0] != '\0') {
            rc = depot_read_failed(all->depot, base->f.name, rc, em);
        } else if (rc < 0 && !err_is_of_system(rc)) {
            rc = ERR_DAMAGED;
        }
    }
    if (rc == 0 && kvstore_revision(store) != base->f.to.revision) {
        rc = errmsg_text(em, ERR_DAMAGED, "%s has the revision %" PRIu64, path,
                         kvstore_revision(store));
    }
    histories_note_error(all, rc, em);
    xfree(path);
    return rc;
}
