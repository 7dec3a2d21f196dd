/* Bases: the backups of all keys in an archive. They are compressed backup
 * files (docs/formats.md, "Backup files"). */

#ifndef SRC_ARCHIVE_BASE_H
#define SRC_ARCHIVE_BASE_H

#include "src/base/common.h"
#include "src/base/err.h"

struct kvstore;
struct vfs_file;

/* Check the whole file, then read it into `store`, which must be empty. Returns
 * an error of reading, or ERR_DAMAGED. `path` is for messages. */
MUST_CHECK int base_load(struct vfs_file *file, const char *path,
                         struct kvstore *store, struct errmsg *em);

/* Return whether the file begins like a base. */
bool base_has_header(struct vfs_file *file);

#endif /* SRC_ARCHIVE_BASE_H */
