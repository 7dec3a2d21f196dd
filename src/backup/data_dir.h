/* Finding and deleting the directories of a member. */

#ifndef SRC_BACKUP_DATA_DIR_H
#define SRC_BACKUP_DATA_DIR_H

#include "src/os/vfs.h"

/* A node with --members creates this file in its data directory. A restore
 * locks it, so that an empty node does not start from half of the files. */
#define DATA_DIR_RESTORE_LOCK "seat.restore"

/* Set *id to the member that has directories in `dir`, if there is one. Returns
 * ERR_INVALID if there are several, counting the one that *id already names. */
MUST_CHECK int data_dir_find(struct vfs *fs, const char *dir, uint64_t *id,
                             struct errmsg *em);

/* Delete the files in `dir`, if it exists, in alphabetical order. */
MUST_CHECK int data_dir_clear(struct vfs *fs, const char *dir,
                              struct errmsg *em);

#endif /* SRC_BACKUP_DATA_DIR_H */
