/* Decides whether a node without data may help to found a cluster, must wait,
 * or must stop because the cluster already exists.
 *
 * Raft would let a majority of the members found a cluster. But a member in the
 * minority may have data: the others may have lost their disks, or a single
 * node may be scaled up to three. So until we have entries from a leader, we
 * neither campaign nor vote for a new cluster unless every other founder is
 * connected. A member of an older cluster refuses our connections. We remember
 * that, and then also wait for it while it is down.
 *
 * A node cannot tell a new machine from one whose volume is missing. So with
 * raftnode_config.awaits_init, we also wait until `raftexample init` permits a
 * new cluster (proto/init.h). With --force, that command also ends the wait for
 * founders that do not respond. It calls one founder, and the others learn of
 * the permission from that founder's hello.
 *
 * We stop if so many founders have an older cluster that the rest are not a
 * majority. We also stop if a leader's log contradicts our founding entries. */

#ifndef SRC_NODE_POLICY_BOOTSTRAP_H
#define SRC_NODE_POLICY_BOOTSTRAP_H

#include "proto/init.h"

struct raft_entry;
struct raft_message;
struct raftnode;

/* Return whether we must not campaign for a new cluster yet, because another
 * founder already has data or does not respond, or because nobody has permitted
 * it. */
bool bootstrap_is_held(const struct raftnode *rn);

/* Like bootstrap_is_held, but also record and log why we wait. Call this once
 * per tick. */
bool bootstrap_waits(struct raftnode *rn);

/* Return whether we must ignore the vote request `m`, for the same reasons. */
bool bootstrap_refuses(const struct raftnode *rn, const struct raft_message *m);

/* Return whether `raftexample init` applies to this node. That is so if we know
 * of no member with data, or if the command has just founded our cluster. */
bool bootstrap_may_be_new(const struct raftnode *rn);

/* Permit a new cluster for the next few seconds. bootstrap_may_be_new must be
 * true. */
void bootstrap_permit(struct raftnode *rn, enum init_permission kind);

/* Return the permission that this node itself has, and has not used yet. */
enum init_permission bootstrap_permission(const struct raftnode *rn);

/* Return whether we have founded a new cluster by mistake. Call this only after
 * finding that our log differs from a running cluster's log. */
bool bootstrap_made_second_cluster(struct raftnode *rn);

/* Stop this node, because it has founded a new cluster by mistake. */
void bootstrap_fail(struct raftnode *rn);

/* Stop this node, because its leader founded the cluster with another list of
 * members. */
void bootstrap_fail_lists(struct raftnode *rn);

/* Apply the LEVEL command in `e`, which moves the cluster to level 3
 * (proto/cluster_identity.h). In a new cluster, this command is the last
 * founding entry (src/node/members/feature_levels.c). If we see it twice among
 * the founding entries, the founders had different lists of members, and we
 * stop the node. */
void bootstrap_begin_level(struct raftnode *rn, const struct raft_entry *e);

#endif /* SRC_NODE_POLICY_BOOTSTRAP_H */
