/* The interface that each kind of depot implements: a directory, a bucket, or a
 * wrapper around another depot. depot.c calls it. */

#ifndef SRC_DEPOT_DEPOT_OPS_H
#define SRC_DEPOT_DEPOT_OPS_H

#include "src/depot/depot.h"

/* Each function behaves like its counterpart in depot.h. */
struct depot_ops {
    /* Allocate an upload. On failure, still return it, with `rc` and `why`
     * set. */
    struct depot_upload *(*create)(struct depot *d, const char *name);
    /* If `append` or `commit` fails, it puts its error message in u->why. */
    int (*append)(struct depot_upload *u, struct bytes piece);
    int (*commit)(struct depot_upload *u);
    /* Free the upload. If u->rc is an error, delete what it has written. */
    void (*release)(struct depot_upload *u);
    int (*read)(struct depot *d, const char *name, struct vfs_file **out,
                struct errmsg *em);
    /* May be NULL. */
    void (*read_ahead)(struct depot *d, const char *const *names, size_t n);
    int (*scan)(struct depot *d, const struct depot_scan *scan,
                struct errmsg *em);
    int (*remove)(struct depot *d, const char *name, struct errmsg *em);
    int (*sweep)(struct depot *d, const char *folder, struct errmsg *em);
    /* May be NULL. */
    int (*make_folder)(struct depot *d, const char *folder, struct errmsg *em);
    void (*close)(struct depot *d);
};

struct depot *directory_new(struct vfs *fs);
MUST_CHECK int s3_open(const char *url, struct vfs *fs,
                       const struct s3_system *system, struct depot **out,
                       struct errmsg *em);

/* Return ERR_STOPPED if depot_cancel was called, otherwise 0. */
MUST_CHECK int depot_check(struct depot *d, struct errmsg *em);

#endif /* SRC_DEPOT_DEPOT_OPS_H */
