/* Lists the named cluster and its ancestors, and reads each folder's head. */

#include <errno.h>

#include "src/archive/histories.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

#define OLD_FILE_MAX ((size_t)65536) /* size of about.json and times.json */

char *histories_path(const struct histories *all, const char *name)
{
    const char *top = all->depot->location;
    char *stored = encryption_other_name(all->depot, name);
    char *path = name[0] == '\0'         ? xstrdup(top)
                 : strcmp(top, ".") == 0 ? xstrdup(stored)
                                         : vfs_join(top, stored);

    xfree(stored);
    return path;
}

/* Return whether other files may still be read after this error. */
static bool is_of_one_file(const struct depot *d, int rc)
{
    return !depot_is_url(d->location) &&
           (rc == -EIO || rc == -EACCES || rc == -EPERM || rc == -EISDIR);
}

void histories_note_error(struct histories *all, int rc,
                          const struct errmsg *why)
{
    all->has_missed |= rc == -ENOENT;
    if (all->rc == 0 && file_lines_is_unread(rc)) {
        all->rc = is_of_one_file(all->depot, rc) ? 0 : rc;
        all->read_rc = rc;
        all->is_unsure = true;
        all->why = *why;
    }
}

void histories_close_file(struct histories *all, struct file_lines *l)
{
    histories_note_error(all, l->rc, &l->why);
    file_lines_close(l);
}

/* --- heads of folders --- */

static int get_old_file(struct histories *all, const struct history_folder *f,
                        const char *name, struct buf *out)
{
    char *whole = f->name[0] == '\0' ? xstrdup(name) : vfs_join(f->name, name);
    struct errmsg em;

    buf_reset(out);
    int rc = depot_get(all->depot, whole, out, &em);

    if (rc != -ENOENT) {
        histories_note_error(all, rc, &em);
    }
    xfree(whole);
    return rc;
}

static void read_old_head(struct histories *all, struct history_folder *f)
{
    struct corrections *times = &f->head.corrections;
    struct buf text;

    buf_init(&text, OLD_FILE_MAX);
    int rc = get_old_file(all, f, "about.json", &text);

    f->has_head = rc == 0 && file_head_parse(buf_bytes(&text), &f->head);
    if (!f->has_head && rc != -ENOENT) { /* release 0.4 wrote none */
        char *path = histories_path(all, f->name);

        (void)buf_printf(&all->notes, "%s/about.json is damaged\n", path);
        xfree(path);
    }
    rc = get_old_file(all, f, "times.json", &text);
    for (struct bytes in = buf_bytes(&text); rc == 0 && in.len > 0;) {
        rc = file_head_add_correction(text_cut(&in, '\n'), times) ? 0
                                                                  : ERR_DAMAGED;
    }
    if (rc < 0 && rc != -ENOENT) { /* any time may be wrong */
        times->n = 1;
        times->items[0] = (struct time_correction){.revision = CORRECTION_OPEN,
                                                   .until = UINT32_MAX};
    }
    buf_release(&text);
}

/* Read the newest head in the last folder. Its files are sorted by name, and
 * so by their numbers. */
static void read_new_head(struct histories *all, struct history_folder *f,
                          size_t first_file)
{
    bool was_unsure = all->is_unsure;

    for (size_t i = all->n_files;
         !f->has_head && all->rc == 0 && i-- > first_file;) {
        struct file_lines l;

        if (!all->files[i].f.is_base) {
            file_lines_open(&l, all->depot, &all->files[i].f);
            f->has_head = file_lines_head(&l, &f->head);
            histories_close_file(all, &l);
        }
    }
    if (f->has_head) { /* each one names the cluster and its parent */
        all->is_unsure = was_unsure;
    }
}

/* Return whether two folders are in the same place, and of the same cluster. */
static bool are_neighbours(const struct history_folder *a,
                           const struct history_folder *b)
{
    size_t len = archive_folder_len(a->name);

    return len == archive_folder_len(b->name) &&
           memcmp(a->name, b->name, len) == 0 &&
           strcmp(a->head.cluster, b->head.cluster) == 0;
}

/* Complete the last folder, which has the files from `first_file` on. */
static void end_folder(struct histories *all, size_t first_file)
{
    struct history_folder *f = &all->folders[all->n_folders - 1];
    struct bytes above = {(const uint8_t *)f->name,
                          archive_folder_len(f->name)};

    if (f->is_old) {
        read_old_head(all, f);
    } else {
        read_new_head(all, f, first_file);
    }
    if (f->head.cluster[0] == '\0' && archive_is_cluster(above)) {
        memcpy(f->head.cluster, above.data, above.len);
    }
    while (!are_neighbours(&all->folders[f->home], f)) {
        f->home++;
    }
    for (size_t i = first_file; i < all->n_files; i++) {
        all->files[i].home = f->home;
    }
}

/* --- listing an archive --- */

/* Add the files of one form in the entries [first, end), which are those of one
 * folder. */
static void add_folder(struct histories *all, size_t first, size_t end,
                       bool is_old, const char *named)
{
    const struct depot_entry *entries = all->listing.items;
    struct history_folder folder = {.is_old = is_old};
    size_t first_file = all->n_files;

    for (size_t i = first; i < end; i++) {
        struct history_file file = {.folder = all->n_folders};

        if (archive_file_parse(entries[i].name, &file.f) &&
            file.f.is_old == is_old) {
            file.f.size = entries[i].size;
            file.is_named = archive_is_below(file.f.name, named);
            folder.is_named |= file.is_named;
            all->files[all->n_files++] = file;
        }
    }
    if (all->n_files > first_file) {
        const char *name = entries[first].name;

        folder.name = xasprintf("%.*s", (int)archive_folder_len(name), name);
        all->folders = xgrow(all->folders, &all->folders_cap,
                             all->n_folders + 1, sizeof(*all->folders));
        all->folders[all->n_folders++] = folder;
        end_folder(all, first_file);
    }
}

static bool are_in_one_folder(const char *a, const char *b)
{
    size_t len = archive_folder_len(a);

    return len == archive_folder_len(b) && memcmp(a, b, len) == 0;
}

/* Report a file or folder that this process may not read. */
static void note_forbidden(struct histories *all, const struct depot_entry *e,
                           const char *named)
{
    char *path = histories_path(all, e->name);

    (void)buf_printf(&all->notes, "%s cannot be read: %s\n", path,
                     err_str((int)e->size));
    if (all->unread == NULL && archive_count_folders(e->name) == 0 &&
        (archive_is_below(e->name, named) ||
         archive_is_below(named, e->name))) {
        all->unread = xstrdup(path);
    }
    xfree(path);
}

static int add_listing(struct histories *all, const char *top,
                       const char *named, struct errmsg *em)
{
    struct depot_listing *to = &all->listing;
    struct depot_listing l;
    size_t first = to->n;
    int rc = depot_list(all->depot, top, &l, em);

    to->items = xgrow(to->items, &to->cap, to->n + l.n + 1, sizeof(*to->items));
    for (size_t i = 0; i < l.n; i++) {
        to->items[to->n++] = l.items[i];
    }
    xfree(l.items);
    all->files = xrealloc_array(all->files, to->n + 1, sizeof(*all->files));
    for (size_t i = first; i < to->n; i++) {
        const char *name = to->items[i].name;

        if (to->items[i].size < 0) {
            note_forbidden(all, &to->items[i], named);
        }
        if (i + 1 < to->n && are_in_one_folder(name, to->items[i + 1].name)) {
            continue;
        }
        if (archive_count_folders(name) <= ARCHIVE_FOLDERS_MAX) {
            add_folder(all, first, i + 1, true, named);
            add_folder(all, first, i + 1, false, named);
        }
        first = i + 1;
    }
    return rc;
}

/* Return whether the parent of the i-th folder was listed before. */
static bool is_parent_listed(const struct histories *all, size_t i)
{
    const char *cluster = all->folders[i].head.parent.cluster;

    for (size_t k = 0; k < all->n_folders; k++) {
        if (archive_is_below(all->folders[k].name, cluster) ||
            (k < i &&
             strcmp(all->folders[k].head.parent.cluster, cluster) == 0)) {
            return true;
        }
    }
    return false;
}

int histories_list(struct histories *all, const char *named, struct errmsg *em)
{
    char *cluster = xasprintf("%.*s", (int)strcspn(named, "/"), named);
    int rc = add_listing(all, cluster, named, em);

    for (size_t i = 0; rc == 0 && named[0] != '\0' && i < all->n_folders; i++) {
        if (!is_parent_listed(all, i)) {
            struct head_parent parent = all->folders[i].head.parent;

            rc = add_listing(all, parent.cluster, named, em);
        }
    }
    xfree(cluster);
    return rc == 0 && all->rc < 0
               ? errmsg_text(em, all->rc, "%s", all->why.text)
               : rc;
}
