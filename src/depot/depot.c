/* The part of a depot that directories and buckets share (see depot.h). We
 * forward each call to struct depot_ops. Along the way, we check for
 * cancellation, sort listings, and remember an upload's first error. */

#include "src/depot/depot.h"

#include "src/base/alloc.h"
#include "src/depot/depot_ops.h"

bool depot_is_url(const char *location)
{
    size_t scheme = strcspn(location, ":/");

    return scheme > 0 && strncmp(location + scheme, "://", 3) == 0;
}

int depot_open(const char *location, struct vfs *fs,
               const struct s3_system *system, struct depot **out,
               struct errmsg *em)
{
    char *own = xstrdup(location);

    for (size_t n = strlen(own); n > 1 && own[n - 1] == '/'; n--) {
        own[n - 1] = '\0';
    }
    if (depot_is_url(location)) {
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

int depot_open_parent(const char *url, struct depot **out, const char **name,
                      struct errmsg *em)
{
    const char *slash = strrchr(strstr(url, "://") + 3, '/');

    *name = slash == nullptr ? url + strlen(url) : slash + 1;
    AUTO_FREE char *parent = xasprintf("%.*s", (int)(*name - url), url);

    return depot_open(parent, vfs_posix(), nullptr, out, em);
}

void depot_close(struct depot *d)
{
    if (d != nullptr) {
        xfree(d->location);
        d->ops->close(d);
    }
}

void depot_cancel(struct depot *d)
{
    __atomic_store_n(&d->is_cancelled, true, __ATOMIC_RELAXED);
    if (d->inner != nullptr) {
        depot_cancel(d->inner);
    }
}

int depot_check(struct depot *d, struct errmsg *em)
{
    return __atomic_load_n(&d->is_cancelled, __ATOMIC_RELAXED)
               ? errmsg_set(em, ERR_STOPPED, "%s", d->location)
               : 0;
}

/* --- writing a file --- */

int depot_make_folder(struct depot *d, const char *folder, struct errmsg *em)
{
    int rc = depot_check(d, em);

    return rc < 0 || d->ops->make_folder == nullptr
               ? rc
               : d->ops->make_folder(d, folder, em);
}

static int write_upload(struct vfs_file *f, const struct iovec *iov,
                        size_t n_iov, uint64_t off)
{
    struct depot_upload *u = container_of(f, struct depot_upload, file);

    ASSERT(u->rc < 0 || off == u->size);
    u->rc = u->rc < 0 ? u->rc : depot_check(u->depot, &u->why);
    for (size_t i = 0; u->rc == 0 && i < n_iov; i++) {
        u->rc = u->depot->ops->append(
            u, (struct bytes){iov[i].iov_base, iov[i].iov_len});
        u->size += iov[i].iov_len;
    }
    return u->rc;
}

struct depot_upload *depot_create(struct depot *d, const char *name)
{
    static const struct vfs_file_ops ops = {.pwritev = write_upload};
    struct depot_upload *u = d->ops->create(d, name);

    u->file.ops = &ops;
    u->depot = d;
    return u;
}

int depot_finish(struct depot_upload *u, struct errmsg *em)
{
    int rc = u->rc < 0 ? u->rc : depot_check(u->depot, &u->why);

    u->rc = rc = rc < 0 ? rc : u->depot->ops->commit(u);
    if (rc < 0) {
        errmsg_text(em, rc, "%s", u->why.text);
    }
    u->depot->ops->release(u);
    return rc;
}

void depot_abandon(struct depot_upload *u)
{
    u->rc = ERR_STOPPED;
    u->depot->ops->release(u);
}

int depot_put(struct depot *d, const char *name, struct bytes content,
              struct errmsg *em)
{
    struct depot_upload *u = depot_create(d, name);

    u->rc = vfs_pwrite(&u->file, content.data, content.len, 0);
    return depot_finish(u, em);
}

/* --- reading a file --- */

int depot_read(struct depot *d, const char *name, struct vfs_file **out,
               struct errmsg *em)
{
    int rc = depot_check(d, em);

    d->read_error.text[0] = '\0';
    return rc < 0 ? rc : d->ops->read(d, name, out, em);
}

void depot_read_ahead(struct depot *d, const char *const *names, size_t n)
{
    if (d->ops->read_ahead != nullptr) {
        d->ops->read_ahead(d, names, n);
    }
}

int depot_read_failed(struct depot *d, const char *name, int rc,
                      struct errmsg *em)
{
    return d->read_error.text[0] != '\0'
               ? errmsg_text(em, rc, "%s", d->read_error.text)
               : errmsg_set(em, rc, "read %s/%s", d->location, name);
}

int depot_get(struct depot *d, const char *name, struct buf *out,
              struct errmsg *em)
{
    struct vfs_file *f;
    int rc = depot_read(d, name, &f, em);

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
    return n < 0 ? depot_read_failed(d, name, (int)n, em) : 0;
}

/* --- listing and deleting files --- */

void depot_listing_add(struct depot_listing *l, const char *name, int64_t size)
{
    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    l->items[l->n++] = (struct depot_entry){xstrdup(name), size};
}

static int compare_entries(const void *a, const void *b)
{
    return strcmp(((const struct depot_entry *)a)->name,
                  ((const struct depot_entry *)b)->name);
}

void depot_listing_sort(struct depot_listing *l)
{
    if (l->n > 1) {
        qsort(l->items, l->n, sizeof(*l->items), compare_entries);
    }
}

int depot_scan(struct depot *d, const struct depot_scan *scan,
               struct errmsg *em)
{
    return d->ops->scan(d, scan, em);
}

struct collection {
    const struct depot *depot;
    struct depot_listing *out;
};

static int collect(void *ctx, const char *name, int64_t size, struct errmsg *em)
{
    struct collection *c = ctx;
    size_t max = c->depot->list_max;

    if (max != 0 && c->out->n == max) {
        return errmsg_text(em, ERR_TOO_LARGE, "%s has more than %zu files",
                           c->depot->location, max);
    }
    depot_listing_add(c->out, name, size);
    return 0;
}

int depot_list(struct depot *d, const char *folder, struct depot_listing *out,
               struct errmsg *em)
{
    struct collection c = {d, out};

    *out = (struct depot_listing){};
    int rc =
        depot_scan(d, &(struct depot_scan){folder, collect, .ctx = &c}, em);

    if (rc < 0) {
        depot_listing_release(out);
    }
    depot_listing_sort(out);
    return rc;
}

void depot_listing_release(struct depot_listing *l)
{
    for (size_t i = 0; i < l->n; i++) {
        xfree(l->items[i].name);
    }
    xfree(l->items);
    *l = (struct depot_listing){};
}

int depot_delete(struct depot *d, const char *name, struct errmsg *em)
{
    int rc = depot_check(d, em);

    return rc < 0 ? rc : d->ops->remove(d, name, em);
}

int depot_sweep(struct depot *d, const char *folder, struct errmsg *em)
{
    return d->ops->sweep(d, folder, em);
}
