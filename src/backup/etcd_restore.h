/* Turns an etcd database into one of our members. The server does this
 * automatically when it is started in etcd's data directory. */

#ifndef SRC_BACKUP_ETCD_RESTORE_H
#define SRC_BACKUP_ETCD_RESTORE_H

#include "src/server/options.h"

struct kvstore;

struct restore {
    const char *from;        /* path of the database */
    const struct options *o; /* flags of the member to create */
    const char *origin;      /* value for new_cluster.origin */
    struct entry_id at;      /* last log entry in `from` */
};

/* Create the member's directories. Existing data is never changed. */
MUST_CHECK int restore_backup(const struct restore *r, const struct logger *lg,
                              struct errmsg *em);

/* Turn on authentication in a store that was loaded from an etcd database. */
MUST_CHECK int restore_enable_users(struct kvstore *store, struct errmsg *em);

#endif /* SRC_BACKUP_ETCD_RESTORE_H */
