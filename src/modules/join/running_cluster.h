/* Keeps a node without data from founding a second, empty cluster.
 *
 * That can happen when a single node with data is scaled up to three at once.
 * The two new nodes are a majority of --cluster, so they could elect a leader
 * on their own.
 *
 * We check this before the node creates any files, so the operator only has to
 * correct the flags. We ask for /status because it lists the members, which
 * lets us tell a lost disk from a new node. A hello does not have that list.
 * Members that only respond later are handled by src/node/policy/founding.h. */

#ifndef SRC_MODULES_JOIN_RUNNING_CLUSTER_H
#define SRC_MODULES_JOIN_RUNNING_CLUSTER_H

#include "src/server/options.h"

struct logger;

/* Before we found a cluster, check whether a member in --cluster already
 * belongs to one. If so, we log advice for the operator and wait until that
 * changes.
 *
 * Returns an error if that cluster lists us as a member. We have then either
 * lost our data, or we are new and were started without --join. */
MUST_CHECK int running_cluster_check(const struct options *o,
                                     const struct logger *lg,
                                     struct errmsg *em);

#endif /* SRC_MODULES_JOIN_RUNNING_CLUSTER_H */
