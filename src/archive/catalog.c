/* Builds the catalog of an archive (see catalog.h).
 *
 * We list the cluster that the user has named, and read one file header in each
 * of its folders. If a header says that the cluster was restored from an older
 * one, we list that cluster too. */

#include "src/archive/catalog.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/base_backup.h"
#include "src/archive/encrypted_names.h"
#include "src/archive/legacy_format.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

/* When we look for a folder's header, we give up after this many files have
 * turned out to be locked. */
#define LOCKED_HEADS_MAX 2

#define PIECE_BYTES ((size_t)65536)

char *catalog_path(const struct catalog *c, const char *name)
{
    const char *top = c->objstore->location;

    if (name[0] == '\0') {
        return xstrdup(top);
    }
    char *stored = encryption_other_name(c->objstore, name);

    if (strcmp(top, ".") == 0) {
        return stored;
    }
    char *path = vfs_join(top, stored);

    xfree(stored);
    return path;
}

/* --- reading files --- */

/* Read a whole file and discard the data. Returns the first error, or 0. */
static int read_through(struct objstore *d, const char *name)
{
    struct vfs_file *file;
    struct errmsg em;
    int rc = objstore_read(d, name, &file, &em);

    if (rc < 0) {
        return rc;
    }
    AUTO_FREE uint8_t *piece = xmalloc(PIECE_BYTES);
    uint64_t at = 0;
    int64_t n;

    while ((n = vfs_pread(file, piece, PIECE_BYTES, at)) > 0) {
        at += (uint64_t)n;
    }
    (void)vfs_close(file);
    return (int)n;
}

static int end_scan(void *, const char *name, int64_t size, struct errmsg *)
{
    (void)name;
    (void)size;
    return ERR_EOF;
}

/* Return whether we can still list the folder that contains the file `name`. */
static bool is_reachable(struct objstore *d, const char *name)
{
    AUTO_FREE char *folder =
        xasprintf("%.*s", (int)archive_folder_len(name), name);
    struct objstore_scan scan = {.folder = folder, .visit = end_scan};
    struct errmsg em;
    return objstore_scan(d, &scan, &em) == ERR_EOF;
}

/* Reading the file `name` has failed with `rc`. Return whether this file will
 * keep failing while others work. Some error codes tell us so directly. Any
 * other error could also be a brief glitch or an outage of the whole objstore,
 * so we check that the objstore still responds and that the file fails again.
 */
static bool is_lock(struct objstore *d, const char *name, int rc)
{
    if (rc == -EREMOTE || rc == -EACCES || rc == -EPERM ||
        rc == ERR_ARCHIVE_KEY) {
        return true;
    }
    return is_reachable(d, name) && read_through(d, name) == rc;
}

bool catalog_note_error(struct catalog *c, const char *name, int rc,
                        const struct errmsg *why)
{
    c->has_missed |= rc == -ENOENT;
    if (c->rc < 0 || !file_lines_is_unread(rc)) {
        return false;
    }
    bool is_locked = is_lock(c->objstore, name, rc);
    bool is_of_disk = rc == -EIO && !objstore_is_url(c->objstore->location);

    if (!is_locked && !is_of_disk) {
        c->rc = rc;
    }
    c->n_skipped++;
    c->read_rc = rc;
    c->why = *why;
    return is_locked;
}

void catalog_note_doubt(struct catalog *c, int rc, bool is_locked)
{
    c->is_unsure |= file_lines_is_unread(rc) && !is_locked;
}

int catalog_error(const struct catalog *c, struct errmsg *em)
{
    return errmsg_text(em, c->read_rc, "%s", c->why.text);
}

void catalog_note_problem(struct catalog_file *file, const char *text)
{
    if (file->problem == nullptr) {
        file->problem = xstrdup(text);
    }
}

void catalog_close_file(struct catalog *c, struct catalog_file *file,
                        struct file_lines *l)
{
    bool is_damage =
        l->rc == ERR_TORN || l->rc == ERR_DAMAGED || l->rc == ERR_TOO_LARGE;

    if (is_damage && !file->is_damaged && !point_equal(l->at, file->f.to) &&
        l->at.revision <= file->f.to.revision) {
        file->is_damaged = true;
        file->good = l->at;
        file->good_until = l->second;
        catalog_note_problem(file, l->why.text);
        c->n_damaged++;
    }
    file_lines_close(l);
    file->is_locked |= catalog_note_error(c, file->f.name, l->rc, &l->why);
}

int catalog_read_base(struct catalog *c, const struct catalog_file *base,
                      struct kvstore *store, struct errmsg *em)
{
    ASSERT(base->f.is_base);
    ASSERT(kvstore_len(store) == 0);
    AUTO_FREE char *path = catalog_path(c, base->f.name);
    struct vfs_file *file;
    int rc = objstore_read(c->objstore, base->f.name, &file, em);

    if (rc == 0) {
        rc = base_load(file, path, c->meter, store, em);
        (void)vfs_close(file);
        if (rc < 0 && c->objstore->read_error.text[0] != '\0') {
            rc = objstore_read_failed(c->objstore, base->f.name, rc, em);
        } else if (rc < 0 && !err_is_of_system(rc)) {
            rc = ERR_DAMAGED;
        }
    }
    if (rc == 0 && kvstore_revision(store) != base->f.to.revision) {
        rc = errmsg_text(em, ERR_DAMAGED, "%s has the revision %" PRIu64, path,
                         kvstore_revision(store));
    }
    (void)catalog_note_error(c, base->f.name, rc, em);
    return rc;
}

/* --- reading the header of a folder --- */

/* Fill f->head from the newest file of changes that we can read. The folder's
 * files are at the end of c->files, from `first_file` on. They are sorted by
 * their numbers, so we search backwards. */
static void read_new_head(struct catalog *c, struct catalog_folder *f,
                          size_t first_file)
{
    size_t n_locked = 0;
    int error = 0;

    for (size_t i = c->n_files;
         c->rc == 0 && n_locked < LOCKED_HEADS_MAX && i-- > first_file;) {
        struct catalog_file *file = &c->files[i];
        struct file_lines l;

        if (file->f.is_base) {
            continue;
        }
        file_lines_open(&l, c->objstore, &file->f);
        f->has_head = file_lines_head(&l, &f->head);
        catalog_close_file(c, file, &l);
        if (f->has_head) {
            return;
        }
        n_locked += file->is_locked;
        if (file_lines_is_unread(l.rc) && !file->is_locked) {
            error = l.rc;
        }
    }
    f->is_locked = n_locked > 0;
    catalog_note_doubt(c, error, false);
}

/* Return whether two folders lie in the same directory and belong to the same
 * cluster. */
static bool are_neighbours(const struct catalog_folder *a,
                           const struct catalog_folder *b)
{
    size_t len = archive_folder_len(a->name);

    return len == archive_folder_len(b->name) &&
           memcmp(a->name, b->name, len) == 0 &&
           strcmp(a->head.cluster, b->head.cluster) == 0;
}

/* Finish the folder that we have just added: read its header, and work out
 * which cluster it belongs to. Its files start at c->files[first_file]. */
static void end_folder(struct catalog *c, size_t first_file)
{
    struct catalog_folder *f = &c->folders[c->n_folders - 1];
    struct bytes above = {(const uint8_t *)f->name,
                          archive_folder_len(f->name)};

    ASSERT(first_file < c->n_files);
    if (f->is_old) {
        legacy_read_head(c, f);
    } else {
        read_new_head(c, f, first_file);
    }
    if (f->head.cluster[0] == '\0' && archive_is_cluster(above)) {
        memcpy(f->head.cluster, above.data, above.len);
    }
    while (!are_neighbours(&c->folders[f->cluster_index], f)) {
        f->cluster_index++;
    }
    f->n_files = c->n_files - first_file;
    for (size_t i = first_file + 1; i < c->n_files; i++) {
        f->has_two_writers |= c->files[i].f.number == c->files[i - 1].f.number;
    }
}

/* --- listing an archive --- */

/* Add a folder to the catalog, from the entries [first, end) of the listing. We
 * only take the files in the old or in the new format, as `is_old` says. If
 * there are none, nothing is added. */
static void add_folder(struct catalog *c, size_t first, size_t end, bool is_old,
                       const char *named)
{
    const struct objstore_entry *entries = c->listing.items;
    struct catalog_folder folder = {.is_old = is_old};
    size_t first_file = c->n_files;

    for (size_t i = first; i < end; i++) {
        struct catalog_file file = {};

        if (entries[i].size != ERR_ARCHIVE_KEY &&
            archive_file_parse(entries[i].name, &file.f) &&
            file.f.is_old == is_old) {
            file.f.size = entries[i].size;
            file.is_named = archive_is_below(file.f.name, named);
            folder.is_named |= file.is_named;
            c->files[c->n_files++] = file;
        }
    }
    if (c->n_files > first_file) {
        const char *name = entries[first].name;

        folder.name = xasprintf("%.*s", (int)archive_folder_len(name), name);
        folder.is_plain = encryption_is_bypassed(c->objstore, name);
        c->folders = xgrow(c->folders, &c->folders_cap, c->n_folders + 1,
                           sizeof(*c->folders));
        c->folders[c->n_folders++] = folder;
        end_folder(c, first_file);
    }
}

static bool are_in_one_folder(const char *a, const char *b)
{
    size_t len = archive_folder_len(a);

    return len == archive_folder_len(b) && memcmp(a, b, len) == 0;
}

/* Warn about a file or folder that the listing marks as unreadable. If it is a
 * whole cluster that the user may have asked for, remember it in c->unread. */
static void note_forbidden(struct catalog *c, const struct objstore_entry *e,
                           const char *named)
{
    AUTO_FREE char *path = catalog_path(c, e->name);

    buf_printf(&c->notes, "%s cannot be read: %s\n", path,
               err_str((int)e->size));
    if (c->unread == nullptr && archive_count_folders(e->name) == 0 &&
        (archive_is_below(e->name, named) ||
         archive_is_below(named, e->name))) {
        c->unread = xstrdup(path);
    }
}

static int add_listing(struct catalog *c, const char *top, const char *named,
                       struct errmsg *em)
{
    struct objstore_listing *to = &c->listing;
    struct objstore_listing l;
    size_t first = to->n;
    int rc = objstore_list(c->objstore, top, &l, em);

    to->items = xgrow(to->items, &to->cap, to->n + l.n + 1, sizeof(*to->items));
    for (size_t i = 0; i < l.n; i++) {
        to->items[to->n++] = l.items[i];
    }
    xfree(l.items);
    c->files = xrealloc_array(c->files, to->n + 1, sizeof(*c->files));
    for (size_t i = first; i < to->n; i++) {
        const char *name = to->items[i].name;

        if (to->items[i].size < 0 && to->items[i].size != ERR_ARCHIVE_KEY) {
            note_forbidden(c, &to->items[i], named);
        }
        if (i + 1 < to->n && are_in_one_folder(name, to->items[i + 1].name)) {
            continue;
        }
        if (archive_count_folders(name) <= ARCHIVE_FOLDERS_MAX) {
            add_folder(c, first, i + 1, true, named);
            add_folder(c, first, i + 1, false, named);
        }
        first = i + 1;
    }
    return rc;
}

/* Folder `i` may have been restored from a parent cluster. Return whether we
 * have already listed that cluster, or tried to. */
static bool is_parent_listed(const struct catalog *c, size_t i)
{
    const char *cluster = c->folders[i].head.parent.cluster;

    for (size_t k = 0; k < c->n_folders; k++) {
        if (archive_is_below(c->folders[k].name, cluster) ||
            (k < i &&
             strcmp(c->folders[k].head.parent.cluster, cluster) == 0)) {
            return true;
        }
    }
    return false;
}

/* Set the pointers between folders and files. We do this last, because both
 * arrays can move while they grow. */
static void link_folders(struct catalog *c)
{
    struct catalog_file *file = c->files;

    for (size_t i = 0; i < c->n_folders; i++) {
        c->folders[i].files = file;
        for (size_t k = 0; k < c->folders[i].n_files; k++) {
            (file++)->folder = &c->folders[i];
        }
    }
    ASSERT(file == c->files + c->n_files);
}

/* If the user gave a key, warn about any files that are not encrypted. */
static void note_plain(struct catalog *c)
{
    const char *example = nullptr;
    size_t n = 0;

    for (size_t i = 0; i < c->n_folders; i++) {
        if (c->folders[i].is_plain) {
            example = c->folders[i].name;
            n += c->folders[i].n_files;
        }
    }
    if (example != nullptr) {
        buf_printf(&c->notes,
                   "%zu of %zu files are not encrypted by a member, so "
                   "the key does not protect them, for example those in "
                   "%s/%s\n",
                   n, c->n_files, c->objstore->location, example);
    }
}

/* Fill the catalog. `named` is the path that the user asked for, relative to
 * the objstore. It is "" for the whole archive. */
static int list_clusters(struct catalog *c, const char *named,
                         enum catalog_scope scope, struct errmsg *em)
{
    char *cluster = xasprintf("%.*s", (int)strcspn(named, "/"), named);
    struct archive_file file;

    if (scope == CATALOG_ALL || !archive_is_cluster(text_bytes(cluster))) {
        cluster[0] = '\0';
    }
    int rc = add_listing(c, cluster, named, em);

    for (size_t i = 0; rc == 0 && cluster[0] != '\0' && i < c->n_folders; i++) {
        if (!is_parent_listed(c, i)) {
            struct head_parent parent = c->folders[i].head.parent;

            rc = add_listing(c, parent.cluster, named, em);
        }
    }
    xfree(cluster);
    link_folders(c);
    catalog_find_strays(c, named);
    catalog_find_hidden(c);
    note_plain(c);
    c->is_whole = named[0] == '\0';
    c->is_path_specific =
        archive_count_folders(named) > 0 || archive_file_parse(named, &file);
    if (rc == 0 && c->rc < 0) {
        return catalog_error(c, em);
    }
    return rc;
}

/* --- opening an archive --- */

/* If `path` is a URL, return the length of its start "s3://BUCKET". Otherwise
 * return 0. */
static size_t bucket_url_len(const char *path)
{
    const char *mark = strstr(path, "://");

    if (mark == nullptr) {
        return 0;
    }
    const char *bucket = mark + strlen("://");

    return (size_t)(bucket - path) + strcspn(bucket, "/");
}

/* Split `path` into the top of the archive and a name inside it, and return the
 * offset at which that name starts. We look for a cluster's id among the last
 * components of the path. If there is none but the path ends in an archive
 * file, we split before the file's name. Otherwise we take the whole path as
 * the top, and return its length. */
static size_t find_name_in(const char *path)
{
    size_t low = bucket_url_len(path);
    size_t end = strlen(path);
    struct archive_file file;
    bool is_file = archive_file_parse(path, &file);

    for (int n = is_file ? 3 : 2; n > 0 && end > low; n--) {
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
    if (is_file) {
        return archive_folder_len(path) + (strchr(path, '/') != nullptr);
    }
    return strlen(path);
}

static int open_path(struct vfs *fs, const struct s3_system *s3,
                     const struct age_keys *keys, const char *dir,
                     enum catalog_scope scope, struct catalog *out,
                     struct errmsg *em)
{
    AUTO_FREE char *path = keyed_other_path(keys, dir);

    for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--) {
        path[n - 1] = '\0';
    }
    size_t at = find_name_in(path);
    AUTO_FREE char *top = at == 0 && path[0] != '\0'
                              ? xstrdup(".")
                              : xasprintf("%.*s", (int)at, path);

    *out = (struct catalog){};
    int rc = archive_objstore_open(top, fs, s3, keys, &out->objstore, em);

    if (rc == 0) {
        out->owns_objstore = true;
        rc = list_clusters(out, path + at, scope, em);
    }
    return rc;
}

int catalog_open(struct vfs *fs, const struct s3_system *s3,
                 const struct age_keys *keys, const char *dir,
                 struct catalog *out, struct errmsg *em)
{
    return open_path(fs, s3, keys, dir, CATALOG_LINEAGE, out, em);
}

int catalog_open_all(struct vfs *fs, const struct s3_system *s3,
                     const struct age_keys *keys, const char *dir,
                     struct catalog *out, struct errmsg *em)
{
    return open_path(fs, s3, keys, dir, CATALOG_ALL, out, em);
}

int catalog_open_in(struct objstore *d, const char *named,
                    enum catalog_scope scope, struct catalog *out,
                    struct errmsg *em)
{
    *out = (struct catalog){.objstore = d};
    return list_clusters(out, named, scope, em);
}

void catalog_release(struct catalog *c)
{
    for (size_t i = 0; i < c->n_folders; i++) {
        file_head_release(&c->folders[i].head);
        xfree(c->folders[i].name);
    }
    for (size_t i = 0; i < c->n_files; i++) {
        xfree(c->files[i].problem);
    }
    objstore_close(c->owns_objstore ? c->objstore : nullptr);
    objstore_listing_release(&c->listing);
    archive_files_release(&c->unpacked);
    archive_files_release(&c->hidden);
    xfree(c->unread);
    xfree(c->folders);
    xfree(c->files);
    buf_release(&c->notes);
    *c = (struct catalog){};
}
