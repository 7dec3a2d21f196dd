/* A depot is a place that holds files which never change: a directory, or a
 * prefix in a bucket of S3. A file appears whole and durable, or not at all.
 *
 * Names are relative to the depot, with "/" between folders. All functions
 * block, so a node calls them on a worker thread. Only one thread may use a
 * depot at a time, except for depot_cancel. Several files may be open at once.
 *
 * Each error has a message that names the file and the cause, and has no
 * secret. These codes have the same meaning for directories and buckets:
 *
 *   -ENOENT      the file, its folder or the bucket does not exist
 *   -EACCES      the rights or the credentials do not allow it
 *   -EREMOTE     the file is there, but the store cannot deliver it until
 *                somebody acts: it is in cold storage, or the store cannot use
 *                the key with which it has encrypted the file (KMS, SSE-C)
 *   ERR_STOPPED  depot_cancel was called
 *
 *   depot.c         what both kinds have in common
 *   directory.c     a directory of a struct vfs
 *   s3.c            a bucket: listings and deletions
 *   s3_upload.c     writes files, in parts if they are large
 *   s3_download.c   reads files in parts, and several files at once
 *   s3_request.c    sends and repeats a request
 *   s3_signature.c  the header of a request, and its signature
 *   s3_refusal.c    explains why a request was refused
 *   s3_text.c       percent escapes, header fields and XML
 *   s3_settings.c   the endpoint and the credentials
 *   s3_http.c       the real struct s3_system (s3.h)
 *   age*.c          the encryption of files, for archives and backups */

#ifndef SRC_DEPOT_DEPOT_H
#define SRC_DEPOT_DEPOT_H

#include "src/base/buf.h"
#include "src/os/vfs.h"

struct depot_ops;
struct s3_system;

/* A listing of a directory enters at most this number of levels. */
#define DEPOT_DEPTH_MAX 3

/* An implementation has this struct as a member. */
struct depot {
    const struct depot_ops *ops;
    char *location;           /* path or URL, without "/" at the end; owned */
    struct depot *inner;      /* the depot that this one wraps, or NULL */
    size_t list_max;          /* limit of files for depot_list; 0: none */
    bool is_cancelled;        /* access is atomic */
    struct errmsg read_error; /* cause of the last failed read, or empty */
};

/* Return whether `location` is a URL such as s3://BUCKET/PREFIX, not a path. */
bool depot_is_url(const char *location);

/* Open the depot at a path or URL, without accessing it. `fs` has the directory
 * and the files with credentials. `system` is NULL except in tests. Both must
 * outlive the depot. Returns ERR_INVALID for a wrong URL or setting. */
MUST_CHECK int depot_open(const char *location, struct vfs *fs,
                          const struct s3_system *system, struct depot **out,
                          struct errmsg *em);

/* Open the depot that contains the file at `url`, with the real system. *name
 * points into `url`, and is "" if the URL names a bucket or ends in "/". */
MUST_CHECK int depot_open_parent(const char *url, struct depot **out,
                                 const char **name, struct errmsg *em);

/* Free `d`, which may be NULL. None of its files may be open. */
void depot_close(struct depot *d);

/* Make the running call and all later ones fail with ERR_STOPPED. Any thread
 * may call this. It cannot interrupt a share or a name server that hangs. */
void depot_cancel(struct depot *d);

/* --- writing a file --- */

/* A file that is being written. Write to `file` with vfs_pwrite, each time at
 * the offset `size`. After an error, all later writes fail, too. */
struct depot_upload {
    struct vfs_file file;
    struct depot *depot;
    uint64_t size;     /* bytes written so far */
    int rc;            /* first error */
    struct errmsg why; /* message of `rc` */
    /* If the caller sets this, depot_finish returns -EEXIST instead of
     * replacing a file. Only buckets that obey If-None-Match do so. If a
     * response is lost and the file in the way may be our own, the error is
     * -EIO instead. */
    bool keeps_existing;
};

/* Create `folder` and all that is missing above it, including the directory of
 * the depot. Does nothing in a bucket.
 *
 * No other function creates a directory. Once a mount point has lost its share,
 * writes therefore fail with -ENOENT, and nothing is written below it. So do
 * not call this while files are missing that are known to have been there. */
MUST_CHECK int depot_make_folder(struct depot *d, const char *folder,
                                 struct errmsg *em);

/* Begin to write the file `name`. Its folder must exist. End the upload with
 * depot_finish or depot_abandon. All errors are reported by depot_finish. */
struct depot_upload *depot_create(struct depot *d, const char *name);

/* Make the file durable under its name, and free `u`. Returns the first error
 * of the upload. After an error, the file is missing or whole, and it may be
 * written again. An existing file with this name is replaced. */
MUST_CHECK int depot_finish(struct depot_upload *u, struct errmsg *em);

/* Discard what was written, and free `u`. */
void depot_abandon(struct depot_upload *u);

/* Write a whole file from memory. */
MUST_CHECK int depot_put(struct depot *d, const char *name,
                         struct bytes content, struct errmsg *em);

/* --- reading a file --- */

/* Open a file for vfs_pread, vfs_size and vfs_close. A bucket sends it in
 * pieces of some MiB, so only sequential reading is fast. */
MUST_CHECK int depot_read(struct depot *d, const char *name,
                          struct vfs_file **out, struct errmsg *em);

/* Announce the files that will be read next, in their order, so that a bucket
 * can fetch several at once. That takes at most 8 MiB, and the names, which are
 * copied. The caller may still skip files or read others, and errors are only
 * reported for files that it reads. Replaces the previous announcement. */
void depot_read_ahead(struct depot *d, const char *const *names, size_t n);

/* Describe the error `rc` that occurred while the file `name` was read. Unlike
 * errmsg_set, this includes the reason that a bucket has given. Returns `rc`.
 * An error of vfs_pread is always -errno or ERR_STOPPED. */
int depot_read_failed(struct depot *d, const char *name, int rc,
                      struct errmsg *em);

/* Append a whole file to `out`. Returns ERR_TOO_LARGE if it does not fit. */
MUST_CHECK int depot_get(struct depot *d, const char *name, struct buf *out,
                         struct errmsg *em);

/* --- listing and deleting files --- */

struct depot_entry {
    char *name; /* relative to the depot, not to the listed folder; owned */
    /* Size in bytes, or -errno for a file or folder in a directory that cannot
     * be read, such as the folder of another user. */
    int64_t size;
};

struct depot_listing {
    struct depot_entry *items; /* sorted by the bytes of their names */
    size_t n;
    size_t cap;
};

/* List all finished files in and below `folder`, which is "" for the whole
 * depot. A missing folder is empty, but a missing directory of the depot or a
 * missing bucket is -ENOENT. Returns ERR_TOO_LARGE for more than d->list_max
 * files. *out is empty after an error. */
MUST_CHECK int depot_list(struct depot *d, const char *folder,
                          struct depot_listing *out, struct errmsg *em);
void depot_listing_release(struct depot_listing *l);

/* Append a copy of `name` to a listing, which may then need to be sorted. */
void depot_listing_add(struct depot_listing *l, const char *name, int64_t size);
void depot_listing_sort(struct depot_listing *l);

struct depot_scan {
    const char *folder;
    /* Receives the fields of a struct depot_entry. An error ends the scan. */
    int (*visit)(void *ctx, const char *name, int64_t size, struct errmsg *em);
    void *ctx;
    /* Do not enter the folders in `folder`, but visit each as "NAME/". This
     * takes few requests, however many files there are. Only for buckets. */
    bool is_shallow;
};

/* Visit the files of depot_list without collecting them, so that a bucket needs
 * memory for only one page. Most stores send them in the order of their names.
 */
MUST_CHECK int depot_scan(struct depot *d, const struct depot_scan *scan,
                          struct errmsg *em);

/* Delete a file, and the folders that become empty. It is not an error if the
 * file is missing. After a crash, a directory may have the file again. */
MUST_CHECK int depot_delete(struct depot *d, const char *name,
                            struct errmsg *em);

/* Delete what unfinished uploads have left in and below `folder`, for example
 * after a crash. An upload that is still running there fails. */
MUST_CHECK int depot_sweep(struct depot *d, const char *folder,
                           struct errmsg *em);

#endif /* SRC_DEPOT_DEPOT_H */
