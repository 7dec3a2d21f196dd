/* The names of the files in an archive (docs/formats.md, "Archives"):
 *
 *   CLUSTER/FOLDER/changes-NUMBER-REVISION-SUM-REVISION-SUM-SINCE-UNTIL.gz
 *   CLUSTER/FOLDER/base-NUMBER-REVISION-SUM-UNTIL.gz
 *
 * Earlier releases wrote the old form, which has no checksums:
 *
 *   CLUSTER/MEMBER/changes-REVISION.gz
 *   CLUSTER/MEMBER/base-REVISION-UNTIL.gz */

#ifndef SRC_ARCHIVE_NAMES_H
#define SRC_ARCHIVE_NAMES_H

#include "src/kv/point.h"

struct depot_listing;

/* Maximum revision in an archive. It leaves enough higher numbers for the
 * writes after a restore. */
#define ARCHIVE_REVISION_MAX (INT64_MAX / 4)

#define ARCHIVE_FOLDERS_MAX 2 /* around a file: CLUSTER and FOLDER */

/* What its name says about a file. Unknown times are 0. */
struct archive_file {
    const char *name; /* with its folders; borrowed from the listing */
    int64_t size;     /* as in struct depot_entry */
    bool is_base;
    bool is_old;       /* the file has the old form */
    bool is_cut;       /* `to` was moved to a point within the file */
    uint64_t number;   /* counts the files that were written to the folder */
    struct point from; /* the point before the first line */
    struct point to;   /* the point after the last line; `from` for a base */
    int64_t since;     /* no change in the file is older */
    /* All changes before this second are in this file, or before it. For a
     * base: everything in it was written by this second. */
    int64_t until;
};

struct archive_files {
    struct archive_file *items; /* owned */
    size_t n;
};

/* Return the name of a new folder of `member`, as CLUSTER/FOLDER. The caller
 * owns it. */
char *archive_folder_name(const char *cluster, uint64_t member, int64_t second,
                          uint32_t chance);

/* Return the name of `f` in `folder`, owned by the caller. */
char *archive_file_name(const char *folder, const struct archive_file *f);

/* Parse a name, which may begin with folders. Returns false if it is not that
 * of a base or of a file of changes. */
bool archive_file_parse(const char *name, struct archive_file *out);

/* Return the time at which the folder CLUSTER/FOLDER was created, or 0 if its
 * name does not show that. */
int64_t archive_folder_second(const char *folder);

/* Return the length of the folders in `name`, without the last "/". */
size_t archive_folder_len(const char *name);
size_t archive_count_folders(const char *name);

/* Return whether `name` is `top` or lies in it. All names lie in "". */
bool archive_is_below(const char *name, const char *top);

/* Return whether `name` is that of a cluster's folder, which is its id. */
bool archive_is_cluster(struct bytes name);

/* Find the bases and the files of changes in `l`, in its order. */
void archive_files_parse(const struct depot_listing *l,
                         struct archive_files *out);
void archive_files_release(struct archive_files *files);

/* Return whether the names prove that files lead to `p` without a gap, from a
 * base or from POINT_OF_NOTHING. */
bool archive_files_have_base(const struct archive_files *files, struct point p);

#endif /* SRC_ARCHIVE_NAMES_H */
