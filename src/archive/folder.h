/* The folder of one member in an archive: its files, and their lines.
 *
 *   base-REVISION-TIME.gz   a backup: the state after this revision. Everything
 *                           in it was written by this time
 *   changes-REVISION.gz     lines (record.h): what happened after this revision
 *
 * Both kinds are ordered by their revisions, which have 20 digits. Each file of
 * changes continues where the one before it ends, unless its first line shows
 * that something is missing. */

#ifndef SRC_ARCHIVE_FOLDER_H
#define SRC_ARCHIVE_FOLDER_H

#include "src/archive/gzip.h"
#include "src/archive/record.h"
#include "src/kv/corrections.h"

struct vfs;

struct folder_file {
    uint64_t revision;
    int64_t named;  /* time in the name of a base */
    int64_t second; /* everything in the base was written by then */
    char *path;     /* owned */
};

struct folder_files {
    struct folder_file *items; /* sorted by revision */
    size_t n;
};

struct folder {
    struct vfs *fs;
    struct folder_files bases;
    struct folder_files changes;
    struct corrections times; /* applied to the times of files and lines */
    bool has_times;           /* the folder has a file with `times` */
};

/* Find the archive files in a folder. Returns 0 or -errno. *out must be
 * released in both cases. */
MUST_CHECK int folder_open(struct vfs *fs, const char *dir, struct folder *out);
void folder_release(struct folder *f);

/* Return whether `dir` has bases or changes: 0, 1 or -errno. */
int folder_has_files(struct vfs *fs, const char *dir);

/* Replace the corrections of wrong times (times_file.h). */
void folder_correct(struct folder *f, const struct corrections *times);

/* Return whether `name` is that of a cluster's directory, which is its id. */
bool folder_is_cluster(const char *name);

/* Parse the name of a member's folder: ID-N, or ID if N is 1. */
bool folder_parse_name(const char *name, uint64_t *id, uint64_t *n);

/* Return a path, owned by the caller. */
char *folder_base_path(const char *dir, uint64_t revision, int64_t second);
char *folder_changes_path(const char *dir, uint64_t revision);

/* Return the index of the last file whose revision is not above `revision`, or
 * f->n if there is none. */
size_t folder_find(const struct folder_files *f, uint64_t revision);

/* Return the size of a file, or -errno. */
int64_t folder_file_size(struct vfs *fs, const char *path);

/* Return the total size of the bases and changes that can be opened. */
uint64_t folder_size(const struct folder *f);

/* Return the error of a sync, or 0 if it only means that this file system does
 * not support syncs, as some network shares. */
int folder_sync_error(int rc);

/* --- reading lines from archive files --- */

struct record_reader {
    const struct folder *folder; /* borrowed */
    size_t next;                 /* index of the next file to open */
    size_t end;                  /* index after the last file to read */
    uint64_t from;     /* maximum revision of the first line; 0: no limit */
    uint64_t revision; /* last revision whose changes were all returned */
    uint64_t begun;    /* last revision of which any line was returned */
    int64_t second;    /* time up to which all changes were returned, or 0 */
    struct vfs_file *file;
    struct gzip_reader gzip;
    struct buf part;   /* decompressed part of the file */
    struct bytes left; /* lines in `part` that were not returned yet */
    uint64_t part_end; /* file offset after the compressed data of `part` */
    uint64_t whole;    /* file offset up to which all lines were returned */
    struct buf text;   /* memory for decoded values of the last line */
    bool is_damaged;   /* later lines cannot be read */
};

/* Begin reading at the i-th file of changes. */
void record_reader_open(struct record_reader *l, const struct folder *f,
                        size_t i);
void record_reader_close(struct record_reader *l);

/* Read the next line, which is borrowed until the next call. Returns 1, or
 * -errno. Returns 0 at the end, or where lines are missing. */
MUST_CHECK int record_reader_next(struct record_reader *l, struct line *out);

/* Return the kind and the time of the first line from the i-th file of changes
 * on, or a LINE_MARK without a time if none can be read. LINE_BEGIN shows that
 * changes are missing before the file. */
struct line folder_first_line(const struct folder *f, size_t i);

#endif /* SRC_ARCHIVE_FOLDER_H */
