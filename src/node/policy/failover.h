/* Decides when we campaign, so that a lost leader is replaced without waiting
 * for the raft core's random election timeout.
 *
 * When a process ends, its kernel closes its connections and refuses new ones.
 * The transport tells us with raftnode_report_gone. If the process was our
 * leader, we forget it so that we can vote at once, and campaign a few
 * milliseconds later. We do the same if the leader has been silent for an
 * election timeout [Raft 6].
 *
 * If we have no leader, we also campaign as soon as enough voters are
 * connected. A new cluster needs all its founders, and after a restart a
 * majority is enough.
 *
 * Each candidate has its own time slot, so that usually only one node campaigns
 * at a time. We request pre-votes several times during our time slot, because
 * some voters may notice later than others that the leader is gone.
 *
 * Two candidates can still collide, for example if one has just restarted and
 * is not connected to all voters. The candidate with the older log then yields.
 * If the logs are equal, the higher id yields. It tries again if there is still
 * no leader after half an election timeout.
 *
 * After two election timeouts without a leader, we leave it to the core and its
 * random timeouts.
 *
 * A false alarm does no harm. Voters that still hear from the leader ignore us,
 * and the leader's next message makes us a follower again.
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

/* Start an election if the leader has gone silent. Call this before each tick
 * of the raft core. Returns true if the core must not start a campaign of its
 * own in this tick. */
bool failover_tick(struct raftnode *rn);

/* Another node is asking for votes. Decide whether to yield to it or to
 * campaign against it. Call this after the core has processed its request
 * `m`. */
void failover_on_vote_request(struct raftnode *rn,
                              const struct raft_message *m);

#endif /* SRC_NODE_POLICY_FAILOVER_H */
