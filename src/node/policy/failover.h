/* Decides when this node campaigns, so that a lost leader is replaced without
 * the random election timeout of the raft core.
 *
 * When a process ends, its kernel closes the connections and refuses new ones.
 * The transport reports this with raftnode_report_gone. If the process was the
 * leader, this node forgets it, so that it can vote at once, and campaigns a
 * few milliseconds later. This node does the same when the leader has been
 * silent for the election timeout [Raft 6].
 *
 * A node without a leader also campaigns as soon as enough voters are
 * connected: all founders of a new cluster, or a majority after a restart.
 *
 * Each candidate has its own time slot, so that usually only one node campaigns
 * at a time. In its slot, it requests pre-votes several times, because some
 * voters may notice later than others that the leader is missing.
 *
 * Two candidates can still campaign at the same time, for example if one was
 * just restarted and is not connected to all voters. The one with the older log
 * then stops. If the logs are equal, the one with the higher id stops. The
 * candidate that has stopped tries again if there is no leader after half of
 * the election timeout.
 *
 * After two election timeouts without a leader, the core continues with random
 * timeouts.
 *
 * A false alarm does no harm: voters that still receive messages from the
 * leader ignore this node, and the leader's next message makes it follow again.
 *
 * Counterpart: none in etcd, where elections wait for the random timeout. */

#ifndef SRC_NODE_POLICY_FAILOVER_H
#define SRC_NODE_POLICY_FAILOVER_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Start an election if enough voters have just connected. Call this in each
 * step of the Ready loop while no leader is known. */
void failover_step(struct raftnode *rn);

/* Called when this node has found or lost a leader. */
void failover_on_leader(struct raftnode *rn);

/* Start an election if the leader is silent. Returns true if the core must not
 * campaign by itself now. Call this before each tick of the core. */
bool failover_tick(struct raftnode *rn);

/* Decide whether to campaign against the sender of the vote request `m`. Call
 * this after the core has processed `m`. */
void failover_on_vote_request(struct raftnode *rn,
                              const struct raft_message *m);

#endif /* SRC_NODE_POLICY_FAILOVER_H */
