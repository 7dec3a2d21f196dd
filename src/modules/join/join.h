/* Implements --join: a node without data joins a running cluster. */

#ifndef SRC_MODULES_JOIN_JOIN_H
#define SRC_MODULES_JOIN_JOIN_H

#include "src/server/options.h"

struct logger;

/* Prepare this node for joining a cluster. Does nothing without --join, or if
 * the node already has a log.
 *
 * If --join has a URL, wait for a leader. Then add this node to the cluster,
 * and the other members to o->cluster.
 *
 * Returns an error if this node is already a voter: it has lost its data, and
 * must not vote again. */
MUST_CHECK int join_cluster(struct options *o, const struct logger *lg,
                            struct errmsg *em);

#endif /* SRC_MODULES_JOIN_JOIN_H */
