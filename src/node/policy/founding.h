/* Decides whether a node without data may help to found a cluster, must wait,
 * or must stop because the cluster already exists.
 *
 * A majority of the members can found a cluster, but a member with data may be
 * in the minority, for example if a single node is scaled to three. So until
 * the first leader is elected, a node acts on the hello of each other founder:
 *
 *   the other founder        this node
 *   is connected             may campaign and vote
 *   does not respond         may vote, but campaigns only after a long wait
 *   has an older cluster     neither campaigns nor votes
 *
 * The node stops if the founders without an older cluster are no majority, or
 * if the log of a leader contradicts its founding entries.
 *
 * This policy begins when the node has created its log. A server has checked
 * the running members before that (src/modules/join/older_cluster.h). */

#ifndef SRC_NODE_POLICY_FOUNDING_H
#define SRC_NODE_POLICY_FOUNDING_H

#include "src/base/common.h"

struct raft_entry;
struct raft_message;
struct raftnode;

/* Return whether this node must not campaign yet, because it would found a
 * cluster although another founding member has data, or has not responded. Call
 * this once in each tick. Logs the reason. */
bool founding_waits(struct raftnode *rn);

/* Return whether this node must not respond to the vote request `m`, because a
 * founding member already belongs to a cluster with data. */
bool founding_refuses(const struct raftnode *rn, const struct raft_message *m);

/* Return whether this node has founded a new cluster by mistake. Call this only
 * if its log differs from that of a running cluster. */
bool founding_made_second_cluster(struct raftnode *rn);

/* Stop this node, because it has founded a new cluster by mistake. */
void founding_fail(struct raftnode *rn);

/* Stop this node, because its leader founded the cluster with another list of
 * members. */
void founding_fail_lists(struct raftnode *rn);

/* Apply the command LEVEL in the entry `e`, which begins level 3 of the cluster
 * (proto/cluster_identity.h). In a new cluster, it is the last founding entry
 * (src/node/members/levels.c). A second one shows that the founding members had
 * different lists of members, and stops this node. */
void founding_begin_level(struct raftnode *rn, const struct raft_entry *e);

#endif /* SRC_NODE_POLICY_FOUNDING_H */
