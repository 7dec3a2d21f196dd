/* Wraps an objstore so that archive files are encrypted when written, and
 * decrypted when read. Callers do not notice this. They see unmasked file names
 * (encrypted_names.h), and the sizes and contents of ordinary gzip files.
 *
 * The wrapper adds these errors to the ones in objstore.h:
 *
 *   ERR_ARCHIVE_KEY  from a listing: the archive is encrypted, and we have no
 *                    key at all;
 *                    from objstore_read: we lack the file's key, or the file
 *                    was renamed or replaced
 *   ERR_DAMAGED      from objstore_read and vfs_pread
 *
 * If we have keys but none fits a certain folder, the listing still succeeds,
 * because that folder may be too old to matter. Its files are listed with
 * ERR_ARCHIVE_KEY as their size, and the checksums in their names stay
 * masked. */

#ifndef SRC_ARCHIVE_ENCRYPTION_H
#define SRC_ARCHIVE_ENCRYPTION_H

#include "src/objstore/age_keys.h"
#include "src/objstore/objstore.h"

/* Like objstore_open, but with encryption. `keys` may be NULL, and must outlive
 * the objstore. If there are keys, the caller may only write to folders whose
 * name comes from keyed_folder_name. */
MUST_CHECK int archive_objstore_open(const char *location, struct vfs *fs,
                                     const struct s3_system *s3,
                                     const struct age_keys *keys,
                                     struct objstore **out, struct errmsg *em);

/* Encrypted files are stored under names with masked checksums. Convert an
 * unmasked name to the stored name, or the other way round. The caller frees
 * the result. */
char *encryption_other_name(struct objstore *d, const char *name);

/* Return whether the file `name` is in an unencrypted folder, although we were
 * given a key. */
bool encryption_is_bypassed(struct objstore *d, const char *name);

/* Explain in `em` that we lack the key for the folder that contains the file
 * `name`. Returns ERR_ARCHIVE_KEY. */
int encryption_refuse_folder(struct objstore *d, const char *name,
                             struct errmsg *em);

#endif /* SRC_ARCHIVE_ENCRYPTION_H */
