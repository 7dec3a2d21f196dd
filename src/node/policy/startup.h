/* Decides which requests wait after a start, until the node has what they
 * need.
 *
 * A node accepts clients before it has read its log, or is connected to the
 * other members. A request that would be refused or served worse for such a
 * reason waits before it is processed:
 *
 *     if (startup_awaits(node, needs)) {
 *         startup_hold(node, req, needs, cb);
 *     }
 *
 * What depends on other members is awaited only until shortly after the first
 * leader is known, because a member may be down.
 *
 * Counterpart: etcd serves no client before ReadyNotify. */

#ifndef SRC_NODE_POLICY_STARTUP_H
#define SRC_NODE_POLICY_STARTUP_H

#include "src/node/request.h"

/* What a node can lack. A set of these is an unsigned. */
enum startup_step {
    STARTUP_LOG = 1 << 0,      /* it has applied its log, or has joined */
    STARTUP_LEADER = 1 << 1,   /* it has applied an entry of its leader */
    STARTUP_LEVEL = 1 << 2,    /* it uses the level that its log has */
    STARTUP_MEMBERS = 1 << 3,  /* it is connected to all members */
    STARTUP_CLOCKS = 1 << 4,   /* it has read the clocks of a majority */
    STARTUP_VOTE = 1 << 5,     /* it votes, unless it is a permanent learner */
    STARTUP_SNAPSHOT = 1 << 6, /* it has saved the snapshot of its level */
};

/* Return the steps that this node lacks now. */
unsigned startup_lacks(const struct raftnode *rn);

/* Return whether a request has to wait for one of the steps in `needs`. */
bool startup_awaits(const struct raftnode *rn, unsigned needs);

/* Initialize and submit `req`, which only waits for `needs`. `cb` gets 0 when
 * the caller shall process the client's request: when the wait is over, or the
 * deadline has passed. With STARTUP_LEADER, a deadline that passes without a
 * leader is ERR_NO_LEADER. Other errors are those of raftnode_submit. */
void startup_hold(struct raftnode *rn, struct request *req, unsigned needs,
                  request_cb *cb);

/* Return whether an election has to wait for the clocks of the members, which
 * were connected at tick `since`. A leader without them cannot record the time
 * of writes. */
bool startup_awaits_clocks(const struct raftnode *rn, uint64_t since);

/* Return whether writes have to wait for the clocks of the members, because
 * this node is the first leader since its start. A failover never waits for
 * them. */
bool startup_holds_writes(const struct raftnode *rn);

/* Return whether the node still applies its log, or catches up with a leader.
 * Requests would then wait longer than at other members. */
bool startup_is_behind(const struct raftnode *rn);

/* Finish the held requests that need not wait any longer. Call this in each
 * step of the Ready loop, until the start is over and no request is held. */
void startup_step(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_STARTUP_H */
