/* Keeps in the file `positions` how far the logs of the other members have got.
 * With these numbers we can tell a member that its disk was set back, even if
 * we have restarted since we last saw it (src/node/members/disk_rollback.c).
 *
 * A position stays true however old it is, because a log never loses a
 * committed entry. So the file may lag behind. It may also be missing or torn,
 * and then says nothing. Only a recovery or a restore makes logs shorter, and
 * offline_write deletes the file for them (src/node/members/offline_data.h). */

#ifndef SRC_NODE_STORAGE_PEER_POSITIONS_H
#define SRC_NODE_STORAGE_PEER_POSITIONS_H

#include "proto/peer_hello.h"
#include "src/base/err.h"

#define POSITIONS_NAME "positions"

struct vfs;

/* Read the file in the snapshot directory `dir`. If it is missing, unreadable
 * or damaged, the result is all zero. */
struct hello_peers positions_read(struct vfs *fs, const char *dir);

/* Write the file, and sync it. We ignore a full disk, which the node reports
 * anyway. Returns 0 or -errno. */
MUST_CHECK int positions_write(struct vfs *fs, const char *dir,
                               const struct hello_peers *p, struct errmsg *em);

#endif /* SRC_NODE_STORAGE_PEER_POSITIONS_H */
