/* The part of an objstore that directories and buckets share (see objstore.h).
 * We forward each call to struct objstore_ops. Along the way, we check for
 * cancellation, sort listings, and remember an upload's first error. */

#include "src/objstore/objstore.h"

#include "src/base/alloc.h"
#include "src/objstore/objstore_ops.h"

bool objstore_is_url(const char *location)
{
    size_t scheme = strcspn(location, ":/");

    return scheme > 0 && strncmp(location + scheme, "://", 3) == 0;
}

int objstore_open(const char *location, struct vfs *fs,
                  const struct s3_system *system, struct objstore **out,
                  struct errmsg *em)
{
    char *own = xstrdup(location);

    for (size_t n = strlen(own); n > 1 && own[n - 1] == '/'; n--) {
        own[n - 1] = '\0';
    }
    if (objstore_is_url(location)) {
        int rc = s3_open(own, fs, system, out, em);

        if (rc < 0) {
            xfree(own);
            return rc;
        }
    } else {
        *out = directory_new(fs);
    }
    (*out)->location = own;
    return 0;
}

int objstore_open_parent(const char *url, struct objstore **out,
                         const char **name, struct errmsg *em)
{
    const char *slash = strrchr(strstr(url, "://") + 3, '/');

    *name = slash == nullptr ? url + strlen(url) : slash + 1;
    AUTO_FREE char *parent = xasprintf("%.*s", (int)(*name - url), url);

    return objstore_open(parent, vfs_posix(), nullptr, out, em);
}

void objstore_close(struct objstore *d)
{
    if (d != nullptr) {
        xfree(d->location);
        d->ops->close(d);
    }
}

void objstore_cancel(struct objstore *d)
{
    __atomic_store_n(&d->is_cancelled, true, __ATOMIC_RELAXED);
    if (d->inner != nullptr) {
        objstore_cancel(d->inner);
    }
}

int objstore_check(struct objstore *d, struct errmsg *em)
{
    return __atomic_load_n(&d->is_cancelled, __ATOMIC_RELAXED)
               ? errmsg_set(em, ERR_STOPPED, "%s", d->location)
               : 0;
}

/* --- writing a file --- */

int objstore_make_folder(struct objstore *d, const char *folder,
                         struct errmsg *em)
{
    int rc = objstore_check(d, em);

    return rc < 0 || d->ops->make_folder == nullptr
               ? rc
               : d->ops->make_folder(d, folder, em);
}

static int write_upload(struct vfs_file *f, const struct iovec *iov,
                        size_t n_iov, uint64_t off)
{
    struct objstore_upload *u = container_of(f, struct objstore_upload, file);

    ASSERT(u->rc < 0 || off == u->size);
    u->rc = u->rc < 0 ? u->rc : objstore_check(u->objstore, &u->why);
    for (size_t i = 0; u->rc == 0 && i < n_iov; i++) {
        u->rc = u->objstore->ops->append(
            u, (struct bytes){iov[i].iov_base, iov[i].iov_len});
        u->size += iov[i].iov_len;
    }
    return u->rc;
}

struct objstore_upload *objstore_create(struct objstore *d, const char *name)
{
    static const struct vfs_file_ops ops = {.pwritev = write_upload};
    struct objstore_upload *u = d->ops->create(d, name);

    u->file.ops = &ops;
    u->objstore = d;
    return u;
}

int objstore_finish(struct objstore_upload *u, struct errmsg *em)
{
    int rc = u->rc < 0 ? u->rc : objstore_check(u->objstore, &u->why);

    u->rc = rc = rc < 0 ? rc : u->objstore->ops->commit(u);
    if (rc < 0) {
        errmsg_text(em, rc, "%s", u->why.text);
    }
    u->objstore->ops->release(u);
    return rc;
}

void objstore_abandon(struct objstore_upload *u)
{
    u->rc = ERR_STOPPED;
    u->objstore->ops->release(u);
}

int objstore_put(struct objstore *d, const char *name, struct bytes content,
                 struct errmsg *em)
{
    struct objstore_upload *u = objstore_create(d, name);

    u->rc = vfs_pwrite(&u->file, content.data, content.len, 0);
    return objstore_finish(u, em);
}

/* --- reading a file --- */

int objstore_read(struct objstore *d, const char *name, struct vfs_file **out,
                  struct errmsg *em)
{
    int rc = objstore_check(d, em);

    d->read_error.text[0] = '\0';
    return rc < 0 ? rc : d->ops->read(d, name, out, em);
}

void objstore_read_ahead(struct objstore *d, const char *const *names, size_t n)
{
    if (d->ops->read_ahead != nullptr) {
        d->ops->read_ahead(d, names, n);
    }
}

int objstore_read_failed(struct objstore *d, const char *name, int rc,
                         struct errmsg *em)
{
    return d->read_error.text[0] != '\0'
               ? errmsg_text(em, rc, "%s", d->read_error.text)
               : errmsg_set(em, rc, "read %s/%s", d->location, name);
}

int objstore_get(struct objstore *d, const char *name, struct buf *out,
                 struct errmsg *em)
{
    struct vfs_file *f;
    int rc = objstore_read(d, name, &f, em);

    if (rc < 0) {
        return rc;
    }
    int64_t n = vfs_size(f);

    if (n > 0) {
        uint8_t *p =
            (uint64_t)n < SIZE_MAX / 2 ? buf_reserve(out, (size_t)n) : nullptr;

        n = p == nullptr ? ERR_TOO_LARGE : vfs_pread(f, p, (size_t)n, 0);
    }
    (void)vfs_close(f);
    if (n > 0) {
        buf_commit(out, (size_t)n);
    }
    return n < 0 ? objstore_read_failed(d, name, (int)n, em) : 0;
}

/* --- listing and deleting files --- */

void objstore_listing_add(struct objstore_listing *l, const char *name,
                          int64_t size)
{
    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    l->items[l->n++] = (struct objstore_entry){xstrdup(name), size};
}

static int compare_entries(const void *a, const void *b)
{
    return strcmp(((const struct objstore_entry *)a)->name,
                  ((const struct objstore_entry *)b)->name);
}

void objstore_listing_sort(struct objstore_listing *l)
{
    if (l->n > 1) {
        qsort(l->items, l->n, sizeof(*l->items), compare_entries);
    }
}

int objstore_scan(struct objstore *d, const struct objstore_scan *scan,
                  struct errmsg *em)
{
    return d->ops->scan(d, scan, em);
}

struct collection {
    const struct objstore *objstore;
    struct objstore_listing *out;
};

static int collect(void *ctx, const char *name, int64_t size, struct errmsg *em)
{
    struct collection *c = ctx;
    size_t max = c->objstore->list_max;

    if (max != 0 && c->out->n == max) {
        return errmsg_text(em, ERR_TOO_LARGE, "%s has more than %zu files",
                           c->objstore->location, max);
    }
    objstore_listing_add(c->out, name, size);
    return 0;
}

int objstore_list(struct objstore *d, const char *folder,
                  struct objstore_listing *out, struct errmsg *em)
{
    struct collection c = {d, out};

    *out = (struct objstore_listing){};
    int rc = objstore_scan(
        d, &(struct objstore_scan){folder, collect, .ctx = &c}, em);

    if (rc < 0) {
        objstore_listing_release(out);
    }
    objstore_listing_sort(out);
    return rc;
}

void objstore_listing_release(struct objstore_listing *l)
{
    for (size_t i = 0; i < l->n; i++) {
        xfree(l->items[i].name);
    }
    xfree(l->items);
    *l = (struct objstore_listing){};
}

int objstore_delete(struct objstore *d, const char *name, struct errmsg *em)
{
    int rc = objstore_check(d, em);

    return rc < 0 ? rc : d->ops->remove(d, name, em);
}

int objstore_sweep(struct objstore *d, const char *folder, struct errmsg *em)
{
    return d->ops->sweep(d, folder, em);
}
