/* Reads the archives of releases 0.4 and 0.5 (see legacy_format.h). */

#include "src/archive/legacy_format.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/users.h"

/* Maximum size of about.json and times.json. */
#define OLD_FILE_MAX ((size_t)65536)

bool legacy_same_point(struct point a, struct point b)
{
    return a.revision == b.revision &&
           (a.sum == b.sum || a.sum == 0 || b.sum == 0);
}

/* --- folders and files --- */

static int get_old_file(struct catalog *c, struct catalog_folder *f,
                        const char *name, struct buf *out)
{
    AUTO_FREE char *whole =
        f->name[0] == '\0' ? xstrdup(name) : vfs_join(f->name, name);
    struct errmsg em;

    buf_reset(out);
    int rc = objstore_get(c->objstore, whole, out, &em);

    if (rc != -ENOENT) {
        bool is_locked = catalog_note_error(c, whole, rc, &em);

        catalog_note_doubt(c, rc, is_locked);
        f->is_locked |= is_locked && !f->has_head;
    }
    return rc;
}

void legacy_read_head(struct catalog *c, struct catalog_folder *f)
{
    struct corrections *times = &f->head.corrections;
    AUTO_BUF text = {};

    buf_init(&text, OLD_FILE_MAX);
    int rc = get_old_file(c, f, "about.json", &text);

    f->has_head = rc == 0 && file_head_parse(buf_bytes(&text), &f->head);
    /* A missing about.json is not damage, because release 0.4 wrote none. */
    if (!f->has_head && !f->is_locked && rc != -ENOENT) {
        AUTO_FREE char *path = catalog_path(c, f->name);

        buf_printf(&c->notes, "%s/about.json is damaged\n", path);
    }
    rc = get_old_file(c, f, "times.json", &text);
    for (struct bytes in = buf_bytes(&text); rc == 0 && in.len > 0;) {
        if (!file_head_add_correction(text_cut(&in, '\n'), times)) {
            rc = ERR_DAMAGED;
        }
    }
    /* We cannot read the clock corrections, so we must assume that any
     * timestamp may be wrong. */
    if (rc < 0 && rc != -ENOENT) {
        times->n = 1;
        times->items[0] = (struct time_correction){.revision = CORRECTION_OPEN,
                                                   .until = UINT32_MAX};
    }
}

void legacy_measure_files(struct catalog *c)
{
    for (size_t i = 0; c->rc == 0 && i < c->n_files; i++) {
        struct catalog_file *file = &c->files[i];

        if (file->f.is_old && !file->f.is_base && file->f.until == 0) {
            struct errmsg why;
            int rc =
                file_lines_measure(c->objstore, &file->f, &file->ends, &why);

            catalog_note_doubt(c, rc,
                               catalog_note_error(c, file->f.name, rc, &why));
        }
    }
}

static const char *own_name(const struct catalog_folder *folder)
{
    const char *slash = strrchr(folder->name, '/');

    return slash == nullptr ? folder->name : slash + 1;
}

bool legacy_has_folder(const struct run *run, const char *name)
{
    for (size_t i = 0; name != nullptr && i < run->files.n; i++) {
        if (strcmp(own_name(run->files.items[i].source->folder), name) == 0) {
            return true;
        }
    }
    return name == nullptr;
}

bool legacy_may_follow(const struct run *earlier, const struct run *run)
{
    bool is_fork = run->origin != nullptr &&
                   strcmp(run->origin->cluster, run->cluster) == 0;

    return !is_fork || earlier->last->folder == run->last->folder ||
           legacy_has_folder(earlier, run->origin->folder);
}

int64_t legacy_began(const struct run *run)
{
    const struct file_head *head = &run->files.items[0].source->folder->head;

    if (head->began == 0) {
        return run->began;
    }
    /* A restored cluster's folder starts with timestamps that it inherited from
     * its parent. In that case we trust the later time in about.json. */
    if (head->began > run->began) {
        return head->parent.cluster[0] != '\0' ? head->began : run->began;
    }
    bool is_first = run_begins_empty(run) || legacy_is_whole(run);

    return is_first ? head->began : run->began;
}

bool legacy_is_whole(const struct run *run)
{
    size_t end = run_files_find(&run->files, run->first.revision + 1);

    for (size_t i = 0; i < end; i++) {
        const struct catalog_file *file = run->files.items[i].source;

        /* In the old format, a restored cluster wrote its first revision
         * without a timestamp. */
        if (file->ends.begins && file->f.since == 0) {
            return true;
        }
    }
    return false;
}

/* --- upgrades and downgrades --- */

/* Read a file, and add up the checksums of its changes after revision `from`,
 * up to and including revision `to`. */
static uint64_t sum_between(struct catalog *c, const struct run_file *file,
                            uint64_t from, uint64_t to)
{
    struct file_lines l;
    struct line line;
    uint64_t sum = 0;

    file_lines_open(&l, c->objstore, &file->f);
    while (l.at.revision < to && file_lines_next(&l, &line)) {
        if (line_is_change(&line) && line.revision > from) {
            sum += change_sum(line.revision, line.kind == LINE_DELETION,
                              &line.pair);
        }
    }
    catalog_close_file(c, file->source, &l);
    catalog_note_doubt(c, l.rc, file->source->is_locked);
    return sum;
}

/* Find the first file in the run that contains the changes made in `revision`.
 * Returns NULL if there is none. */
static const struct run_file *file_with(const struct run *run,
                                        uint64_t revision)
{
    size_t end = run_files_find(&run->files, revision);

    for (size_t i = 0; i < end; i++) {
        if (revision <= run->files.items[i].f.to.revision) {
            return &run->files.items[i];
        }
    }
    return nullptr;
}

/* Return whether the new-format `run` and the old-format run `old` are parts of
 * the same history. They must touch or overlap. During an upgrade, some members
 * write each format, and then we check that the last changes in the overlap are
 * the same. */
static bool meets(struct catalog *c, const struct run *run,
                  const struct run *old)
{
    uint64_t end = min_u64(run->tip.revision, old->tip.revision);

    if (end < max_u64(run->first.revision, old->first.revision)) {
        return false;
    }
    const struct run_file *a = file_with(old, end);
    const struct run_file *b = file_with(run, end);

    if (a == nullptr || b == nullptr) {
        bool was_set_back =
            end < old->tip.revision &&
            run->last->f.until > old->last->f.until + RUN_OVERLAP_S;

        return !was_set_back;
    }
    uint64_t from = max_u64(a->f.from.revision, b->f.from.revision);

    return sum_between(c, a, from, end) == sum_between(c, b, from, end);
}

/* Add the files of `earlier` to `run`. */
static void prepend(struct run *run, const struct run *earlier)
{
    for (size_t i = 0; i < earlier->files.n; i++) {
        run_files_add(&run->files, earlier->files.items[i]);
    }
    run_files_sort(&run->files);
    if (earlier->first.revision < run->first.revision) {
        run->first = earlier->first;
    }
}

static void remove_run(struct runs *all, size_t i)
{
    ASSERT(i < all->n);
    xfree(all->items[i].files.items);
    all->n--;
    memmove(&all->items[i], &all->items[i + 1],
            (all->n - i) * sizeof(*all->items));
}

/* Add the old-format run `old` to `all`, and merge it with any new-format run
 * that it touches. We look at the runs from the index `first` on, which are
 * sorted by their last revision. */
static void connect_forms(struct runs *all, size_t first, struct run old)
{
    bool is_continued = false;

    for (size_t i = first; i < all->n; i++) {
        struct run *run = &all->items[i];

        if (!meets(all->catalog, run, &old)) {
            continue;
        }
        if (run->tip.revision < old.tip.revision) {
            prepend(&old, run);
            remove_run(all, i--);
            continue;
        }
        prepend(run, &old);
        is_continued = true;
        if (run->tip.revision == old.tip.revision) {
            /* Stop here. Any later run comes after this one, and must not share
             * its old files as a fork would. */
            break;
        }
    }
    if (is_continued) {
        xfree(old.files.items);
    } else {
        runs_add(all, old);
    }
}

/* --- runs --- */

/* Build one run from the sorted `files`, starting at the index *next and
 * stopping at the first gap. If `folder` is not NULL, we skip files in other
 * folders. Returns an empty run when no files are left. */
static struct run take_run(const struct run_files *files, size_t *next,
                           const struct catalog_folder *folder)
{
    struct run run = {};

    for (; *next < files->n; ++*next) {
        const struct run_file *file = &files->items[*next];

        if (folder != nullptr && file->source->folder != folder) {
            continue;
        }
        if (run.files.n == 0) {
            run.first = file->f.from;
        } else if (file->f.from.revision > run.tip.revision) {
            break;
        }
        if (file->f.to.revision >= run.tip.revision) {
            run.tip = file->f.to;
            run.last = file->source;
        }
        run_files_add(&run.files, *file);
    }
    return run;
}

void legacy_add_runs(struct runs *all, size_t first, struct run_files *files)
{
    const struct catalog *c = all->catalog;
    bool is_split = false; /* a member has folders like ID-2 and ID-3 */
    struct run run;
    size_t next = 0;

    run_files_sort(files);
    for (size_t i = 0; i < files->n; i++) {
        is_split |=
            strchr(own_name(files->items[i].source->folder), '-') != nullptr;
    }
    while (!is_split && (run = take_run(files, &next, nullptr)).files.n > 0) {
        connect_forms(all, first, run);
    }
    for (size_t i = 0; is_split && i < c->n_folders; i++) {
        next = 0;
        while ((run = take_run(files, &next, &c->folders[i])).files.n > 0) {
            runs_add(all, run);
        }
    }
}

/* --- users --- */

bool legacy_take_users(struct legacy_users *last, const struct line *l,
                       const struct catalog_folder *folder)
{
    bool is_repeated = l->revision == last->revision &&
                       folder != last->folder && l->second <= last->second;

    if (l->revision < last->revision || is_repeated) {
        return false;
    }
    *last = (struct legacy_users){l->revision, l->second, folder};
    return true;
}

void legacy_load_users(struct catalog *c, const struct run *run, int64_t second,
                       struct kvstore *store)
{
    struct kvstore *other = kvstore_new(0);
    uint64_t revision = kvstore_revision(store);
    size_t end = run_files_find(&run->files, revision + 1);

    for (size_t i = 0; i < end; i++) {
        const struct run_file *file = &run->files.items[i];
        struct file_lines lines;
        struct line l;

        if (file->f.is_base || file->f.to.revision < revision) {
            continue;
        }
        file_lines_open(&lines, c->objstore, &file->f);
        while (file_lines_next(&lines, &l) && l.revision <= revision) {
            bool is_before = l.second != 0 && l.latest < second;

            if (l.kind == LINE_USERS && is_before &&
                kvstore_load_users(other, l.users) &&
                kvstore_users_version(other) > kvstore_users_version(store)) {
                (void)kvstore_load_users(store, l.users);
            }
        }
        catalog_close_file(c, file->source, &lines);
    }
    kvstore_free(other);
}
