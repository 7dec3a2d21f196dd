/* The parent of a cluster: the state from which it was restored or recovered.
 *
 * At first, only the restored data directories record the parent. It is part of
 * the replicated state, so that any member can write it to an archive. */

#ifndef SRC_MACHINE_PARENT_H
#define SRC_MACHINE_PARENT_H

#include "proto/cluster_identity.h"
#include "src/kv/point.h"

struct raftnode;

struct cluster_parent {
    struct cluster_identity cluster; /* only the id is set */
    struct point point;              /* each field is 0 if unknown */
};

/* Pass the parent that the data directory records to all members. Does nothing
 * if the node has a parent already. */
void machine_offer_parent(struct raftnode *rn, const struct cluster_parent *p);

/* Return the parent, or NULL if this member has none so far. Borrowed. */
const struct cluster_parent *machine_parent(const struct raftnode *rn);

#endif /* SRC_MACHINE_PARENT_H */
