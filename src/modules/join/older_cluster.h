/* Keeps a node without data from founding a second, empty cluster.
 *
 * This happens if a single node with data is scaled to three at once: the two
 * new nodes are a majority of the members in --cluster.
 *
 * This check runs before the node creates any file, so that the operator only
 * has to correct the flags. It reads /status because a hello does not list the
 * members, and so cannot distinguish a lost disk from a new node. Members that
 * respond only later are left to src/node/policy/founding.h. */

#ifndef SRC_MODULES_JOIN_OLDER_CLUSTER_H
#define SRC_MODULES_JOIN_OLDER_CLUSTER_H

#include "src/server/options.h"

struct logger;

/* Before this node founds a cluster, check whether a member of --cluster
 * already has one. If so, log what the operator can do, and wait until this is
 * no longer the case.
 *
 * Returns an error if the older cluster has this node as a member. The node
 * has then lost its data, or is new and was started without --join. */
MUST_CHECK int older_cluster_check(const struct options *o,
                                   const struct logger *lg, struct errmsg *em);

#endif /* SRC_MODULES_JOIN_OLDER_CLUSTER_H */
