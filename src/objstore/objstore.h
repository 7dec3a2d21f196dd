/* An objstore stores files that never change once they are written. It is
 * either a directory, or a prefix in an S3 bucket. A new file appears complete
 * and durable, or not at all.
 *
 * Names are relative to the objstore, with "/" between folders. All functions
 * block, so a node calls them on a worker thread. Only one thread may use a
 * objstore at a time, except for objstore_cancel. Several files may be open at
 * once.
 *
 * Every error message names the file and the cause, and never contains a
 * secret. These codes mean the same for directories and buckets:
 *
 *   -ENOENT      the file, its folder or the bucket does not exist
 *   -EACCES      we lack the rights or the credentials
 *   -EREMOTE     the file is there, but the store cannot deliver it until
 *                somebody acts: it is in cold storage, or the store cannot use
 *                the key with which it has encrypted the file (KMS, SSE-C)
 *   ERR_STOPPED  objstore_cancel was called
 *
 * The code is divided as follows:
 *
 *   objstore.c      what both kinds of objstore have in common
 *   directory.c     an objstore in a directory
 *   s3.c            opens a bucket, lists and deletes files
 *   s3_upload.c     writes files, in parts if they are large
 *   s3_download.c   reads files in parts, and several files at once
 *   s3_request.c    sends and retries a request
 *   s3_signature.c  builds and signs a request's header
 *   s3_errors.c     explains why a request was refused
 *   s3_text.c       percent escapes, header fields and XML
 *   s3_settings.c   finds the endpoint and the credentials
 *   s3_http.c       the real struct s3_system (s3.h)
 *   age*.c          encrypts files, for archives and backups */

#ifndef SRC_OBJSTORE_OBJSTORE_H
#define SRC_OBJSTORE_OBJSTORE_H

#include "src/base/buf.h"
#include "src/os/vfs.h"

struct objstore_ops;
struct s3_system;

/* When we list a directory, we descend at most this many levels. */
#define OBJSTORE_DEPTH_MAX 3

/* The common part of all objstores. Each implementation embeds this struct. */
struct objstore {
    const struct objstore_ops *ops;
    char *location;           /* path or URL, with no trailing "/"; owned */
    struct objstore *inner;   /* the objstore that this one wraps, or NULL */
    size_t list_max;          /* most files for objstore_list; 0 for no limit */
    bool is_cancelled;        /* only accessed atomically */
    struct errmsg read_error; /* why the last read failed, or empty */
};

/* Return whether `location` is a URL such as s3://BUCKET/PREFIX, not a path. */
bool objstore_is_url(const char *location);

/* Open the objstore at a path or URL. We do not access the objstore yet, but we
 * return ERR_INVALID for a wrong URL or setting.
 *
 * We use `fs` to reach a directory, and to read AWS configuration files. Pass
 * NULL for `system`, except in tests. Both must outlive the objstore. */
MUST_CHECK int objstore_open(const char *location, struct vfs *fs,
                             const struct s3_system *system,
                             struct objstore **out, struct errmsg *em);

/* Split a file's URL into an objstore and a name, and open that objstore. *name
 * points into `url`. It is "" if the URL names only a bucket, or ends in "/".
 */
MUST_CHECK int objstore_open_parent(const char *url, struct objstore **out,
                                    const char **name, struct errmsg *em);

/* Free `d`, which may be NULL. Close all its files first. */
void objstore_close(struct objstore *d);

/* Make the running call and all later ones fail with ERR_STOPPED. Any thread
 * may call this. It cannot interrupt a call that hangs in a network file system
 * or a DNS lookup. */
void objstore_cancel(struct objstore *d);

/* --- writing a file --- */

/* A file that is being written. Append to it by calling vfs_pwrite on `file` at
 * the offset `size`. After an error, all later writes fail, too. */
struct objstore_upload {
    struct vfs_file file;
    struct objstore *objstore;
    uint64_t size;     /* bytes written so far */
    int rc;            /* first error */
    struct errmsg why; /* error message for `rc` */
    /* Set this to make objstore_finish return -EEXIST instead of replacing a
     * file. It only works in buckets that support If-None-Match.
     *
     * If a response was lost, the existing file may be the one that we
     * uploaded. If we cannot tell, the error is -EIO instead. */
    bool keeps_existing;
};

/* Create `folder` and any missing parents, including the objstore's directory.
 * Does nothing in a bucket.
 *
 * No other function creates directories. So if a network share gets unmounted,
 * writes fail with -ENOENT, and nothing lands on the local disk below the mount
 * point. To keep that protection, do not call this function when files that you
 * know of have gone missing. */
MUST_CHECK int objstore_make_folder(struct objstore *d, const char *folder,
                                    struct errmsg *em);

/* Start writing the file `name`, whose folder must exist. End the upload with
 * objstore_finish or objstore_abandon. If this call fails, objstore_finish
 * reports the error. */
struct objstore_upload *objstore_create(struct objstore *d, const char *name);

/* Make the file durable under its name, replacing any existing file, and free
 * `u`. Returns the upload's first error.
 *
 * After an error, the file is either missing or complete, and you can write it
 * again. */
MUST_CHECK int objstore_finish(struct objstore_upload *u, struct errmsg *em);

/* Discard what was written, and free `u`. */
void objstore_abandon(struct objstore_upload *u);

/* Write a whole file from memory. */
MUST_CHECK int objstore_put(struct objstore *d, const char *name,
                            struct bytes content, struct errmsg *em);

/* --- reading a file --- */

/* Open a file for vfs_pread, vfs_size and vfs_close. From a bucket, we download
 * several MiB at a time, so only sequential reading is fast. */
MUST_CHECK int objstore_read(struct objstore *d, const char *name,
                             struct vfs_file **out, struct errmsg *em);

/* Tell the objstore which files you will read next, and in which order, so that
 * it can prefetch several at once from a bucket. This replaces any earlier
 * list. We copy the names, and buffer at most 8 MiB.
 *
 * The list is only a hint. You can still skip files or read others, and you
 * only see errors for the files that you read. */
void objstore_read_ahead(struct objstore *d, const char *const *names,
                         size_t n);

/* Set *em to a message for the error `rc` from reading the file `name`, and
 * return `rc`. vfs_pread can only return -errno or ERR_STOPPED, so we add the
 * reason that the bucket gave. */
int objstore_read_failed(struct objstore *d, const char *name, int rc,
                         struct errmsg *em);

/* Append a whole file to `out`. Returns ERR_TOO_LARGE if it does not fit. */
MUST_CHECK int objstore_get(struct objstore *d, const char *name,
                            struct buf *out, struct errmsg *em);

/* --- listing and deleting files --- */

struct objstore_entry {
    char *name; /* relative to the objstore, not to the listed folder; owned */
    /* The size in bytes. It is -errno if we may not read the file or folder,
     * for example because it belongs to another user. */
    int64_t size;
};

struct objstore_listing {
    struct objstore_entry *items; /* sorted by name, bytewise */
    size_t n;
    size_t cap;
};

/* List all finished files in `folder` and its subfolders. Pass "" to list the
 * whole objstore. A missing folder gives an empty list.
 *
 * Returns -ENOENT if the objstore's directory or bucket is missing, or
 * ERR_TOO_LARGE if there are more than d->list_max files. *out is empty after
 * an error. */
MUST_CHECK int objstore_list(struct objstore *d, const char *folder,
                             struct objstore_listing *out, struct errmsg *em);
void objstore_listing_release(struct objstore_listing *l);

/* Append an entry with a copy of `name`. This does not keep the listing
 * sorted. */
void objstore_listing_add(struct objstore_listing *l, const char *name,
                          int64_t size);
void objstore_listing_sort(struct objstore_listing *l);

struct objstore_scan {
    const char *folder;
    /* Called for each file, with `name` and `size` as in struct objstore_entry.
     * Returning an error ends the scan. */
    int (*visit)(void *ctx, const char *name, int64_t size, struct errmsg *em);
    void *ctx;
    /* Report each subfolder as "NAME/" instead of entering it. This takes only
     * a few requests, however many files there are. Only buckets support it. */
    bool is_shallow;
};

/* Like objstore_list, but pass each file to a callback instead of collecting
 * them. For a bucket, we then keep only one page of the listing in memory. Most
 * stores list the files in name order. */
MUST_CHECK int objstore_scan(struct objstore *d,
                             const struct objstore_scan *scan,
                             struct errmsg *em);

/* Delete a file, and any folders that this leaves empty. A missing file is not
 * an error. In a directory, the file may reappear after a crash. */
MUST_CHECK int objstore_delete(struct objstore *d, const char *name,
                               struct errmsg *em);

/* Delete the remains of unfinished uploads in `folder` and its subfolders, for
 * example after a crash. Any upload that is still running there will fail. */
MUST_CHECK int objstore_sweep(struct objstore *d, const char *folder,
                              struct errmsg *em);

#endif /* SRC_OBJSTORE_OBJSTORE_H */
