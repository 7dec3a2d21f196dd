/* Reads the lines of a single file of changes. Along the way we keep track of
 * the revision and the checksum of the history, so that callers know which
 * point they have reached. To read across several files, use change_chain.h.
 *
 * A file consists of gzip streams. We verify a whole stream before we return
 * any of its lines. */

#ifndef SRC_ARCHIVE_FILE_LINES_H
#define SRC_ARCHIVE_FILE_LINES_H

#include "src/archive/file_head.h"
#include "src/archive/file_names.h"
#include "src/archive/change_record.h"
#include "src/backup/gzip.h"

struct objstore;

struct file_lines {
    struct objstore *objstore;    /* borrowed */
    const struct archive_file *f; /* borrowed */
    struct vfs_file *file;        /* NULL if it could not be opened */
    struct gzip_reader gzip;
    struct buf part;   /* the current gzip stream, decompressed */
    struct bytes left; /* the lines in `part` that we have not returned yet */
    struct line_memory memory;
    /* How far we have read. It advances after each complete revision, and after
     * each change to users. at.sum is 0 in the old format, which has no
     * checksums. */
    struct point at;
    int64_t second; /* time of the last change; 0 if unknown */
    uint64_t begun; /* revision of the last change */
    /* When a revision has several changes, we add up their checksums here until
     * it is complete. */
    uint64_t added;
    /* Tells why file_lines_next returned false:
     *   ERR_EOF      we have read the whole file
     *   ERR_CHANGED  we reached the last revision, but with the wrong checksum
     *   ERR_TORN     the file ends too early
     *   ERR_DAMAGED  the content is invalid
     * It can also be ERR_TOO_LARGE, or an I/O error from the objstore. */
    int rc;
    struct errmsg why; /* message for `rc` */
};

/* Open the file `f`. If that fails, the error is in l->rc, and file_lines_next
 * returns false at once. */
void file_lines_open(struct file_lines *l, struct objstore *d,
                     const struct archive_file *f);
void file_lines_close(struct file_lines *l);

/* Read the next line into *out, which stays valid until the next call. Returns
 * false at the end of the file or after an error, and l->rc tells which. */
bool file_lines_next(struct file_lines *l, struct line *out);

/* Read the file's header line. Call this directly after file_lines_open.
 * Returns false if the header is missing or invalid. */
bool file_lines_head(struct file_lines *l, struct file_head *out);

/* What the first and last lines of an old-format file tell us. */
struct old_ends {
    bool begins;   /* the first line says that earlier changes are missing */
    bool has_rest; /* the end of the file cannot be read */
    bool is_quiet; /* the last line is only a timestamp */
};

/* The name of an old-format file only shows where it starts. Read its first and
 * last lines to fill in f->to, f->since and f->until. Only I/O errors are
 * returned; a damaged or deleted file is not an error. */
int file_lines_measure(struct objstore *d, struct archive_file *f,
                       struct old_ends *out, struct errmsg *em);

/* Return whether `rc` is an I/O error, so that the file itself may still be
 * intact. Returns false if the file is damaged or has been deleted. */
bool file_lines_is_unread(int rc);

#endif /* SRC_ARCHIVE_FILE_LINES_H */
