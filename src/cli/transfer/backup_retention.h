/* When backups go into a directory, these functions choose their file names and
 * delete old ones for --keep. */

#ifndef SRC_CLI_TRANSFER_BACKUP_RETENTION_H
#define SRC_CLI_TRANSFER_BACKUP_RETENTION_H

#include "src/backup/backup_file.h"
#include "src/objstore/age.h"

/* Return the path of a new backup in `dir`, owned by the caller. */
char *backup_keep_name(const char *dir, const struct backup_origin *o);

/* Delete this cluster's old backups in `dir`, which may be a URL. We keep the
 * `n` backups with the highest revisions. We don't go by time, because clocks
 * may be wrong.
 *
 * `path` is the backup that we have just written, and `o` is its origin. We
 * never delete it. We also keep any backup that `keys` cannot decrypt, unless
 * `keys` has public keys, in which case we go by the file name. `keys` may be
 * NULL. */
MUST_CHECK int backup_keep_last(const char *dir, const char *path,
                                const struct backup_origin *o, uint64_t n,
                                const struct age_keys *keys, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_BACKUP_RETENTION_H */
