/* Records which member owns the log directory and the snapshot directory.
 *
 * If a node starts with another member's log, it can vote twice in one term,
 * and acknowledged writes can be lost. To prevent that, both directories have a
 * file called `member`, which names the member and the cluster that the data
 * belongs to.
 *
 * In a cluster below feature level 3 (proto/cluster_identity.h), an operator
 * may copy both directories to another member (docs/upgrade.md). In that
 * case we only log a warning.
 *
 * The first line of the file is one digit. It is the level that was the default
 * when the directory was created, or 0 if unknown. The second line has the
 * owner and a checksum. If it is invalid, or missing as in directories of
 * releases up to 0.4, the owner is unknown. etcd's raftexample ignores the
 * file. */

#ifndef SRC_NODE_STORAGE_DIR_OWNER_H
#define SRC_NODE_STORAGE_DIR_OWNER_H

#include "proto/cluster_identity.h"
#include "src/base/err.h"

struct persist;
struct persist_options;
struct raftnode_recovered;
struct vfs;

/* The contents of the file `member`. */
struct owner {
    uint64_t origin;     /* default level when the directory was created */
    uint64_t id;         /* id of the member; 0 if unknown */
    uint64_t cluster_id; /* persist_options.cluster_id; 0 if unknown */
    struct cluster_identity cluster; /* its `origin` field is not stored */
};

/* Read the file `member` in `dir`. If we cannot read it, all fields of the
 * result are 0. */
struct owner owner_read(struct vfs *fs, const char *dir);

/* Return ERR_INVALID if a directory belongs to another member or cluster, or if
 * the log and the snapshots do not belong together. `em` is the complete
 * message for the operator. */
MUST_CHECK int owner_check(const struct persist_options *o, struct errmsg *em);

/* Record this node as the owner of both directories, which must exist. `found`
 * is the data that we read from them, and we also set found->origin. Returns 0
 * or -errno. */
MUST_CHECK int owner_record(struct persist *st, const struct persist_options *o,
                            struct raftnode_recovered *found,
                            struct errmsg *em);

/* Update the cluster's id and feature level in both files. The snapshot worker
 * calls this after saving a snapshot. We ignore errors, because we try again at
 * the next start or snapshot. */
void owner_record_cluster(struct persist *st, const struct cluster_identity *c);

#endif /* SRC_NODE_STORAGE_DIR_OWNER_H */
