/* Comparing the histories of archive folders. See same_history.h. */

#include "src/archive/same_history.h"

#include <inttypes.h>
#include <stdlib.h>

#include "src/archive/revision_sum.h"
#include "src/archive/tail.h"

const char *history_folder_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

#define TRACE_REVISIONS 16

/* The TRACE_REVISIONS revisions up to a given one. `text` has a checksum of
 * each. */
struct trace {
    bool is_there;  /* the given revision is in the folder */
    int64_t second; /* time of the given revision */
    struct buf text;
};

/* Open the changes after `from` in the file that contains `revision`. Some
 * earlier changes may come first, perhaps not all of their revision. */
static void open_before(struct record_reader *lines, const struct folder *f,
                        uint64_t from, uint64_t revision)
{
    size_t i =
        revision == 0 ? f->changes.n : folder_find(&f->changes, revision - 1);
    uint64_t back = 1;

    if (i == f->changes.n) {
        record_reader_open(lines, f, i);
        return;
    }
    while (tail_open(lines, f, i, back) && lines->revision >= from) {
        record_reader_close(lines);
        back *= 16;
    }
}

static void find_trace(const struct folder *f, uint64_t revision,
                       struct trace *out)
{
    uint64_t from = revision - min_u64(revision, TRACE_REVISIONS);
    struct revision_sum sum = {0};
    struct record_reader lines;
    struct line l;

    *out = (struct trace){0};
    buf_init(&out->text, BUF_UNLIMITED);
    open_before(&lines, f, from, revision);
    while (!out->is_there && record_reader_next(&lines, &l) > 0 &&
           l.revision <= revision) {
        if (l.revision <= from || !line_is_change(&l)) {
            continue;
        }
        revision_sum_add(&sum, l.revision, l.kind == LINE_DELETION, &l.pair);
        if (!l.is_followed) {
            (void)buf_printf(&out->text, "%" PRIu64 " %08" PRIx32 "\n",
                             l.revision, revision_sum_get(&sum));
            out->is_there = l.revision == revision;
            out->second = l.second;
        }
    }
    revision_sum_release(&sum);
    record_reader_close(&lines);
}

/* Return whether one text ends with the other. One folder may lack older
 * changes. */
static bool is_same_text(const struct trace *a, const struct trace *b)
{
    size_t n = min_size(a->text.len, b->text.len);

    return memcmp(a->text.data + a->text.len - n,
                  b->text.data + b->text.len - n, n) == 0;
}

static bool is_same_time(const struct trace *a, const struct trace *b)
{
    return a->second == 0 || b->second == 0 || a->second == b->second;
}

/* Return whether the folder branched off from another one before `revision`. */
static bool has_left(const struct history_folder *f, uint64_t revision)
{
    const struct archive_parent *p = &f->about.parent;

    return p->cluster[0] != '\0' && strcmp(p->cluster, f->about.cluster) == 0 &&
           p->revision < revision;
}

bool history_are_neighbours(const struct history_folder *a,
                            const struct history_folder *b)
{
    size_t len = (size_t)(history_folder_name(a->dir) - a->dir);

    return len == (size_t)(history_folder_name(b->dir) - b->dir) &&
           memcmp(a->dir, b->dir, len) == 0 &&
           strcmp(a->about.cluster, b->about.cluster) == 0;
}

const struct history_folder *
history_folder_before(const struct histories *all,
                      const struct history_folder *f)
{
    const char *name = f->about.parent.folder;

    for (size_t i = 0; name != NULL && i < all->n_folders; i++) {
        const struct history_folder *other = &all->folders[i];

        if (history_are_neighbours(f, other) &&
            strcmp(history_folder_name(other->dir), name) == 0 &&
            strcmp(f->about.parent.cluster, f->about.cluster) == 0) {
            return other;
        }
    }
    return NULL;
}

/* Return the last revision of `other` that `f` shares according to about.json:
 * `f` continues `other`, maybe with folders in between. Returns UINT64_MAX if
 * `f` does not continue `other`. */
static uint64_t shared_with(const struct histories *all,
                            const struct history_folder *f,
                            const struct history_folder *other)
{
    uint64_t shared = UINT64_MAX;

    for (size_t i = 0; f != NULL && i < all->n_folders; i++) {
        shared = min_u64(shared, f->about.parent.revision);
        f = history_folder_before(all, f);
        if (f == other) {
            return shared;
        }
    }
    return UINT64_MAX;
}

bool history_folder_continues(const struct histories *all,
                              const struct history_folder *f,
                              const struct history_folder *other)
{
    return shared_with(all, f, other) != UINT64_MAX &&
           shared_with(all, other, f) == UINT64_MAX;
}

/* Return the first folder that `f` continues, maybe with others in between. */
static const struct history_folder *first_of(const struct histories *all,
                                             const struct history_folder *f)
{
    const struct history_folder *before = history_folder_before(all, f);

    for (size_t i = 0; before != NULL && i < all->n_folders; i++) {
        f = before;
        before = history_folder_before(all, f);
    }
    return f;
}

static bool is_restored(const struct history_folder *f)
{
    return f->about.parent.cluster[0] != '\0' &&
           strcmp(f->about.parent.cluster, f->about.cluster) != 0;
}

/* Return N if the name of a member's folder is ID-N, or 1 if it is ID. */
static uint64_t number_of(const char *name)
{
    const char *dash = strchr(name, '-');

    return dash == NULL ? 1 : strtoull(dash + 1, NULL, 10);
}

/* Return whether `f` continues a folder that was deleted, and that is older
 * than `other`. A member's folder has a higher number than those before it. */
static bool is_older(const struct history_folder *f,
                     const struct history_folder *other)
{
    return f->about.parent.folder != NULL && !is_restored(f) &&
           number_of(f->about.parent.folder) <
               number_of(history_folder_name(other->dir));
}

/* Return whether two clusters have written the folders. They have the same
 * cluster id if they were restored from the same state. A member then has two
 * folders that continue those of the older cluster. One of them may be deleted,
 * but not a later folder that continues it. */
static bool are_of_two(const struct histories *all,
                       const struct history_folder *a,
                       const struct history_folder *b)
{
    a = first_of(all, a);
    b = first_of(all, b);
    return a != b && a->about.member == b->about.member &&
           ((is_restored(a) && (is_restored(b) || is_older(b, a))) ||
            (is_restored(b) && is_older(a, b)));
}

/* Return whether `a` continues `b`, but not from its end. Then a copy of this
 * member has written the rest of `b`, or the member was set back. */
static bool branches_off(const struct histories *all,
                         const struct history_folder *a,
                         const struct history_folder *b)
{
    return shared_with(all, a, b) < b->revision;
}

/* Return whether any folder of the cluster of `f` has lost its about.json,
 * which names the folder that it continues. */
static bool lacks_origin(const struct histories *all,
                         const struct history_folder *f)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        if (all->folders[i].lacks_about &&
            history_are_neighbours(f, &all->folders[i])) {
            return true;
        }
    }
    return false;
}

/* Return whether the folders may have different changes before `revision`
 * according to about.json: one branches off from the other, or both from a
 * third one. If such a file is lost, any two folders may differ. */
static bool have_parted(const struct histories *all,
                        const struct history_folder *a,
                        const struct history_folder *b, uint64_t revision)
{
    uint64_t shared = min_u64(shared_with(all, a, b), shared_with(all, b, a));

    for (size_t i = 0; shared == UINT64_MAX && i < all->n_folders; i++) {
        uint64_t one = shared_with(all, a, &all->folders[i]);
        uint64_t two = shared_with(all, b, &all->folders[i]);

        if (one != UINT64_MAX && two != UINT64_MAX) {
            shared = min_u64(one, two);
        }
    }
    return shared < revision || are_of_two(all, a, b) || lacks_origin(all, a);
}

/* Compare the changes of two folders up to the end of the shorter one.
 *
 * A machine that was set back may repeat the same changes later. Then only the
 * times show that the folders differ. In other cases, times are ignored,
 * because clocks fail. */
static enum likeness compare(const struct history_folder *a,
                             const struct history_folder *b)
{
    uint64_t last = min_u64(a->revision, b->revision);
    enum likeness result = FOLDERS_APART;
    struct trace ta;
    struct trace tb;

    find_trace(&a->files, last, &ta);
    find_trace(&b->files, last, &tb);
    if (ta.is_there && tb.is_there) {
        result = is_same_text(&ta, &tb) &&
                         (is_same_time(&ta, &tb) ||
                          (!has_left(a, last) && !has_left(b, last)))
                     ? FOLDERS_EQUAL
                     : FOLDERS_DIFFERENT;
    }
    buf_release(&ta.text);
    buf_release(&tb.text);
    return result;
}

enum likeness history_compare(const struct histories *all, size_t i, size_t h)
{
    const struct history_folder *f = &all->folders[i];
    bool has_parted =
        !history_are_neighbours(&all->folders[all->items[h].folder], f);

    for (size_t k = 0; k < i && !has_parted; k++) {
        const struct history_folder *other = &all->folders[k];

        has_parted = other->history == h && (branches_off(all, other, f) ||
                                             branches_off(all, f, other));
    }
    for (size_t k = 0; k < i && !has_parted; k++) {
        const struct history_folder *other = &all->folders[k];
        enum likeness result =
            other->history == h ? compare(other, f) : FOLDERS_APART;

        if (result != FOLDERS_APART) {
            return result;
        }
        has_parted =
            other->history == h && have_parted(all, other, f, f->revision);
    }
    return f->about.cluster[0] != '\0' && !has_parted ? FOLDERS_APART
                                                      : FOLDERS_DIFFERENT;
}
