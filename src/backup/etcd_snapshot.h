/* Writes a store to a new file in the format of `etcdctl snapshot save`, from
 * which etcd's own tools can create a cluster. */

#ifndef SRC_BACKUP_ETCD_SNAPSHOT_H
#define SRC_BACKUP_ETCD_SNAPSHOT_H

#include "src/backup/etcd_database.h"

/* Return an error if we can already tell that `path` cannot be created. Call
 * this before you spend time on loading the store. */
MUST_CHECK int etcd_snapshot_check(const char *path, struct errmsg *em);

/* Write the current state of `store` to `path`. As a side effect, this compacts
 * the store. The file gets its name only when it is complete and synced. We
 * never overwrite a file, and return -EEXIST instead. */
MUST_CHECK int etcd_snapshot_write(struct kvstore *store,
                                   const struct etcd_database *db,
                                   const char *path, struct errmsg *em);

#endif /* SRC_BACKUP_ETCD_SNAPSHOT_H */
