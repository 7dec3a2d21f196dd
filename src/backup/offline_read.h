/* Reads the store of a stopped node from its directories, without changing
 * them. `raftexample recover` creates a new cluster from this state. */

#ifndef SRC_BACKUP_OFFLINE_READ_H
#define SRC_BACKUP_OFFLINE_READ_H

#include "proto/cluster_identity.h"
#include "proto/lineage.h"
#include "src/base/common.h"
#include "src/base/err.h"
#include "src/node/members/offline.h"
#include "src/node/roster.h"

struct kvstore;
struct logger;
struct vfs;

struct offline_state {
    struct kvstore *store;  /* owned by the caller; see kvstore_free */
    struct roster roster;   /* owned by the caller; see roster_release */
    struct lineage lineage; /* owned */
    struct cluster_identity identity;
    uint64_t index; /* index of the last applied entry */
    uint64_t term;
    uint64_t last_term;     /* term of the last entry, committed or not */
    int64_t written_at;     /* second of the last write; 0 if unknown */
    uint64_t n_uncommitted; /* number of entries after the last committed one */
    struct offline_loss loss; /* only set by offline_read_intact */
};

/* Read the state, with the arguments and errors of offline_replay. */
MUST_CHECK int offline_read(struct vfs *fs, const struct logger *lg,
                            const char *wal_dir, const char *snap_dir,
                            bool is_whole, struct offline_state *out,
                            struct errmsg *em);

/* Read the intact part of damaged files, with the arguments and errors of
 * offline_salvage. If the node was the only member, nobody could replace its
 * entries. We then use them all, even without `is_whole`, and none counts as
 * uncommitted. */
MUST_CHECK int offline_read_intact(struct vfs *fs, const char *wal_dir,
                                   const char *snap_dir, bool is_whole,
                                   struct offline_state *out,
                                   struct errmsg *em);

/* Free what the state owns. Also accepts the state after an error. */
void offline_state_release(struct offline_state *s);

#endif /* SRC_BACKUP_OFFLINE_READ_H */
