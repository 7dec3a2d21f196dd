/* Finds out how much of its log an etcd member has applied.
 *
 * etcd 3.4 records that index only when keys or users change. Even after a
 * clean stop, its log usually goes further, with starts of members, health
 * checks, leases and failed transactions. The commit index proves nothing,
 * because etcd may save it first. So we try those entries on a copy of the
 * data: if they change nothing, the database is complete. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_TAIL_H
#define SRC_MODULES_ETCDFLAGS_ETCD_TAIL_H

#include "src/modules/etcdflags/etcd_log.h"

struct kvstore;

/* Return true if the committed entries after log->applied certainly leave the
 * keys, leases and users of `copy` as they are. `copy` is used up. */
bool etcd_tail_changes_nothing(const struct etcd_log *log,
                               struct kvstore *copy);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_TAIL_H */
