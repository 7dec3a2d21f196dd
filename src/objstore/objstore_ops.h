/* The interface that each kind of objstore implements: a directory, a bucket,
 * or a wrapper around another objstore. objstore.c calls it. */

#ifndef SRC_OBJSTORE_OBJSTORE_OPS_H
#define SRC_OBJSTORE_OBJSTORE_OPS_H

#include "src/objstore/objstore.h"

/* Each function behaves like its counterpart in objstore.h. */
struct objstore_ops {
    /* Allocate an upload. On failure, still return it, with `rc` and `why`
     * set. */
    struct objstore_upload *(*create)(struct objstore *d, const char *name);
    /* If `append` or `commit` fails, it puts its error message in u->why. */
    int (*append)(struct objstore_upload *u, struct bytes piece);
    int (*commit)(struct objstore_upload *u);
    /* Free the upload. If u->rc is an error, delete what it has written. */
    void (*release)(struct objstore_upload *u);
    int (*read)(struct objstore *d, const char *name, struct vfs_file **out,
                struct errmsg *em);
    /* May be NULL. */
    void (*read_ahead)(struct objstore *d, const char *const *names, size_t n);
    int (*scan)(struct objstore *d, const struct objstore_scan *scan,
                struct errmsg *em);
    int (*remove)(struct objstore *d, const char *name, struct errmsg *em);
    int (*sweep)(struct objstore *d, const char *folder, struct errmsg *em);
    /* May be NULL. */
    int (*make_folder)(struct objstore *d, const char *folder,
                       struct errmsg *em);
    void (*close)(struct objstore *d);
};

struct objstore *directory_new(struct vfs *fs);
MUST_CHECK int s3_open(const char *url, struct vfs *fs,
                       const struct s3_system *system, struct objstore **out,
                       struct errmsg *em);

/* Return ERR_STOPPED if objstore_cancel was called, otherwise 0. */
MUST_CHECK int objstore_check(struct objstore *d, struct errmsg *em);

#endif /* SRC_OBJSTORE_OBJSTORE_OPS_H */
