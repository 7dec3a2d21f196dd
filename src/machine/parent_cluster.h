/* A cluster that was restored or recovered remembers which cluster it came
 * from, and at which point in that cluster's history. We call this its parent.
 *
 * At first, only the restored data directories know the parent. We replicate
 * it, so that any member can write it to an archive. */

#ifndef SRC_MACHINE_PARENT_CLUSTER_H
#define SRC_MACHINE_PARENT_CLUSTER_H

#include "proto/cluster_identity.h"
#include "src/kv/hash_point.h"

struct raftnode;

struct cluster_parent {
    struct cluster_identity cluster; /* only the id is set */
    struct point point;              /* each field is 0 if unknown */
};

/* Report the parent that is recorded in our data directory, so that we share it
 * with the other members. Does nothing if we already know a parent. */
void machine_offer_parent(struct raftnode *rn, const struct cluster_parent *p);

/* Return the cluster's parent, or NULL if we do not know of one. Borrowed. */
const struct cluster_parent *machine_parent(const struct raftnode *rn);

#endif /* SRC_MACHINE_PARENT_CLUSTER_H */
