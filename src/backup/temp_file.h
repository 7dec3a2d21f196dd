/* Creates temporary files for commands such as backup and restore. They are
 * named raftexample-ID.part, where ID has 16 random hex digits. */

#ifndef SRC_BACKUP_TEMP_FILE_H
#define SRC_BACKUP_TEMP_FILE_H

#include "src/base/err.h"

struct meter;
struct vfs_file;

/* Create a temporary file with a unique name in `dir`. The caller owns *path
 * and *file.
 *
 * A killed command leaves its file behind, so we also delete any such files
 * that are more than a day old. */
MUST_CHECK int temp_file_open(const char *dir, char **path,
                              struct vfs_file **file, struct errmsg *em);

/* Copy the whole content of `from` to `to`, in order. Returns the first read or
 * write error. `meter` may be NULL. */
MUST_CHECK int temp_file_copy(struct vfs_file *from, struct vfs_file *to,
                              const struct meter *meter);

#endif /* SRC_BACKUP_TEMP_FILE_H */
