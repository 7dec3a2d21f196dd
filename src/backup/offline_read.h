/* Reads the state of a stopped node from its directories, without changing
 * them. `raftexample recover` creates a new cluster from this state.
 *
 * The state consists of the newest committed snapshot, and of the log after it
 * up to the last entry that is known to be committed. After a crash, even
 * acknowledged writes can be in later entries, because the last commit index
 * may not be on disk. The caller therefore chooses whether to use these
 * entries, too.
 *
 * Unlike src/node/persist.h, this code does not repair a torn tail, and does
 * not mark the directories as used. */

#ifndef SRC_BACKUP_OFFLINE_READ_H
#define SRC_BACKUP_OFFLINE_READ_H

#include "proto/cluster_identity.h"
#include "src/base/common.h"
#include "src/base/err.h"
#include "src/node/roster.h"

struct kvstore;
struct logger;
struct vfs;

struct offline_state {
    struct kvstore *store; /* owned by the caller; see kvstore_free */
    struct roster roster;  /* owned by the caller; see roster_release */
    struct cluster_identity identity;
    uint64_t index; /* index of the last applied entry */
    uint64_t term;
    uint64_t n_uncommitted; /* number of entries after the last committed one */
};

/* Read the state. With `is_whole`, all entries of the log are used, not only
 * committed ones. Problems with single files are logged to `lg`.
 *
 * Errors (`em` is a line for the operator):
 *   ERR_WAL_NOT_FOUND  there is no log in `wal_dir`
 *   ERR_LOCKED         a node is running there
 *   ERR_DAMAGED        the log, or each snapshot that it needs, is damaged
 *   ERR_INVALID        the node has no committed entry
 *   -errno             from the file system */
MUST_CHECK int offline_read(struct vfs *fs, const struct logger *lg,
                            const char *wal_dir, const char *snap_dir,
                            bool is_whole, struct offline_state *out,
                            struct errmsg *em);

#endif /* SRC_BACKUP_OFFLINE_READ_H */
