/* The folder that a member writes in an archive.
 *
 * If a copy of the member runs, only one of them may write the folder.
 * Therefore each process that begins to write chooses a random number. It
 * stores this number first in its data directory (archive.json), then in the
 * folder (about.json). A process that finds a foreign number in the folder
 * begins a new folder.
 *
 * own_folder_find finds the folder, and own_folder_take prepares it for
 * writing. Both wait for the disk, so they run in a worker thread. */

#ifndef SRC_MODULES_ARCHIVE_OWN_FOLDER_H
#define SRC_MODULES_ARCHIVE_OWN_FOLDER_H

#include "src/archive/folder_info.h"
#include "src/base/buf.h"
#include "src/base/rng.h"

enum place_kind {
    PLACE_NEW,      /* there is no folder yet */
    PLACE_OWN,      /* this member has written the folder */
    PLACE_UNMARKED, /* the folder has files, but no about.json */
    PLACE_OTHER,    /* this node may not write the folder */
};

struct own_folder {
    struct vfs *fs;         /* file system of the archive; borrowed */
    const char *dir;        /* --archive; borrowed */
    struct vfs *data_fs;    /* file system of `data_dir`; borrowed */
    const char *data_dir;   /* directory for ABOUT_MEMORY; borrowed */
    struct rng rng;         /* generates the random numbers in about.json */
    struct folder_info own; /* new content for about.json; owned */

    bool has_memory;           /* `memory` and `lost` were read */
    struct folder_info memory; /* folder that was written last */
    struct folder_info lost;   /* folder that is missing now */

    char *folder; /* path, owned */
    enum place_kind kind;
    bool is_taken; /* this process writes the folder */
    /* For PLACE_OTHER: the last revision that the folder and the store have in
     * common, and its time. 0 if there is none. */
    uint64_t revision;
    int64_t second;
    /* The old folder had changes that this node does not have, so a new folder
     * was begun. */
    bool has_moved;
    uint32_t others;  /* checksum of this member's other folders */
    struct buf notes; /* texts for the log, each with a newline */
};

void own_folder_init(struct own_folder *p);
void own_folder_release(struct own_folder *p);

/* Find the member's folder, without changing the archive. Sets p->folder and
 * p->kind. If p->kind was PLACE_OTHER, it remains so while the folder
 * exists. */
MUST_CHECK int own_folder_find(struct own_folder *p, struct errmsg *em);

/* Prepare the folder for writing by this process. Creates a new folder if
 * necessary, with the changes of this node since the time `began`. */
MUST_CHECK int own_folder_take(struct own_folder *p, int64_t began,
                               struct errmsg *em);

/* Write `revision` and `passed` to ABOUT_MEMORY. An error is only logged. */
void own_folder_remember(struct own_folder *p, uint64_t revision,
                         int64_t passed);

/* Return whether a process has written to another folder with this member's id
 * since the last call. If so, a copy of this node is running. */
bool own_folder_has_copy(struct own_folder *p);

/* If the operator has deleted the file ABOUT_LOST, forget the missing folder
 * that it describes, and return true. */
bool own_folder_forgets_lost(struct own_folder *p);

#endif /* SRC_MODULES_ARCHIVE_OWN_FOLDER_H */
