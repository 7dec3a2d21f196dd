/* The owner of the two directories of a node.
 *
 * A node that starts with the log of another member can vote twice in one term,
 * so that acknowledged writes are lost. Therefore both directories have a file
 * `member`, which names the member and the cluster whose data they contain.
 *
 * The two directories of a cluster below level 3 (proto/cluster_identity.h) may
 * be copied to another member (docs/older-releases.md). The node then only logs
 * a warning.
 *
 * The first line of the file has one digit: the level that was the default when
 * the directory was created, or 0 if unknown. Releases 0.2 to 0.4 read only
 * this digit, and etcd's raftexample ignores the file. The second line has the
 * owner, and a checksum. Without a valid second line, the owner is unknown. */

#ifndef SRC_NODE_STORAGE_OWNER_H
#define SRC_NODE_STORAGE_OWNER_H

#include "proto/cluster_identity.h"
#include "src/base/err.h"

struct persist;
struct persist_options;
struct raftnode_recovered;
struct vfs;

/* Content of the file. */
struct owner {
    uint64_t origin;     /* first line */
    uint64_t id;         /* id of the member; 0 if unknown */
    uint64_t cluster_id; /* persist_options.cluster_id; 0 if unknown */
    struct cluster_identity cluster; /* without `origin` */
};

/* Return the owner of `dir`, which is all 0 if the file cannot be read. */
struct owner owner_read(struct vfs *fs, const char *dir);

/* Return ERR_INVALID if a directory belongs to another member or cluster, or if
 * the log and the snapshots do not belong together. `em` is the complete
 * message for the operator. */
MUST_CHECK int owner_check(const struct persist_options *o, struct errmsg *em);

/* Record this node as the owner of both directories, which exist. `found` is
 * the recovered data. Sets found->origin. Returns 0 or -errno. */
MUST_CHECK int owner_record(struct persist *st, const struct persist_options *o,
                            struct raftnode_recovered *found,
                            struct errmsg *em);

/* Record the id and the level of the cluster, which are in each snapshot that
 * this node takes. Called on the worker for snapshots. Ignores errors, because
 * the next start or snapshot tries again. */
void owner_record_cluster(struct persist *st, const struct cluster_identity *c);

#endif /* SRC_NODE_STORAGE_OWNER_H */
