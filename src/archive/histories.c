/* Finds the folders in an archive, and groups those that have the same changes.
 * See histories.h. */

#include "src/archive/histories.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "src/archive/same_history.h"
#include "src/archive/tail.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

#define DEPTH 2 /* levels of folders to search */

#define SHOWN_BYTES ((size_t)60) /* longer values are cut when printed */

/* Maximum overlap between a cluster and the one that replaced it. Clocks
 * differ, so the new one may seem to begin too early. */
#define OVERLAP_S 2

/* --- end of an archive folder --- */

/* Find the last revision in the folder. */
static void find_end(struct history_folder *f)
{
    const struct folder_files *bases = &f->files.bases;

    for (size_t i = f->files.changes.n; f->revision == 0 && i-- > 0;) {
        struct tail end;

        tail_read(&f->files, i, &end);
        f->revision = end.revision;
        f->second = end.second;
        f->has_rest |= end.has_rest;
    }
    if (bases->n > 0 && bases->items[bases->n - 1].revision > f->revision) {
        f->revision = bases->items[bases->n - 1].revision;
        f->second = 0;
    }
}

/* Return the earlier of two times. 0 stands for an unknown time. */
static int64_t earlier(int64_t a, int64_t b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

/* Find the earliest and the latest time in the files of the folder. */
static void find_times(struct history_folder *f)
{
    const struct folder_files *bases = &f->files.bases;

    f->began = bases->n > 0 ? bases->items[0].named : 0;
    f->began = earlier(f->began, folder_first_line(&f->files, 0).second);
    f->seen = bases->n > 0 ? bases->items[bases->n - 1].named : 0;
    f->seen = f->second > f->seen ? f->second : f->seen;
}

/* --- finding the folders of an archive --- */

static void read_about(struct histories *all, struct history_folder *f)
{
    char *path = vfs_join(f->dir, ABOUT_NAME);
    char *home = vfs_parent(f->dir);
    struct errmsg em;
    int rc = folder_info_read(all->fs, path, &f->about, &em);

    if (rc < 0) {
        folder_info_release(&f->about);
        /* Release 0.4 wrote no about.json, but also no folders ID-N. */
        f->lacks_about =
            rc != -ENOENT || strchr(history_folder_name(f->dir), '-') != NULL;
        if (rc != -ENOENT) {
            (void)buf_printf(&all->notes, "%s\n", em.text);
        }
    }
    if (f->about.cluster[0] == '\0' &&
        folder_is_cluster(history_folder_name(home))) {
        memcpy(f->about.cluster, history_folder_name(home),
               CLUSTER_ID_TEXT_SIZE);
    }
    xfree(home);
    xfree(path);
}

static void add_folder(struct histories *all, const char *dir,
                       const struct folder *files)
{
    struct history_folder f = {
        .dir = xstrdup(dir), .files = *files, .history = NO_HISTORY};

    read_about(all, &f);
    find_end(&f);
    find_times(&f);
    all->folders = xgrow(all->folders, &all->folders_cap, all->n_folders + 1,
                         sizeof(*all->folders));
    all->folders[all->n_folders++] = f;
}

static int collect(struct histories *all, const char *dir, unsigned depth);

/* Search a subdirectory for files of the archive. Adds a note if it cannot be
 * read. */
static int collect_below(struct histories *all, const char *path,
                         unsigned depth)
{
    enum vfs_kind kind;
    int rc = vfs_stat(all->fs, path, &kind);

    rc = rc == 0 && kind == VFS_DIR ? collect(all, path, depth - 1)
         : rc == -ENOENT            ? 0 /* a link to nothing */
                                    : rc;
    if (rc < 0) {
        (void)buf_printf(&all->notes, "%s cannot be read: %s\n", path,
                         err_str(rc));
    }
    if (rc < 0 && depth == DEPTH && all->unread == NULL) {
        all->unread = xstrdup(path);
    }
    return rc;
}

/* Find the folders with archive files, down to `depth` levels below `dir`.
 * Returns an error only if there are none. */
static int collect(struct histories *all, const char *dir, unsigned depth)
{
    struct vfs_names names = {0};
    size_t n = all->n_folders;
    struct folder files;
    int rc = folder_open(all->fs, dir, &files);
    int below = 0;

    if (rc == 0 && files.bases.n + files.changes.n > 0) {
        add_folder(all, dir, &files);
        return 0;
    }
    folder_release(&files);
    rc = rc < 0 || depth == 0 ? rc : vfs_list_sorted(all->fs, dir, &names);
    for (size_t i = 0; rc == 0 && i < names.n; i++) {
        char *path = vfs_join(dir, names.names[i]);
        bool is_lost = strcmp(names.names[i], VFS_LOST_FOUND) == 0;
        int found = is_lost ? 0 : collect_below(all, path, depth);

        below = found < 0 ? found : below;
        xfree(path);
    }
    vfs_names_release(&names);
    return rc == 0 && all->n_folders == n ? below : rc;
}

static bool has_cluster(const struct histories *all, const char *cluster)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        if (strcmp(all->folders[i].about.cluster, cluster) == 0) {
            return true;
        }
    }
    return false;
}

/* If the clusters found so far were restored from older clusters, also find the
 * folders of these. `root` is the directory of all clusters. */
static void collect_parents(struct histories *all, const char *root)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        const char *cluster = all->folders[i].about.parent.cluster;
        char *path = vfs_join(root, cluster);

        if (cluster[0] != '\0' && !has_cluster(all, cluster)) {
            (void)collect(all, path, DEPTH - 1);
        }
        xfree(path);
    }
}

/* --- grouping the folders of an archive --- */

static int compare_folders(const void *a, const void *b)
{
    const struct history_folder *x = a;
    const struct history_folder *y = b;

    return x->revision != y->revision ? (x->revision < y->revision ? 1 : -1)
           : x->second != y->second   ? (x->second < y->second ? 1 : -1)
                                      : strcmp(x->dir, y->dir);
}

/* Find the history of the i-th folder. If several histories begin with its
 * changes, choose the one with a folder that continues it directly. Otherwise,
 * prefer one with equal changes. Returns all->n if there is none. */
static size_t find_history(const struct histories *all, size_t i)
{
    size_t found = all->n;

    for (size_t k = 0; k < i; k++) {
        const struct history_folder *next = &all->folders[k];

        if (history_folder_before(all, next) == &all->folders[i] &&
            history_compare(all, i, next->history) != FOLDERS_DIFFERENT) {
            return next->history;
        }
    }
    for (size_t h = 0; h < all->n; h++) {
        enum likeness result = history_compare(all, i, h);

        if (result == FOLDERS_EQUAL) {
            return h;
        }
        found = result == FOLDERS_APART && found == all->n ? h : found;
    }
    return found;
}

/* Group the folders that have the same changes. Each group is one history. Its
 * first folder has the most revisions. */
static void group(struct histories *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        size_t h = find_history(all, i);

        if (h == all->n) {
            all->items =
                xgrow(all->items, &all->cap, all->n + 1, sizeof(*all->items));
            all->items[all->n++] = (struct archive_history){
                .folder = i, .parent = NO_HISTORY, .first = UINT64_MAX};
        }
        all->folders[i].history = h;
    }
}

static void share_times(const struct folder *from, struct history_folder *to)
{
    if (from->times.n + to->files.times.n > 0) {
        folder_correct(&to->files, &from->times);
        to->revision = 0;
        to->second = 0;
        to->has_rest = false;
        find_end(to);
        find_times(to);
    }
}

/* times.json corrects times from wrong clocks. Use the newest one for all
 * folders of a history. The first one is the newest, because folders with more
 * revisions come first. */
static void correct_times(struct histories *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        struct history_folder *f = &all->folders[i];
        size_t from = 0;

        while (from < all->n_folders &&
               (all->folders[from].history != f->history ||
                !all->folders[from].files.has_times)) {
            from++;
        }
        if (from < all->n_folders && from != i) {
            share_times(&all->folders[from].files, f);
        }
    }
}

/* --- description of an archived history --- */

/* Return the start time of the folder. If it continues another folder, the time
 * of its first line may be too early. */
static int64_t begin_of(const struct history_folder *f)
{
    return f->about.parent.cluster[0] != '\0' && f->about.began != 0
               ? f->about.began
               : earlier(f->began, f->about.began);
}

static void describe(struct histories *all, const struct history_folder *f)
{
    const struct folder *files = &f->files;
    struct archive_history *h = &all->items[f->history];

    if (files->changes.n > 0) {
        h->first = min_u64(h->first, files->changes.items[0].revision);
    }
    if (files->bases.n > 0) {
        h->first = min_u64(h->first, files->bases.items[0].revision);
    }
    memcpy(h->cluster, f->about.cluster, sizeof(h->cluster));
    h->name = h->name == NULL ? f->about.name : h->name;
    h->began = earlier(h->began, begin_of(f));
    h->seen = f->seen > h->seen ? f->seen : h->seen;
    h->is_named |= f->is_named;
    if (f->revision >= h->revision) {
        h->revision = f->revision;
        h->second = f->second > h->second ? f->second : h->second;
        h->has_rest |= f->has_rest;
    }
}

/* Return whether a folder with this name contains the history. */
static bool has_folder(const struct histories *all, size_t history,
                       const char *name)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        if (all->folders[i].history == history &&
            strcmp(history_folder_name(all->folders[i].dir), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Return whether `h` is `other` or one of its ancestors. */
static bool is_ancestor(const struct histories *all, size_t h, size_t other)
{
    while (other != NO_HISTORY && other != h) {
        other = all->items[other].parent;
    }
    return other == h;
}

/* Return whether the oldest base in a folder of this history has the given
 * revision. */
static bool has_base(const struct histories *all, size_t history,
                     uint64_t revision)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        const struct folder_files *bases = &all->folders[i].files.bases;

        if (all->folders[i].history == history && bases->n > 0 &&
            bases->items[0].revision == revision) {
            return true;
        }
    }
    return false;
}

/* Find the history that this folder continues, for example after a restore. If
 * several are possible, choose the newest. */
static void find_parent(struct histories *all, const struct history_folder *f)
{
    const struct archive_parent *p = &f->about.parent;
    struct archive_history *h = &all->items[f->history];

    for (size_t i = 0; p->cluster[0] != '\0' && i < all->n; i++) {
        const struct archive_history *other = &all->items[i];

        if (strcmp(other->cluster, p->cluster) == 0 &&
            !is_ancestor(all, f->history, i) &&
            (p->folder == NULL || has_folder(all, i, p->folder)) &&
            (h->parent == NO_HISTORY ||
             other->seen > all->items[h->parent].seen)) {
            h->parent = i;
            h->shared = p->revision;
        }
    }
    if (h->parent != NO_HISTORY && strcmp(p->cluster, h->cluster) == 0) {
        /* A machine and its copy can have different users and roles at their
         * last common revision, so each uses its own backup of them. */
        h->first = p->revision - has_base(all, f->history, p->revision);
    } else if (h->parent != NO_HISTORY && h->first > 0) {
        h->first--; /* revision `first` is part of this history */
    }
}

/* If history `i` has no known parent, use the parent of another history with
 * the same cluster id. Clusters that were restored from the same state have the
 * same id. */
static void inherit_parent(struct histories *all, size_t i)
{
    struct archive_history *h = &all->items[i];

    for (size_t j = 0; h->parent == NO_HISTORY && j < all->n; j++) {
        const struct archive_history *other = &all->items[j];

        if (j != i && other->parent != NO_HISTORY && h->cluster[0] != '\0' &&
            strcmp(other->cluster, h->cluster) == 0 &&
            strcmp(all->items[other->parent].cluster, h->cluster) != 0 &&
            !is_ancestor(all, i, other->parent)) {
            h->parent = other->parent;
            h->shared = other->shared;
        }
    }
}

/* Return the path for a command that restores this history and no other: the
 * directory of the cluster, or the folder of one member if the directory has
 * several histories. */
static char *select_by(const struct histories *all, size_t history)
{
    const struct history_folder *own =
        &all->folders[all->items[history].folder];
    char *home = vfs_parent(own->dir);
    bool is_alone = folder_is_cluster(history_folder_name(home));

    for (size_t i = 0; is_alone && i < all->n_folders; i++) {
        const struct history_folder *f = &all->folders[i];

        is_alone = f->history == history || !history_are_neighbours(own, f);
    }
    if (!is_alone) {
        xfree(home);
        return xstrdup(own->dir);
    }
    return home;
}

static void complete(struct histories *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        describe(all, &all->folders[i]);
    }
    for (size_t i = 0; i < all->n_folders; i++) {
        const struct history_folder *f = &all->folders[i];

        if (all->items[f->history].parent == NO_HISTORY) {
            find_parent(all, f);
        }
    }
    for (size_t i = 0; i < all->n; i++) {
        inherit_parent(all, i);
        all->items[i].dir = select_by(all, i);
    }
    for (size_t i = 0; i < all->n; i++) {
        struct archive_history *h = &all->items[i];

        h->family = i;
        while (all->items[h->family].parent != NO_HISTORY) {
            h->family = all->items[h->family].parent;
        }
        h->first = h->parent == NO_HISTORY ? 0 : h->first;
    }
}

/* --- opening the histories of an archive --- */

/* Find the archive folders in `dir`. If `dir` is the folder of one member,
 * include the other members. If `dir` has only one cluster, include the older
 * clusters from which it was restored. */
static int find_folders(struct histories *all, const char *dir)
{
    char *home = vfs_parent(dir);
    bool is_member = folder_is_cluster(history_folder_name(home)) &&
                     folder_has_files(all->fs, dir) > 0;
    bool is_cluster = !is_member && folder_is_cluster(history_folder_name(dir));
    int rc = collect(all, is_member ? home : dir,
                     is_member || is_cluster ? DEPTH - 1 : DEPTH);

    for (size_t i = 0; i < all->n_folders; i++) {
        struct history_folder *f = &all->folders[i];

        f->is_named = !is_member || strcmp(history_folder_name(f->dir),
                                           history_folder_name(dir)) == 0;
    }
    if (is_member || is_cluster) {
        char *root = vfs_parent(is_member ? home : dir);

        collect_parents(all, root);
        xfree(root);
    }
    xfree(home);
    return rc;
}

int histories_open(struct vfs *fs, const char *dir, struct histories *out)
{
    size_t len = strlen(dir);
    char *path;
    int rc;

    while (len > 1 && dir[len - 1] == '/') {
        len--;
    }
    path = xasprintf("%.*s", (int)len, dir);
    *out = (struct histories){.fs = fs};
    buf_init(&out->notes, BUF_UNLIMITED);
    rc = find_folders(out, path);
    if (out->n_folders > 0) {
        qsort(out->folders, out->n_folders, sizeof(*out->folders),
              compare_folders);
        group(out);
        correct_times(out);
        complete(out);
    }
    xfree(path);
    return rc;
}

void histories_release(struct histories *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        folder_release(&all->folders[i].files);
        folder_info_release(&all->folders[i].about);
        xfree(all->folders[i].dir);
    }
    for (size_t i = 0; i < all->n; i++) {
        xfree(all->items[i].dir);
    }
    xfree(all->unread);
    xfree(all->folders);
    xfree(all->items);
    buf_release(&all->notes);
    *all = (struct histories){0};
}

/* --- names of archived histories --- */

const struct history_folder *histories_next_member(const struct histories *all,
                                                   size_t history, uint64_t id)
{
    const struct history_folder *next = NULL;

    for (size_t i = 0; i < all->n_folders; i++) {
        const struct history_folder *f = &all->folders[i];

        if (f->history == history && f->about.urls != NULL &&
            f->about.member > id &&
            (next == NULL || f->about.member < next->about.member)) {
            next = f;
        }
    }
    return next;
}

void histories_print_members(const struct histories *all, size_t history,
                             struct buf *b)
{
    const struct history_folder *f = histories_next_member(all, history, 0);

    for (const char *before = " "; f != NULL; before = ",") {
        (void)buf_printf(b, "%s%" PRIu64 "=%s", before, f->about.member,
                         f->about.urls);
        f = histories_next_member(all, history, f->about.member);
    }
}

/* Append the last change that was archived in a folder, if there is one. */
static void print_last(const struct history_folder *f, struct buf *b)
{
    const struct folder_files *changes = &f->files.changes;
    size_t start = b->len;
    bool is_tail = changes->n > 0;

    for (uint64_t back = 1; is_tail && b->len == start; back *= 16) {
        struct record_reader lines;
        struct line l;

        is_tail = tail_open(&lines, &f->files, changes->n - 1, back);
        while (record_reader_next(&lines, &l) > 0) {
            if (line_is_change(&l)) {
                b->len = start;
                (void)buf_append_str(b, ", last change: ");
                text_put_quoted(b, l.pair.key);
                (void)buf_append_byte(b, ' ');
                l.pair.value.len = min_size(l.pair.value.len, SHOWN_BYTES);
                text_put_quoted(b, l.pair.value);
            }
        }
        record_reader_close(&lines);
    }
}

/* Return whether other changes were archived with the same cluster id, for
 * example by a copy of the cluster. */
static bool has_twin(const struct histories *all, size_t history)
{
    for (size_t i = 0; i < all->n; i++) {
        if (i != history &&
            strcmp(all->items[i].cluster, all->items[history].cluster) == 0) {
            return true;
        }
    }
    return false;
}

void histories_print(const struct histories *all, size_t history, struct buf *b)
{
    const struct archive_history *h = &all->items[history];
    char from[TIME_TEXT_SIZE];
    char to[TIME_TEXT_SIZE];

    time_text_print(h->began, from);
    time_text_print(h->seen, to);
    (void)buf_append_str(b, h->name == NULL ? "cluster" : h->name);
    histories_print_members(all, history, b);
    (void)buf_printf(b, " from %s to %s, revision %" PRIu64, from, to,
                     h->revision);
    if (has_twin(all, history)) {
        print_last(&all->folders[h->folder], b);
    }
}

/* --- finding the history that contains a moment --- */

/* Return whether the history may contain `at`. A time must be after the history
 * began. A revision must be one of the history's revisions. */
static bool may_have(const struct archive_history *h,
                     const struct archive_moment *at)
{
    if (at->second != 0) {
        return h->began == 0 || h->began < at->second;
    }
    return at->revision == 0 ||
           (h->first < at->revision && at->revision <= h->revision);
}

/* Return the time at which the machine or cluster that writes `next` parted
 * from `h`. This can be before `next` began: a machine that notices a copy of
 * itself begins a new folder, and this folder can be a history of its own. */
static int64_t parted_at(const struct histories *all, size_t h, size_t next)
{
    const struct archive_history *items = all->items;
    size_t parent = items[next].parent;

    while (parent != NO_HISTORY && !is_ancestor(all, parent, h) &&
           strcmp(items[parent].cluster, items[next].cluster) == 0) {
        next = parent;
        parent = items[next].parent;
    }
    return items[next].began;
}

bool histories_are_in_turn(const struct histories *all, size_t h, size_t next)
{
    const struct archive_history *a = &all->items[h];
    const struct archive_history *b = &all->items[next];

    return a->family == b->family && b->began > a->began &&
           a->seen <= parted_at(all, h, next) + OVERLAP_S;
}

/* Set may[i] for the histories in `from` that may contain `at`, and return
 * their number. Unless `at` is a revision, leave out histories that were
 * replaced before `at`. */
static size_t pick(const struct histories *all, const bool *from,
                   const struct archive_moment *at, bool *may)
{
    size_t n = 0;

    for (size_t i = 0; i < all->n; i++) {
        may[i] = from[i] && may_have(&all->items[i], at);
    }
    for (size_t i = 0; i < all->n; i++) {
        for (size_t j = 0; j < all->n && may[i] && at->revision == 0; j++) {
            may[i] = !(from[j] && may_have(&all->items[j], at) &&
                       histories_are_in_turn(all, i, j));
        }
        n += may[i];
    }
    return n;
}

/* Return whether `at` is before the history began, so that an earlier one may
 * have it. */
static bool is_earlier(const struct archive_history *h,
                       const struct archive_moment *at)
{
    return at->second != 0
               ? at->second <= h->began
               : at->revision <= (h->shared != 0 ? h->shared : h->first);
}

/* Replace each history in `from` by its parent, from which it was restored, if
 * `at` is before the history began. Returns false if none remains. */
static bool go_up(const struct histories *all, const struct archive_moment *at,
                  bool *from)
{
    bool *parents = xcalloc(all->n + 1, sizeof(*parents));
    bool has = false;

    for (size_t i = 0; i < all->n; i++) {
        size_t parent = all->items[i].parent;

        if (from[i] && parent != NO_HISTORY && is_earlier(&all->items[i], at)) {
            parents[parent] = has = true;
        }
    }
    memcpy(from, parents, all->n * sizeof(*from));
    xfree(parents);
    return has;
}

size_t histories_find(const struct histories *all,
                      const struct archive_moment *at, bool *may)
{
    bool *from = xcalloc(all->n + 1, sizeof(*from));
    size_t n = 0;

    for (size_t i = 0; i < all->n; i++) {
        from[i] = all->items[i].is_named;
    }
    do {
        n = pick(all, from, at, may);
    } while (n == 0 && go_up(all, at, from));
    xfree(from);
    return n;
}
