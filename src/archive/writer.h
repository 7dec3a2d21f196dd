/* Writing the archive folder of one member (folder.h). All functions wait for
 * the disk, so they run in a worker thread. */

#ifndef SRC_ARCHIVE_WRITER_H
#define SRC_ARCHIVE_WRITER_H

#include "src/archive/gzip.h"
#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/kv/corrections.h"

struct vfs;
struct vfs_file;

/* The last change in a given second, to compare the folder with the store. */
struct writer_point {
    uint64_t revision;
    int64_t second;
    int64_t latest; /* latest possible time of the change */
    uint32_t sum;   /* checksum of its revision (revision_sum.h) */
};

struct writer {
    struct vfs *fs; /* borrowed */
    char *dir;      /* owned */
    /* The folder was opened before. If it is missing now, its disk is
     * missing. */
    bool was_there;
    /* Random number in about.json while this process owns the folder. If it is
     * 0, the owner is not checked. */
    uint64_t owner;
    struct vfs_file *file; /* newest changes; NULL if not open */
    char *path;            /* path of `file`, owned */
    enum gzip_effort effort;
    uint64_t first; /* revision in the name of `file` */
    uint64_t at;    /* size of `file` in bytes */

    /* The last durable state in the folder; 0 if there is none. */
    uint64_t revision;
    int64_t second;
    bool is_inside; /* the last revision written is incomplete */
    /* Corrections of times, borrowed until writer_append writes them. May be
     * NULL. */
    const struct corrections *times;
    /* The caller requests a new file, so that older files can be deleted. */
    bool cuts;

    /* Revision and time at the last successful check of the folder's owner. */
    uint64_t kept_revision;
    int64_t kept_second;

    /* Changes in one file: in the last one after writer_open, in the last one
     * that has changes after writer_scan, in an earlier one after
     * writer_scan_earlier. */
    uint64_t points_file;        /* revision in the name of that file */
    struct writer_point *points; /* owned */
    size_t n_points;
    size_t points_cap;
    struct buf notes; /* texts for the log, each with a newline */

    /* The last base, and how much was written after it. */
    bool lacks_base;        /* the last changes have no base to start from */
    uint64_t base_revision; /* revision of the last base, from writer_check */
    size_t n_after;         /* number of files with changes since that base */
    int64_t base_second;
    uint64_t base_bytes;
    uint64_t changes_bytes;
    uint64_t written_bytes; /* since the start of the process */
};

/* `dir` is copied. */
void writer_init(struct writer *w, struct vfs *fs, const char *dir);
void writer_release(struct writer *w);

/* Create or read the folder. Afterwards w->revision shows where to continue. */
MUST_CHECK int writer_open(struct writer *w, struct errmsg *em);

/* Find the last change in the folder, without writing to it. Afterwards,
 * w->points has the changes of the last file that has any. */
MUST_CHECK int writer_scan(struct writer *w, struct errmsg *em);

/* Replace w->points by the changes of the file before. Returns 1, or 0 if there
 * is none. */
MUST_CHECK int writer_scan_earlier(struct writer *w, struct errmsg *em);

/* Append lines from line_pack, and sync them. After an error, call
 * writer_open. Nothing is written in these cases:
 *   ERR_CHANGED  another process writes the folder
 *   -ENOENT      the folder is missing */
MUST_CHECK int writer_append(struct writer *w, struct bytes lines,
                             struct errmsg *em);

/* Check that the folder still belongs to this process. Errors are those of
 * writer_append. Sets w->lacks_base if the last base was deleted. */
MUST_CHECK int writer_check(struct writer *w, struct errmsg *em);

/* Delete files that are only needed to restore states from before `second`.
 * Always keeps the newest base and the changes after it. */
MUST_CHECK int writer_prune(struct vfs *fs, const char *dir, int64_t second,
                            struct errmsg *em);

#endif /* SRC_ARCHIVE_WRITER_H */
