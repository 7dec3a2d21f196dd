/* Reads the full backups in an archive, which we call *bases*. A restore loads
 * a base, and then applies the later changes to it. Each base is a compressed
 * backup file (docs/dev/formats.md, "Backup files"). */

#ifndef SRC_ARCHIVE_BASE_BACKUP_H
#define SRC_ARCHIVE_BASE_BACKUP_H

#include "src/base/common.h"
#include "src/base/err.h"

struct kvstore;
struct meter;
struct vfs_file;

/* Verify the whole file, and load it into `store`, which must be empty. `path`
 * is only used in messages, and `meter` may be NULL. Returns ERR_DAMAGED if the
 * content is wrong, or the I/O error if we cannot read it. */
MUST_CHECK int base_load(struct vfs_file *file, const char *path,
                         const struct meter *meter, struct kvstore *store,
                         struct errmsg *em);

/* Return whether the file starts with a valid backup header. The rest of the
 * file is not checked. */
bool base_has_header(struct vfs_file *file);

#endif /* SRC_ARCHIVE_BASE_BACKUP_H */
