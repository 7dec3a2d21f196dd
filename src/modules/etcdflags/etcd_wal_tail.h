/* Checks whether etcd's database is complete, even though its log goes further.
 *
 * etcd 3.4 only records the applied index when keys or users change. Even after
 * a clean stop, its log usually has later entries for member starts, health
 * checks, leases and failed transactions. The commit index does not help,
 * because etcd may save it before it applies the entries. So we apply these
 * entries to a copy of the data. If they change nothing, the database is
 * complete. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_WAL_TAIL_H
#define SRC_MODULES_ETCDFLAGS_ETCD_WAL_TAIL_H

#include "src/modules/etcdflags/etcd_wal.h"

struct kvstore;

/* Return true if we are sure that the committed entries after log->applied
 * change no keys, leases or users. We find out by applying them to `copy`, so
 * the caller must discard that store afterwards. */
bool etcd_wal_tail_changes_nothing(const struct etcd_log *log,
                                   struct kvstore *copy);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_WAL_TAIL_H */
