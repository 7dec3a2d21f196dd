/* Decides which requests have to wait just after a start, until the node is
 * ready for them.
 *
 * We accept clients before we have applied our log or connected to the other
 * members. If that would make us refuse a request or serve it worse, the
 * request waits instead:
 *
 *     if (startup_awaits(node, needs)) {
 *         startup_hold(node, req, needs, cb);
 *     }
 *
 * Another member may be down, so we only wait for other members until shortly
 * after we first have a leader.
 *
 * Counterpart: etcd serves no client before ReadyNotify. */

#ifndef SRC_NODE_POLICY_STARTUP_H
#define SRC_NODE_POLICY_STARTUP_H

#include "src/node/request.h"

/* The steps that a starting node completes. Each comment says when the step is
 * done. A set of steps is passed as a bit mask. */
enum startup_step {
    STARTUP_LOG = 1 << 0,      /* we have applied our log, or have joined */
    STARTUP_LEADER = 1 << 1,   /* we have applied an entry from the leader */
    STARTUP_LEVEL = 1 << 2,    /* our log's feature level is in effect */
    STARTUP_MEMBERS = 1 << 3,  /* we are connected to all members */
    STARTUP_CLOCKS = 1 << 4,   /* we have read a majority's clocks */
    STARTUP_VOTE = 1 << 5,     /* we vote, or are a permanent learner */
    STARTUP_SNAPSHOT = 1 << 6, /* we have saved the snapshot for a new level */
};

/* Return the set of steps that we have not completed yet. */
unsigned startup_lacks(const struct raftnode *rn);

/* Return whether a request has to wait for one of the steps in `needs`. */
bool startup_awaits(const struct raftnode *rn, unsigned needs);

/* Initialize and submit `req` as a request that only waits for the steps in
 * `needs`. We call `cb` with 0 when the wait is over or the deadline has
 * passed, and the caller should then process the client's request.
 *
 * If `needs` includes STARTUP_LEADER and there is still no leader at the
 * deadline, `cb` gets ERR_NO_LEADER. Other errors are the same as for
 * raftnode_submit. */
void startup_hold(struct raftnode *rn, struct request *req, unsigned needs,
                  request_cb *cb);

/* Return whether an election should wait until we have read the other members'
 * clocks. A leader needs them to put timestamps on writes. The wait is limited,
 * and counts from the tick `since`, at which the members connected. */
bool startup_awaits_clocks(const struct raftnode *rn, uint64_t since);

/* Return whether writes have to wait until we have read the other members'
 * clocks. This only applies if we are the first leader since our start, so it
 * never slows down a failover. */
bool startup_holds_writes(const struct raftnode *rn);

/* Return whether we are still applying our log or catching up with the leader.
 * Requests would then wait longer here than at other members. */
bool startup_is_behind(const struct raftnode *rn);

/* Release the held requests whose wait is over. Call this in each step of the
 * Ready loop, until startup has finished and no request is held. */
void startup_step(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_STARTUP_H */
