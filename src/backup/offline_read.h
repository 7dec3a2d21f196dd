/* Reads the store of a stopped node from its directories, without changing
 * them. `raftexample recover` creates a new cluster from this state. */

#ifndef SRC_BACKUP_OFFLINE_READ_H
#define SRC_BACKUP_OFFLINE_READ_H

#include "proto/cluster_identity.h"
#include "proto/lineage.h"
#include "src/base/common.h"
#include "src/base/err.h"
#include "src/node/members/offline_data.h"
#include "src/node/member_roster.h"

struct kvstore;
struct logger;
struct vfs;

struct offline_state {
    struct kvstore *store;  /* owned */
    struct roster roster;   /* owned */
    struct lineage lineage; /* owned */
    struct cluster_identity identity;
    uint64_t index; /* index of the last applied entry */
    uint64_t term;
    uint64_t last_term; /* term of the last entry, committed or not */
    /* Time of the last write, in seconds since 1970, or 0 if unknown. */
    int64_t written_at;
    uint64_t n_uncommitted; /* number of entries after the last committed one */
    struct offline_loss loss; /* only set by offline_read_intact */
};

/* Rebuild the node's state from its snapshot and log. See offline_replay for
 * the arguments and errors. */
MUST_CHECK int offline_read(struct vfs *fs, const struct logger *lg,
                            const char *wal_dir, const char *snap_dir,
                            bool is_whole, struct offline_state *out,
                            struct errmsg *em);

/* Like offline_read, but recover what we can from damaged files. See
 * offline_salvage for the arguments and errors. */
MUST_CHECK int offline_read_intact(struct vfs *fs, const char *wal_dir,
                                   const char *snap_dir,
                                   struct offline_state *out,
                                   struct errmsg *em);

/* Free everything in `s`. This is also safe after a failed read. */
void offline_state_release(struct offline_state *s);

#endif /* SRC_BACKUP_OFFLINE_READ_H */
