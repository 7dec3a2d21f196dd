/* The depot of an archive, which encrypts and decrypts its files. Its users see
 * ordinary names (keyed_names.h), and the sizes and bytes of gzip files.
 *
 * It has these errors besides those of depot.h:
 *
 *   ERR_ARCHIVE_KEY  from a listing: the archive is encrypted, and we have no
 *                    key at all;
 *                    from depot_read: the file was renamed or replaced
 *   ERR_DAMAGED      from depot_read and vfs_pread
 *
 * If we have keys, but not the key of some folder, a listing succeeds, because
 * that folder may be too old to matter. Its files then have ERR_ARCHIVE_KEY in
 * place of a size, and the checksums in their names are still masked. */

#ifndef SRC_ARCHIVE_ENCRYPTION_H
#define SRC_ARCHIVE_ENCRYPTION_H

#include "src/depot/age_keys.h"
#include "src/depot/depot.h"

/* Like depot_open. `keys` may be NULL, and must outlive the depot. With keys,
 * files can only be written to folders from keyed_folder_name. */
MUST_CHECK int archive_depot_open(const char *location, struct vfs *fs,
                                  const struct s3_system *s3,
                                  const struct age_keys *keys,
                                  struct depot **out, struct errmsg *em);

/* Turn an ordinary name into the stored one, which people see, or back. The
 * caller owns the result. */
char *encryption_other_name(struct depot *d, const char *name);

/* Return whether we have a key, but the file `name` is in a plain folder. */
bool encryption_is_bypassed(struct depot *d, const char *name);

/* Report that we lack the key of the folder that has the file `name`. Returns
 * ERR_ARCHIVE_KEY. */
int encryption_refuse_folder(struct depot *d, const char *name,
                             struct errmsg *em);

#endif /* SRC_ARCHIVE_ENCRYPTION_H */
