/* Encrypts and decrypts the files of an archive (see encryption.h). We wrap the
 * objstore even if we have no keys, so that we can refuse encrypted files with
 * a clear error. */

#include "src/archive/encryption.h"

#include <openssl/crypto.h>

#include "src/archive/encrypted_names.h"
#include "src/archive/file_names.h"
#include "src/backup/gzip.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/objstore/age.h"
#include "src/objstore/objstore_ops.h"

#define LABEL_BYTES ((int64_t)sizeof(struct file_label))

struct encryption {
    struct objstore objstore;
    const struct age_keys *keys; /* or NULL */
};

static const struct age_keys *keys_of(struct objstore *d)
{
    return d->inner == nullptr
               ? nullptr
               : container_of(d, struct encryption, objstore)->keys;
}

/* Mask or unmask the checksums in `name`, and return it as a full path that the
 * caller frees. We need the full path to find the key: its id is in the
 * folder's name, and that folder may be the objstore itself. */
static char *other_path(struct objstore *d, const char *name)
{
    AUTO_FREE char *path = xasprintf("%s/%s", d->location, name);

    return keyed_other_path(keys_of(d), path);
}

static const char *name_in(const struct objstore *d, const char *path)
{
    return path + strlen(d->location) + 1;
}

char *encryption_other_name(struct objstore *d, const char *name)
{
    AUTO_FREE char *path = other_path(d, name);

    return xstrdup(name_in(d, path));
}

bool encryption_is_bypassed(struct objstore *d, const char *name)
{
    AUTO_FREE char *path = xasprintf("%s/%s", d->location, name);

    return keys_of(d) != nullptr && !keyed_is_encrypted(path);
}

int encryption_refuse_folder(struct objstore *d, const char *name,
                             struct errmsg *em)
{
    AUTO_FREE char *path = xasprintf("%s/%s", d->location, name);

    path[archive_folder_len(path)] = '\0';
    return age_keys_refuse(keys_of(d), path, em);
}

/* --- writing a file --- */

struct upload {
    struct objstore_upload outer;
    struct objstore_upload *inner; /* NULL once it is finished */
    struct age_writer *age;        /* NULL without keys */
};

static int append_upload(struct objstore_upload *outer, struct bytes piece)
{
    struct upload *u = container_of(outer, struct upload, outer);
    int rc = u->age != nullptr ? age_writer_put(u->age, piece)
                               : vfs_pwrite(&u->inner->file, piece.data,
                                            piece.len, u->inner->size);

    outer->why = u->inner->why;
    return rc;
}

static struct objstore_upload *create_upload(struct objstore *d,
                                             const char *name)
{
    const struct age_keys *keys = keys_of(d);
    struct upload *u = xcalloc(1, sizeof(*u));
    AUTO_FREE char *path = other_path(d, name);

    u->inner = objstore_create(d->inner, name_in(d, path));
    if (keys != nullptr) {
        struct file_label label = keyed_label(&keys->items[0], path);

        ASSERT(keyed_find_key(keys, path) == &keys->items[0]);
        u->age = age_writer_new(keys, &u->inner->file);
        u->outer.rc = append_upload(
            &u->outer, (struct bytes){label.bytes, sizeof(label.bytes)});
    }
    return &u->outer;
}

static int commit_upload(struct objstore_upload *outer)
{
    struct upload *u = container_of(outer, struct upload, outer);
    struct objstore_upload *inner = u->inner;

    ASSERT(inner != nullptr);
    if (u->age != nullptr) {
        inner->rc = age_writer_end(u->age);
    }
    u->inner = nullptr;
    return objstore_finish(inner, &outer->why);
}

static void release_upload(struct objstore_upload *outer)
{
    AUTO_FREE struct upload *u = container_of(outer, struct upload, outer);

    if (u->inner != nullptr) {
        objstore_abandon(u->inner);
    }
    age_writer_free(u->age);
}

/* --- reading a file --- */

struct download {
    struct vfs_file outer;
    struct objstore *objstore;
    struct vfs_file *stored;
    struct vfs_file *content; /* decrypted, or the same as `stored` */
    int64_t skip;             /* bytes to skip for the file's label, or 0 */
};

static int64_t read_download(struct vfs_file *outer, void *p, size_t len,
                             uint64_t off)
{
    struct download *f = container_of(outer, struct download, outer);
    int64_t n = vfs_pread(f->content, p, len, off + (uint64_t)f->skip);

    if (n < 0) {
        f->objstore->read_error = f->objstore->inner->read_error;
    }
    return n;
}

static int64_t size_of_download(struct vfs_file *outer)
{
    struct download *f = container_of(outer, struct download, outer);

    return vfs_size(f->content) - f->skip;
}

static int close_download(struct vfs_file *outer)
{
    AUTO_FREE struct download *f = container_of(outer, struct download, outer);

    if (f->content != f->stored) {
        (void)vfs_close(f->content);
    }
    return vfs_close(f->stored);
}

/* Open the decrypted view f->content, and read its first bytes into *label. If
 * they cannot be read, *label is all zeros. */
static int decrypt(struct download *f, const char *path,
                   struct file_label *label, struct errmsg *em)
{
    int rc = age_open(f->stored, path, keys_of(f->objstore), &f->content, em);

    if (rc == 0 &&
        vfs_pread(f->content, label, sizeof(*label), 0) != LABEL_BYTES) {
        *label = (struct file_label){{0}};
    }
    return rc;
}

static int refuse_renamed(const char *path, struct errmsg *em)
{
    return errmsg_text(
        em, ERR_ARCHIVE_KEY,
        "%s was not encrypted under this name: give the file and its folder "
        "their original names, or move it out of the archive",
        path);
}

static bool is_gzip(struct vfs_file *file)
{
    char start[sizeof(GZIP_MAGIC)] = "";

    return vfs_pread(file, start, strlen(GZIP_MAGIC), 0) > 0 &&
           strcmp(start, GZIP_MAGIC) == 0;
}

static int open_in_encrypted_folder(struct download *f, const char *path,
                                    struct errmsg *em)
{
    const struct age_key *key = keyed_find_key(keys_of(f->objstore), path);
    struct file_label label;

    if (key == nullptr) {
        return age_keys_refuse(keys_of(f->objstore), path, em);
    }
    int rc = decrypt(f, path, &label, em);

    if (rc == ERR_DAMAGED && is_gzip(f->stored)) {
        return errmsg_text(em, ERR_ARCHIVE_KEY,
                           "%s is not encrypted, although its folder is: move "
                           "it out of the archive",
                           path);
    }
    /* The folder's name shows that we have the right key. If the key does not
     * work, the file must be damaged. */
    if (rc == ERR_ARCHIVE_KEY) {
        return errmsg_set(em, ERR_DAMAGED, "decrypt %s", path);
    }
    if (rc < 0) {
        return rc;
    }
    struct file_label expected = keyed_label(key, path);

    f->skip = LABEL_BYTES;
    if (CRYPTO_memcmp(&label, &expected, sizeof(label)) != 0) {
        return refuse_renamed(path, em);
    }
    return 0;
}

/* Open a file in a folder that no member has encrypted. The operator may have
 * encrypted it by hand with age, so we decrypt it if necessary. If it then
 * starts with a label, it was moved here from an encrypted folder. We refuse
 * it, because the checksums in its name are still masked. */
static int open_in_plain_folder(struct download *f, const char *path,
                                struct errmsg *em)
{
    struct file_label label;
    int rc = age_probe(f->stored);

    if (rc <= 0) {
        return rc;
    }
    rc = decrypt(f, path, &label, em);
    if (rc == 0 && keyed_is_label(&label)) {
        return refuse_renamed(path, em);
    }
    return rc;
}

static int open_stored(struct download *f, const char *path, struct errmsg *em)
{
    const char *name = name_in(f->objstore, path);
    int rc = objstore_read(f->objstore->inner, name, &f->content, em);

    if (rc < 0) {
        f->content = nullptr;
        return rc;
    }
    f->stored = f->content;
    rc = keyed_is_encrypted(path) ? open_in_encrypted_folder(f, path, em)
                                  : open_in_plain_folder(f, path, em);
    if (err_is_of_system(rc) || rc == ERR_STOPPED) {
        return objstore_read_failed(f->objstore->inner, name, rc, em);
    }
    return rc;
}

static int open_download(struct objstore *d, const char *name,
                         struct vfs_file **out, struct errmsg *em)
{
    static const struct vfs_file_ops ops = {.close = close_download,
                                            .pread = read_download,
                                            .size = size_of_download};
    struct download *f = xcalloc(1, sizeof(*f));
    char *path = other_path(d, name);

    f->outer.ops = &ops;
    f->objstore = d;
    int rc = open_stored(f, path, em);

    xfree(path);
    if (rc < 0) {
        (void)close_download(&f->outer);
        return rc;
    }
    *out = &f->outer;
    return 0;
}

static void read_stored_ahead(struct objstore *d, const char *const *names,
                              size_t n)
{
    AUTO(vfs_names_release)
    struct vfs_names stored = {xcalloc(n + 1, sizeof(char *)), n};

    for (size_t i = 0; i < n; i++) {
        stored.names[i] = encryption_other_name(d, names[i]);
    }
    objstore_read_ahead(d->inner, (const char *const *)stored.names, n);
}

/* --- listing and deleting files --- */

/* Like archive_file_parse, but reject files that are nested too deeply to
 * belong to this archive. */
static bool parse_own(const char *name, struct archive_file *out)
{
    return archive_count_folders(name) <= ARCHIVE_FOLDERS_MAX &&
           archive_file_parse(name, out);
}

/* Return whether this is an archive file that someone has renamed to end in
 * ".age". */
static bool has_added_suffix(const char *name)
{
    struct archive_file f;

    if (!text_ends_in(name, ".age")) {
        return false;
    }
    AUTO_FREE char *stem =
        xasprintf("%.*s", (int)(strlen(name) - strlen(".age")), name);

    return parse_own(stem, &f);
}

/* Given the stored size of an encrypted file, return the size of its content.
 * Returns 0 if the file is too short to have any. */
static int64_t ordinary_size(int64_t stored)
{
    int64_t size = age_content_size((uint64_t)stored);

    return size > LABEL_BYTES ? size - LABEL_BYTES : 0;
}

static int make_ordinary(struct objstore *d, struct objstore_entry *e,
                         struct errmsg *em)
{
    AUTO_FREE char *path = other_path(d, e->name);
    struct archive_file f;
    int rc = 0;

    if (has_added_suffix(e->name)) {
        rc = errmsg_text(em, ERR_ARCHIVE_KEY,
                         "%s cannot be read under this name: remove .age from "
                         "all such names, and use --archive-key",
                         path);
    } else if (keyed_find_key(keys_of(d), path) != nullptr) {
        ASSERT(strlen(name_in(d, path)) == strlen(e->name));
        memcpy(e->name, name_in(d, path), strlen(e->name));
        if (e->size > 0) {
            e->size = ordinary_size(e->size);
        }
    } else if (keyed_is_encrypted(path) &&
               (text_ends_in(path, "/") || parse_own(e->name, &f))) {
        e->size = ERR_ARCHIVE_KEY;
        if (keys_of(d) == nullptr) {
            rc = encryption_refuse_folder(d, e->name, em);
        }
    }
    return rc;
}

struct translation {
    struct objstore *objstore;
    const struct objstore_scan *outer;
};

static int visit_stored(void *ctx, const char *name, int64_t size,
                        struct errmsg *em)
{
    const struct translation *t = ctx;
    struct objstore_entry e = {xstrdup(name), size};
    int rc = make_ordinary(t->objstore, &e, em);

    if (rc == 0) {
        rc = t->outer->visit(t->outer->ctx, e.name, e.size, em);
    }
    xfree(e.name);
    return rc;
}

static int scan_ordinary(struct objstore *d, const struct objstore_scan *scan,
                         struct errmsg *em)
{
    struct translation t = {d, scan};
    struct objstore_scan inner = {scan->folder, visit_stored, &t,
                                  scan->is_shallow};

    return objstore_scan(d->inner, &inner, em);
}

static int remove_stored(struct objstore *d, const char *name,
                         struct errmsg *em)
{
    AUTO_FREE char *stored = encryption_other_name(d, name);

    return objstore_delete(d->inner, stored, em);
}

/* --- the objstore --- */

static int sweep_inner(struct objstore *d, const char *folder,
                       struct errmsg *em)
{
    return objstore_sweep(d->inner, folder, em);
}

static int make_inner_folder(struct objstore *d, const char *folder,
                             struct errmsg *em)
{
    return objstore_make_folder(d->inner, folder, em);
}

static void close_both(struct objstore *d)
{
    objstore_close(d->inner);
    xfree(container_of(d, struct encryption, objstore));
}

int archive_objstore_open(const char *location, struct vfs *fs,
                          const struct s3_system *s3,
                          const struct age_keys *keys, struct objstore **out,
                          struct errmsg *em)
{
    static const struct objstore_ops ops = {
        .create = create_upload,
        .append = append_upload,
        .commit = commit_upload,
        .release = release_upload,
        .read = open_download,
        .read_ahead = read_stored_ahead,
        .scan = scan_ordinary,
        .remove = remove_stored,
        .sweep = sweep_inner,
        .make_folder = make_inner_folder,
        .close = close_both,
    };
    struct objstore *inner;
    int rc = objstore_open(location, fs, s3, &inner, em);

    if (rc < 0) {
        return rc;
    }
    struct encryption *e = xcalloc(1, sizeof(*e));

    e->objstore = (struct objstore){
        .ops = &ops, .location = xstrdup(inner->location), .inner = inner};
    e->keys = keys;
    *out = &e->objstore;
    return 0;
}
