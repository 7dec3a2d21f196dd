/* Prints and parses the names of archive files (docs/dev/formats.md,
 * "Archives"). A name shows which part of the history the file covers, so we
 * can plan most work without opening any file.
 *
 *   CLUSTER/FOLDER/changes-NUMBER-REVISION-SUM-REVISION-SUM-SINCE-UNTIL.gz
 *   CLUSTER/FOLDER/base-NUMBER-REVISION-SUM-UNTIL.gz
 *
 * Releases 0.4 and 0.5 wrote the old format, which has no checksums:
 *
 *   CLUSTER/MEMBER/changes-REVISION.gz
 *   CLUSTER/MEMBER/base-REVISION-UNTIL.gz */

#ifndef SRC_ARCHIVE_FILE_NAMES_H
#define SRC_ARCHIVE_FILE_NAMES_H

#include "src/kv/hash_point.h"

struct objstore_listing;

/* The highest revision that we accept from an archive. The limit ensures that a
 * restored cluster has plenty of revisions left for new writes. */
#define ARCHIVE_REVISION_MAX (INT64_MAX / 4)

/* A file lies at most two folders deep: CLUSTER/FOLDER/FILE. */
#define ARCHIVE_FOLDERS_MAX 2

/* What we know about a file from its name. Unknown times are 0. */
struct archive_file {
    const char *name; /* includes the folders; borrowed from the listing */
    int64_t size;     /* as in struct objstore_entry */
    /* The file is a full backup, rather than a list of changes. */
    bool is_base;
    bool is_old; /* it has the format of releases 0.4 and 0.5 */
    /* We use only the first part of the file, so `to` lies before its real
     * end. */
    bool is_cut;
    uint64_t number;   /* sequence number within the folder */
    struct point from; /* the point before the first line */
    struct point to; /* the point after the last line; a base has to == from */
    int64_t since;   /* no change in the file is older */
    /* Every change made before this time is in this file or an earlier one. For
     * a base, it means that all of its data had been written by this time. */
    int64_t until;
};

struct archive_files {
    struct archive_file *items; /* owned */
    size_t n;
};

/* Build the name CLUSTER/FOLDER for a new folder that `member` creates at the
 * time `second`. `chance` is a random number. The caller frees the result. */
char *archive_folder_name(const char *cluster, uint64_t member, int64_t second,
                          uint32_t chance);

/* Build the name under which `f` is stored in `folder`. The caller frees the
 * result. */
char *archive_file_name(const char *folder, const struct archive_file *f);

/* Parse a file name, which may be preceded by folders. Returns false if it is
 * neither a base nor a file of changes. */
bool archive_file_parse(const char *name, struct archive_file *out);

/* Extract the creation time from a folder's name, CLUSTER/FOLDER. Returns 0 if
 * the name has no time in it. */
int64_t archive_folder_second(const char *folder);

/* Return the length of the directory part of `name`, without the last "/". */
size_t archive_folder_len(const char *name);
size_t archive_count_folders(const char *name);

/* Return whether `name` is the folder `top`, or lies somewhere below it. If
 * `top` is "", every name matches. */
bool archive_is_below(const char *name, const char *top);

/* Return whether `name` looks like a cluster's id. Each cluster's folder is
 * named after its id. */
bool archive_is_cluster(struct bytes name);

/* Parse all names in the listing `l`, in order, and skip those that are not
 * archive files. */
void archive_files_parse(const struct objstore_listing *l,
                         struct archive_files *out);
void archive_files_release(struct archive_files *files);

/* Return whether we could restore the point `p`, judging by file names alone.
 * For that, files must lead to `p` without a gap, starting from a base or from
 * the empty store. */
bool archive_files_have_base(const struct archive_files *files, struct point p);

#endif /* SRC_ARCHIVE_FILE_NAMES_H */
