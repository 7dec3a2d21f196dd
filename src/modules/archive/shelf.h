/* The I/O of a node in its archive: the files of one folder in a depot, and the
 * notes in the data directory. All functions block, so workers call them. Each
 * worker has a shelf of its own. Functions return 0, or an error with its
 * message in `em`. */

#ifndef SRC_MODULES_ARCHIVE_SHELF_H
#define SRC_MODULES_ARCHIVE_SHELF_H

#include "src/archive/file_head.h"
#include "src/archive/names.h"
#include "src/archive/encryption.h"

struct raft_snapshot;

#define NOTE_PARENT "archive.json" /* written by src/backup/new_cluster.c */

struct shelf {
    struct depot *depot;  /* owned by the archive, like the strings */
    const char *cluster;  /* id of the cluster, which names its folder */
    const char *folder;   /* CLUSTER/FOLDER of this process */
    struct vfs *fs;       /* file system of a depot that is a directory */
    struct vfs *data_fs;  /* file system of `data_dir` */
    const char *data_dir; /* directory of the notes */
    /* The cluster's folder has existed in this directory. If it is missing now,
     * its share is missing. */
    bool was_there;
    bool has_folder; /* `folder` was made, and no write has failed since */
    uint64_t first_checked; /* lowest number of the files in archive.files */
    size_t n_listed;        /* files that shelf_list has found the last time */
    size_t backlog_percent; /* how full the feed was, for shelf_compress */
};

/* A file that this process has written, or is going to write. */
struct own_file {
    struct archive_file f; /* without `name` */
    size_t head_len;       /* size of the compressed head */
    uint32_t crc;          /* checksum of the bytes after the head */
    unsigned n_joins;      /* how often its lines were joined */
    uint64_t put_ms;       /* when it became durable */
    uint64_t n_listings;   /* listings that had begun by then */
    uint64_t delete_ms;    /* when to delete it; 0 while it is needed */
};

/* What earlier processes have left in the data directory. */
struct shelf_notes {
    int64_t passed; /* see struct archive; 0 if unknown */
};

/* Read the notes, and set s->was_there. If there is no time in them, take the
 * newest one in the depot. */
MUST_CHECK int shelf_read_notes(struct shelf *s, struct shelf_notes *out,
                                struct errmsg *em);

/* List the files of the cluster. Fails if the share is missing. A bucket gives
 * an outline (src/archive/outline.h). */
MUST_CHECK int shelf_list(struct shelf *s, struct depot_listing *out,
                          struct errmsg *em);

/* Return ERR_ARCHIVE_KEY where shelf_list does, but look only at the names of
 * the folders in a bucket. That takes one request, unless the cluster is new.
 */
MUST_CHECK int shelf_check_keys(const struct shelf *s, struct errmsg *em);

/* Make the listed files of a directory durable. Their writer may have been
 * killed before it synced their names. */
MUST_CHECK int shelf_sync(const struct shelf *s, const struct depot_listing *l,
                          struct errmsg *em);

/* Delete the unfinished uploads in `folder`, and read its last files of
 * changes, which precede the entry `end`. Sets the sizes of damaged ones to 0.
 */
void shelf_take_stock(const struct shelf *s, const char *folder,
                      struct depot_listing *l, size_t end);

/* Append the lines from line_pack to `body`, as compressed JSON. */
void shelf_compress(const struct shelf *s, struct buf *body,
                    struct bytes lines);

/* Write a file of changes from the text of its head and the result of
 * shelf_compress. Sets the sizes and the checksum in *file, like the two
 * functions below. */
MUST_CHECK int shelf_put_changes(struct shelf *s, struct own_file *file,
                                 struct bytes head, struct bytes body,
                                 struct errmsg *em);

/* Write one file with the lines of `n` consecutive ones. If one of them is
 * missing or damaged, sets its size to 0 and returns ERR_DAMAGED. */
MUST_CHECK int shelf_join(const struct shelf *s, struct own_file *file,
                          struct bytes head, struct own_file *parts, size_t n,
                          struct errmsg *em);

MUST_CHECK int shelf_put_base(const struct shelf *s, struct own_file *file,
                              const struct raft_snapshot *snap,
                              struct errmsg *em);

/* A search for old files (archive_old_files). */
struct shelf_expiry {
    int64_t passed;     /* new value for shelf_notes; 0: no search */
    const char *folder; /* NULL: only store `passed` */
    uint64_t keep_s;
    int64_t now;

    /* Results. Another user may have run an abandoned restore, so we may be
     * unable to delete its files. That error is kept apart, because it says
     * nothing about our own files. */
    size_t n_deleted;
    int leftovers_rc;
    struct errmsg leftovers_em;
};

/* Delete `n` files of this process, and the old files that `x` describes. */
MUST_CHECK int shelf_delete(const struct shelf *s, const struct own_file *files,
                            size_t n, struct shelf_expiry *x,
                            struct errmsg *em);

#endif /* SRC_MODULES_ARCHIVE_SHELF_H */
