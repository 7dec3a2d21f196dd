/* Helpers to find out which member's data is in a data directory, and to delete
 * that data. */

#ifndef SRC_BACKUP_DATA_DIR_H
#define SRC_BACKUP_DATA_DIR_H

#include "src/os/vfs.h"

/* A node with --members creates this file in its data directory. A restore
 * locks the file while it writes, so that the node does not start with half of
 * the data. */
#define DATA_DIR_RESTORE_LOCK "seat.restore"

/* Look for a member's directories in `dir`, and store its id in *id. If there
 * are none, *id is unchanged. Returns ERR_INVALID if we find several members,
 * or if *id was already set to a different one. */
MUST_CHECK int data_dir_find(struct vfs *fs, const char *dir, uint64_t *id,
                             struct errmsg *em);

/* Delete all files in `dir`, in alphabetical order. It is not an error if `dir`
 * does not exist. */
MUST_CHECK int data_dir_clear(struct vfs *fs, const char *dir,
                              struct errmsg *em);

#endif /* SRC_BACKUP_DATA_DIR_H */
