/* Decides whether a node without data may help to found a cluster, must wait,
 * or must stop because the cluster already exists.
 *
 * A majority of the members is enough to found a cluster. But a member in the
 * minority may already have data, for example when a single node is scaled up
 * to three. So until the first leader is elected, we look at each of the other
 * founders:
 *
 *   if the other founder     then we
 *   is connected             may campaign and vote
 *   does not respond         may vote, but campaign only after a long wait
 *   has an older cluster     neither campaign nor vote
 *
 * A node cannot tell a new machine from one whose volume is missing. So with
 * raftnode_config.awaits_init, we also neither campaign nor vote until
 * `raftexample init` permits it (proto/init.h). The command calls one founder,
 * and the others learn of the permission from that founder's hello.
 *
 * We stop if so many founders have an older cluster that the rest are not a
 * majority. We also stop if a leader's log contradicts our founding entries.
 *
 * This policy takes effect once we have created our log. Before that, a server
 * has already checked the running members
 * (src/modules/join/running_cluster.h). */

#ifndef SRC_NODE_POLICY_FOUNDING_H
#define SRC_NODE_POLICY_FOUNDING_H

#include "src/base/common.h"

struct raft_entry;
struct raft_message;
struct raftnode;

/* Return whether we must not campaign for a new cluster yet, because another
 * founder already has data or has not responded, or because nobody has
 * permitted it. Call this once per tick. It also logs why we wait. */
bool founding_waits(struct raftnode *rn);

/* Return whether we must ignore the vote request `m`, because one of the
 * founders already belongs to a cluster with data, or because nobody has
 * permitted a new one. */
bool founding_refuses(const struct raftnode *rn, const struct raft_message *m);

/* Return whether `raftexample init` applies to this node. That is so if we know
 * of no member with data, or if the command has just founded our cluster. */
bool founding_may_be_new(const struct raftnode *rn);

/* Permit a new cluster for the next few seconds. founding_may_be_new must be
 * true. */
void founding_permit(struct raftnode *rn);

/* Return whether this node itself has a permission that it has not used yet. */
bool founding_has_permission(const struct raftnode *rn);

/* Return whether we need a permission, and no connected founder has one. */
bool founding_lacks_permission(const struct raftnode *rn);

/* Return whether we have founded a new cluster by mistake. Call this only after
 * finding that our log differs from a running cluster's log. */
bool founding_made_second_cluster(struct raftnode *rn);

/* Stop this node, because it has founded a new cluster by mistake. */
void founding_fail(struct raftnode *rn);

/* Stop this node, because its leader founded the cluster with another list of
 * members. */
void founding_fail_lists(struct raftnode *rn);

/* Apply the LEVEL command in `e`, which moves the cluster to level 3
 * (proto/cluster_identity.h). In a new cluster, this command is the last
 * founding entry (src/node/members/levels.c). If we see it twice among the
 * founding entries, the founders had different lists of members, and we stop
 * the node. */
void founding_begin_level(struct raftnode *rn, const struct raft_entry *e);

#endif /* SRC_NODE_POLICY_FOUNDING_H */
