/* Creates a member of a new cluster from a backup, or from a database of
 * etcd. */

#ifndef SRC_BACKUP_RESTORE_H
#define SRC_BACKUP_RESTORE_H

#include "src/server/options.h"

struct age_keys;

struct restore {
    const char *from;            /* file or URL to read, or "-" for stdin */
    const struct age_keys *keys; /* --archive-key, or NULL */
    const struct options *o;     /* flags of the member to create */
    bool skips_users;            /* leave out the users and roles of etcd */
    bool is_start;      /* the caller is a starting server, not an operator */
    const char *origin; /* value for new_cluster.origin, or NULL */
    struct entry_id at; /* last log entry in `from`, if `origin` is set */
};

/* Create the member's directories. Existing data is never changed. */
MUST_CHECK int restore_backup(const struct restore *r, const struct logger *lg,
                              struct errmsg *em);

#endif /* SRC_BACKUP_RESTORE_H */
