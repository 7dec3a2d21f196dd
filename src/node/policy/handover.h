/* Decides when a leader transfers its leadership, and to which member.
 *
 * A leader has at most one transfer, with a reason, a successor and a deadline.
 * The transfer ends at its deadline or with its term, or when a newer one
 * replaces it. The log names the reason:
 *
 *     handing leadership to 2, because this member is stopping
 *
 * To add a reason, name it below, and give it a row in `rules` (handover.c). If
 * the reason is a state of the node, the row has a function that detects it. If
 * it is an event, call raftnode_hand_over when the event happens. If other
 * members can have the same reason, let the row accept only successors that do
 * not, or leadership would go round in circles.
 *
 * Counterpart: etcd server/etcdserver server.go, MoveLeader [Thesis 3.10]. */

#ifndef SRC_NODE_POLICY_HANDOVER_H
#define SRC_NODE_POLICY_HANDOVER_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;
struct request;

enum handover_reason {
    HANDOVER_SHUTDOWN,
    HANDOVER_DISK,
    HANDOVER_CORRUPT,
    HANDOVER_NO_VOTE,
    HANDOVER_OPERATOR,
    HANDOVER_REMOVAL,
    HANDOVER_CLAIMED,
    HANDOVER_UNLISTED,
    HANDOVER_FASTER,
    N_HANDOVER_REASONS,
};

struct handover {
    uint64_t term; /* term of the transfer; 0 after it was given up */
    enum handover_reason reason;
    uint64_t named;     /* the only possible successor, or 0 for any voter */
    uint64_t successor; /* 0 while no member is fit; writes then continue */
    uint64_t deadline;  /* tick at which the transfer is given up */
};

/* A membership change that would take the leader's vote, and waits for another
 * leader. The node that waits may be a follower. */
struct removal_wait {
    uint64_t leader;
    uint64_t until; /* tick at which the change is proposed anyway */
};

/* Begin a transfer to the voter `named`, or to the best voter if that is 0. A
 * named voter that is absent may still return before the deadline. Returns
 * false if this node does not lead, if `named` may not lead, or if nobody is
 * named and no voter is fit. */
bool handover_begin(struct raftnode *rn, enum handover_reason reason,
                    uint64_t named);

/* Begin a transfer if the state of the node calls for one, and continue or give
 * up the current one. Called once per tick. */
void handover_tick(struct raftnode *rn);

/* Return whether this stopping node still has to hand over, and some voter is
 * fit to succeed it. */
bool handover_delays_stop(const struct raftnode *rn);

/* Process the MsgTransferLeader `m`, if it is meant for this leader. Otherwise
 * return false, and leave the message to raft. */
bool handover_take_claim(struct raftnode *rn, const struct raft_message *m);

/* Mark a MsgTimeoutNow if an operator has chosen its receiver, or read that
 * mark. Such a leader does not hand over to a faster member. */
void handover_on_send(const struct raftnode *rn, struct raft_message *m);
void handover_on_message(struct raftnode *rn, const struct raft_message *m);

/* Return whether proposals have to wait until another member leads, because
 * `change` removes the leader or makes it a learner. `change` may be NULL. */
bool handover_is_awaited(struct raftnode *rn, const struct request *change);

#endif /* SRC_NODE_POLICY_HANDOVER_H */
