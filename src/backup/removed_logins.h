/* Removes from a restored state the logins and rights that were removed after
 * its moment. Somebody who takes the keys back to yesterday does not want to
 * let in a colleague who left this morning.
 *
 * We only take away, and never copy anything from the later state. It may be
 * the work of an intruder, and the very reason for the restore. So a password
 * that was changed later is removed, and not replaced. */

#ifndef SRC_BACKUP_REMOVED_LOGINS_H
#define SRC_BACKUP_REMOVED_LOGINS_H

#include "src/base/buf.h"

struct kvstore;
struct users;

/* The users of a cluster at two moments. Either may be NULL for none. */
struct users_period {
    const struct users *earlier;
    const struct users *later;
};

/* Remove from `s` each user, login file, password, role and permission that was
 * removed during `period`, or whose secret was dropped. Set `spares_root` if
 * the cluster has no secret. The user root then keeps its password, or nobody
 * might get in.
 *
 * Each removal is described in `out`, on an indented line that begins with a
 * newline. */
void removed_logins_apply(struct kvstore *s, struct users_period period,
                          bool spares_root, struct buf *out);

#endif /* SRC_BACKUP_REMOVED_LOGINS_H */
