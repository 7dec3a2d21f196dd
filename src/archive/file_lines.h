/* Reads the lines of one file of changes, and follows the points to which they
 * lead. A line is only returned after the checksum of its gzip stream was
 * checked. */

#ifndef SRC_ARCHIVE_FILE_LINES_H
#define SRC_ARCHIVE_FILE_LINES_H

#include "src/archive/file_head.h"
#include "src/archive/names.h"
#include "src/archive/record.h"
#include "src/backup/gzip.h"

struct depot;

struct file_lines {
    struct depot *depot;          /* borrowed */
    const struct archive_file *f; /* borrowed */
    struct vfs_file *file;        /* NULL if it could not be opened */
    struct gzip_reader gzip;
    struct buf part;   /* a decompressed gzip stream */
    struct bytes left; /* lines in `part` that were not returned yet */
    struct line_memory memory;
    /* The point after the last complete revision or step. Its sum is 0 in the
     * old form. */
    struct point at;
    int64_t second; /* time of the last change; 0 if unknown */
    uint64_t begun; /* revision of the last change */
    uint64_t added; /* what the changes after `at` add to the sum */
    /* After the last line: ERR_EOF if the file is whole, ERR_CHANGED if it has
     * led to its last revision with another checksum, otherwise ERR_TORN,
     * ERR_DAMAGED or an error of the depot. */
    int rc;
    struct errmsg why; /* message for `rc` */
};

/* Open a file. An error ends its lines. */
void file_lines_open(struct file_lines *l, struct depot *d,
                     const struct archive_file *f);
void file_lines_close(struct file_lines *l);

/* Read the next line, which is borrowed until the next call. Returns false
 * after the last line that can be read. */
bool file_lines_next(struct file_lines *l, struct line *out);

/* Read the head, directly after file_lines_open. Returns false if there is no
 * valid one. */
bool file_lines_head(struct file_lines *l, struct file_head *out);

/* The beginning and the end of a file of the old form. */
struct old_ends {
    bool begins;   /* changes before the file are missing in its folder */
    bool has_rest; /* the end of the file cannot be read */
    bool is_quiet; /* the last line is not a change */
};

/* Read what the name of an old file lacks: f->to, f->since and f->until.
 * Returns only errors for which file_lines_is_unread is true. */
int file_lines_measure(struct depot *d, struct archive_file *f,
                       struct old_ends *out, struct errmsg *em);

/* Return whether an error of reading says nothing about the content of a file,
 * which may be complete. */
bool file_lines_is_unread(int rc);

#endif /* SRC_ARCHIVE_FILE_LINES_H */
