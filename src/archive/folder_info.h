/* Facts about a folder of an archive: who writes it, and to which history it
 * belongs (docs/formats.md, "Archives").
 *
 * The file ABOUT_NAME in each folder contains these facts. The file
 * ABOUT_MEMORY in a member's data directory describes the folder that the
 * member wrote last. */

#ifndef SRC_ARCHIVE_FOLDER_INFO_H
#define SRC_ARCHIVE_FOLDER_INFO_H

#include "proto/hello.h"
#include "src/base/common.h"
#include "src/base/err.h"

struct vfs;

#define ABOUT_NAME   "about.json"
#define ABOUT_MEMORY "archive.json" /* in the node's snapshot directory */

/* Copy of ABOUT_MEMORY while the archive folder that it describes is missing,
 * for example because a disk is not mounted. The operator deletes this file if
 * the folder is lost for good. */
#define ABOUT_LOST "archive-lost.json"

/* The history from which another one was made. */
struct archive_parent {
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* empty: there is no parent */
    char *folder;      /* folder with the changes of the parent, or NULL */
    uint64_t revision; /* last common revision; 0 if unknown */
    int64_t second;    /* time of `revision`; 0 if unknown */
};

/* The JSON file omits fields that are 0, NULL or empty. The strings are
 * owned. */
struct folder_info {
    char cluster[CLUSTER_ID_TEXT_SIZE];
    char *name;      /* --cluster-name */
    uint64_t member; /* id */
    char *urls;      /* peer URLs, separated by commas */
    uint64_t owner;  /* random number of the process that writes the folder */
    struct archive_parent parent;
    int64_t began; /* when this history began, in seconds since 1970 */

    /* Only the file ABOUT_MEMORY has the fields below. */
    char *folder; /* path of the folder */
    /* Next value of `owner`. It is stored here before it is written to the
     * folder. */
    uint64_t next_owner;
    uint64_t revision; /* the folder has at least this revision */
    int64_t passed;    /* time that decides which files are old */
};

/* Read the file `path`. Release *out even after an error. Returns ERR_DAMAGED
 * if the file is invalid, or -errno. */
MUST_CHECK int folder_info_read(struct vfs *fs, const char *path,
                                struct folder_info *out, struct errmsg *em);

/* Replace the file `path` atomically and durably. */
MUST_CHECK int folder_info_write(struct vfs *fs, const char *path,
                                 const struct folder_info *about,
                                 struct errmsg *em);

/* Check that the process with this random number owns the folder `dir`. Returns
 * ERR_CHANGED if another process does, or an error of folder_info_read. Does
 * nothing if `owner` is 0. */
MUST_CHECK int folder_info_check_owner(struct vfs *fs, const char *dir,
                                       uint64_t owner, struct errmsg *em);

void folder_info_release(struct folder_info *about);

/* Replace the file `path` by `text`, atomically and durably. `part` is the path
 * of the temporary file. */
MUST_CHECK int folder_info_replace(struct vfs *fs, const char *path,
                                   const char *part, struct bytes text,
                                   struct errmsg *em);

#endif /* SRC_ARCHIVE_FOLDER_INFO_H */
