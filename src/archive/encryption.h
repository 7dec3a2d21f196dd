/* The depot of an archive, which encrypts and decrypts its files. Its users see
 * ordinary names (keyed_names.h), and the sizes and bytes of gzip files.
 *
 * It has these errors besides those of depot.h:
 *
 *   ERR_ARCHIVE_KEY  from a listing: the key of a folder is missing, so that no
 *                    caller takes a part of the archive for the whole;
 *                    from depot_read: the file was renamed or replaced
 *   ERR_DAMAGED      from depot_read and vfs_pread */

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

/* If the depot has keys, add a note about the plain files in a listing, because
 * anybody with access may have written them. Returns ERR_ARCHIVE_KEY if one is
 * newer than the encrypted files, unless the user has `named` a single folder.
 */
MUST_CHECK int encryption_check_plain(struct depot *d,
                                      const struct depot_listing *l,
                                      const char *named, struct buf *notes,
                                      struct errmsg *em);

#endif /* SRC_ARCHIVE_ENCRYPTION_H */
