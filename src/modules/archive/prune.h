/* Folders in an archive that nobody writes any more: those of former members
 * and clusters. */

#ifndef SRC_MODULES_ARCHIVE_PRUNE_H
#define SRC_MODULES_ARCHIVE_PRUNE_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct vfs;

/* Get the time of the newest data in the archive `dir`, or 0 if there is
 * none. */
MUST_CHECK int former_last(struct vfs *fs, const char *dir, int64_t *second,
                           struct errmsg *em);

/* Folders of current members. They are not deleted even if they are old,
 * because a member may be unable to write to the archive at present. */
struct former_kept {
    const char *own;   /* path of this node's folder */
    uint64_t *members; /* ids of the other members, owned */
    size_t n;
};

/* Delete the folders in the archive `dir` that have no data since the time
 * `second`, except those in `kept`. Appends a line for each deleted folder to
 * `notes`. A running cluster writes every minute, so its folders are not
 * deleted. */
MUST_CHECK int former_prune(struct vfs *fs, const char *dir,
                            const struct former_kept *kept, int64_t second,
                            struct buf *notes, struct errmsg *em);

#endif /* SRC_MODULES_ARCHIVE_PRUNE_H */
