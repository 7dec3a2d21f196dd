/* Temporary files of commands: raftexample-16HEXDIGITS.part. */

#ifndef SRC_BACKUP_PART_FILE_H
#define SRC_BACKUP_PART_FILE_H

#include "src/base/err.h"

struct vfs_file;

/* Create a file in `dir` that only this process uses. Also deletes files that
 * killed commands left there more than a day ago. The caller owns *path and
 * *file. */
MUST_CHECK int part_file_open(const char *dir, char **path,
                              struct vfs_file **file, struct errmsg *em);

/* Write all bytes of `from` to `to`, from the first to the last. Returns the
 * error of the read or write that has failed. */
MUST_CHECK int part_file_copy(struct vfs_file *from, struct vfs_file *to);

#endif /* SRC_BACKUP_PART_FILE_H */
