/* The I/O for archive.h. These functions read and write this process's files in
 * an objstore (a directory or an S3 bucket). They also keep a few small state
 * files in the data directory, which we call *notes*.
 *
 * All functions block, so they run on workers, and each worker has its own
 * struct archive_io. They return 0, or an error code with a message in `em`. */

#ifndef SRC_MODULES_ARCHIVE_ARCHIVE_IO_H
#define SRC_MODULES_ARCHIVE_ARCHIVE_IO_H

#include "src/archive/file_head.h"
#include "src/archive/file_names.h"
#include "src/archive/encryption.h"

struct raft_snapshot;

#define NOTE_PARENT "archive.json" /* written by src/backup/new_cluster.c */

struct archive_io {
    /* The objstore and the strings below belong to struct archive. */
    struct objstore *objstore;
    const char *cluster;  /* the cluster id, which is also its folder name */
    const char *folder;   /* CLUSTER/FOLDER of this process */
    struct vfs *fs;       /* used if the objstore is a directory */
    struct vfs *data_fs;  /* file system of `data_dir` */
    const char *data_dir; /* where we keep the notes */
    /* Set if the cluster's folder has existed in this directory before. If the
     * folder is missing now, its disk or network share is probably not
     * mounted. */
    bool was_there;
    bool has_folder; /* we created `folder`, and no write has failed since */
    uint64_t first_checked; /* lowest file number in archive.files */
    size_t n_listed; /* number of files that archive_io_list last found */
    size_t backlog_percent; /* how full the feed was, for archive_io_compress */
};

/* A file that this process has written, or is going to write. */
struct own_file {
    struct archive_file f; /* without `name` */
    size_t head_len;       /* size of the compressed header */
    uint32_t crc;          /* checksum of the bytes after the header */
    unsigned n_joins;      /* how often we have tried to join its lines */
    uint64_t put_ms;       /* when it became durable */
    uint64_t n_listings;   /* value of archive.n_listings at that time */
    uint64_t delete_ms;    /* when to delete it; 0 while it is needed */
};

/* State that an earlier run of this node saved in the data directory. */
struct archive_io_notes {
    int64_t passed; /* saved value of archive.passed, or 0 if unknown */
};

/* Read our saved state from the data directory, and set s->was_there. If no
 * time was saved, we use the time of the newest file in the objstore. */
MUST_CHECK int archive_io_read_notes(struct archive_io *s,
                                     struct archive_io_notes *out,
                                     struct errmsg *em);

/* List the cluster's files. Fails if the cluster's folder used to exist in the
 * directory and is now missing, or if the archive is encrypted and we have no
 * key. For a large bucket, consecutive files are merged into one entry
 * (src/archive/listing_outline.h). */
MUST_CHECK int archive_io_list(struct archive_io *s,
                               struct objstore_listing *out, struct errmsg *em);

/* Return ERR_ARCHIVE_KEY if the bucket is encrypted and we have no key. This is
 * much quicker than archive_io_list, because we only look at folder names. It
 * takes a single request, unless the cluster is new. */
MUST_CHECK int archive_io_check_keys(const struct archive_io *s,
                                     struct errmsg *em);

/* Sync the folders that contain the listed files. The process that wrote them
 * may have been killed before it could do so. This is only for directories. */
MUST_CHECK int archive_io_sync(const struct archive_io *s,
                               const struct objstore_listing *l,
                               struct errmsg *em);

/* Clean up after an earlier process: delete its unfinished uploads in `folder`,
 * and verify the last few files of changes before index `end` in the listing.
 * If a file is damaged, we set its size in the listing to 0. */
void archive_io_take_stock(const struct archive_io *s, const char *folder,
                           struct objstore_listing *l, size_t end);

/* Convert `lines` (from line_pack) to JSON, compress them, and append the
 * result to `body`. */
void archive_io_compress(const struct archive_io *s, struct buf *body,
                         struct bytes lines);

/* Write a file of changes. `head` is the header as text, and `body` is the
 * output of archive_io_compress. We store the file's size, header size and
 * checksum in *file. */
MUST_CHECK int archive_io_put_changes(struct archive_io *s,
                                      struct own_file *file, struct bytes head,
                                      struct bytes body, struct errmsg *em);

/* Join `n` consecutive files into one new file, and fill in *file as
 * archive_io_put_changes does. If one of the parts is damaged, we set its size
 * to 0 and return ERR_DAMAGED. */
MUST_CHECK int archive_io_join(const struct archive_io *s,
                               struct own_file *file, struct bytes head,
                               struct own_file *parts, size_t n,
                               struct errmsg *em);

/* Write `snap` to the archive as a compressed backup file, and store its size
 * in *file. */
MUST_CHECK int archive_io_put_base(const struct archive_io *s,
                                   struct own_file *file,
                                   const struct raft_snapshot *snap,
                                   struct errmsg *em);

/* Parameters and results of a search for expired files (see
 * archive_expired_files). */
struct archive_io_expiry {
    int64_t passed;     /* time to save in the notes; 0 to save nothing */
    const char *folder; /* if NULL, we save `passed` but do not search */
    uint64_t keep_s;
    int64_t now;

    /* The results. Files from an abandoned restore may belong to another user,
     * so we may be unable to delete them. We report that error separately,
     * because it does not mean that our own deletions fail. */
    size_t n_deleted;
    int leftovers_rc;
    struct errmsg leftovers_em;
};

/* Delete `n` of our own files. Also search for expired files and delete them,
 * if `x` asks for that. */
MUST_CHECK int archive_io_delete(const struct archive_io *s,
                                 const struct own_file *files, size_t n,
                                 struct archive_io_expiry *x,
                                 struct errmsg *em);

#endif /* SRC_MODULES_ARCHIVE_ARCHIVE_IO_H */
