/* The folder that a member writes in an archive.
 *
 * If a copy of the member runs, only one of them may write the folder.
 * Therefore each process that begins to write chooses a random number. It
 * stores this number first in its data directory (archive.json), then in the
 * folder (about.json). A process that finds a foreign number in the folder
 * begins a new folder.
 *
 * place_find finds the folder, and place_take prepares it for writing. Both
 * wait for the disk, so they run in a worker thread. */

#ifndef SRC_MODULES_ARCHIVE_OWN_FOLDER_H
#define SRC_MODULES_ARCHIVE_OWN_FOLDER_H

#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/archive/folder_info.h"

enum place_kind {
    PLACE_NEW,      /* there is no folder yet */
    PLACE_OWN,      /* this member has written the folder */
    PLACE_UNMARKED, /* the folder has files, but no about.json */
    PLACE_OTHER,    /* this node may not write the folder */
};

struct place {
    struct vfs *fs;           /* file system of the archive; borrowed */
    const char *dir;          /* --archive; borrowed */
    struct vfs *data_fs;      /* file system of `data_dir`; borrowed */
    const char *data_dir;     /* directory for ABOUT_MEMORY; borrowed */
    struct rng rng;           /* generates the random numbers in about.json */
    struct archive_about own; /* new content for about.json; owned */

    bool has_memory;             /* `memory` and `lost` were read */
    struct archive_about memory; /* folder that was written last */
    struct archive_about lost;   /* folder that is missing now */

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

void place_init(struct place *p);
void place_release(struct place *p);

/* Find the member's folder, without changing the archive. Sets p->folder and
 * p->kind. If p->kind was PLACE_OTHER, it remains so while the folder
 * exists. */
MUST_CHECK int place_find(struct place *p, struct errmsg *em);

/* Prepare the folder for writing by this process. Creates a new folder if
 * necessary, with the changes of this node since the time `began`. */
MUST_CHECK int place_take(struct place *p, int64_t began, struct errmsg *em);

/* Write `revision` and `passed` to ABOUT_MEMORY. An error is only logged. */
void place_remember(struct place *p, uint64_t revision, int64_t passed);

/* Return whether a process has written to another folder with this member's id
 * since the last call. If so, a copy of this node is running. */
bool place_has_copy(struct place *p);

/* If the operator has deleted the file ABOUT_LOST, forget the missing folder
 * that it describes, and return true. */
bool place_forgets_lost(struct place *p);

#endif /* SRC_MODULES_ARCHIVE_OWN_FOLDER_H */
