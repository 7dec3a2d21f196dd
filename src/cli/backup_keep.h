/* Names the backups of a cluster in a directory, and deletes old ones. */

#ifndef SRC_CLI_BACKUP_KEEP_H
#define SRC_CLI_BACKUP_KEEP_H

#include "src/backup/backup_file.h"
#include "src/depot/age.h"

/* Return the path of a new backup in `dir`, owned by the caller. */
char *backup_keep_name(const char *dir, const struct backup_origin *o);

/* Delete old backups of a cluster in `dir`, which may be a URL, except the `n`
 * with the highest revisions. Times are not compared, because clocks may be
 * wrong. The new backup `path`, whose origin is `o`, is always kept. So are
 * those that `keys`, which may be NULL, cannot decrypt. */
MUST_CHECK int backup_keep_last(const char *dir, const char *path,
                                const struct backup_origin *o, uint64_t n,
                                const struct age_keys *keys, struct errmsg *em);

#endif /* SRC_CLI_BACKUP_KEEP_H */
