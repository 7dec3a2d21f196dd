/* Creates a member from a database of etcd. A server does this by itself when
 * it starts in etcd's directory. */

#ifndef SRC_BACKUP_RESTORE_H
#define SRC_BACKUP_RESTORE_H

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

/* Make a store that was loaded from etcd's database require logins. `o` has the
 * flags of the new member, which select the advice after an error. */
MUST_CHECK int restore_enable_users(struct kvstore *store,
                                    const struct options *o, struct errmsg *em);

#endif /* SRC_BACKUP_RESTORE_H */
