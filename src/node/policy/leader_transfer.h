/* Decides when a leader transfers its leadership, and to which member.
 *
 * A leader has at most one transfer in progress, with a reason, a successor and
 * a deadline. The transfer ends when the deadline passes, when the term ends,
 * or when a newer transfer replaces it. We log the reason:
 *
 *     handing leadership to 2, because this member is stopping
 *
 * To add a reason, name it below, and give it a row in `rules`
 * (leader_transfer.c). If the reason is a lasting state of the node, give the
 * row a function that detects it. If it is an event, call raftnode_hand_over
 * when the event happens. If other members can have the same problem, make the
 * row accept only successors that do not have it, or leadership would go round
 * in circles.
 *
 * Counterpart: etcd server/etcdserver server.go, MoveLeader [Thesis 3.10]. */

#ifndef SRC_NODE_POLICY_LEADER_TRANSFER_H
#define SRC_NODE_POLICY_LEADER_TRANSFER_H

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
    uint64_t term; /* term of the transfer; 0 once it is cancelled */
    enum handover_reason reason;
    uint64_t named; /* the requested successor, or 0 if any voter will do */
    /* The member that we are handing over to. It is 0 while no member is
     * suitable, and writes continue during that time. */
    uint64_t successor;
    uint64_t deadline; /* tick at which the transfer is given up */
};

/* If a membership change would remove or demote the leader, we hold it back
 * until another member leads. This can happen on any node that a client sent
 * the change to. */
struct removal_wait {
    uint64_t leader;
    uint64_t until; /* tick at which the change is proposed anyway */
};

/* Start to transfer leadership to the voter `named`, or to the best voter if
 * `named` is 0. If the named voter is absent, we wait for it until the
 * deadline.
 *
 * Returns false if we are not the leader, if `named` may not lead, or if
 * `named` is 0 and no voter is suitable. */
bool handover_begin(struct raftnode *rn, enum handover_reason reason,
                    uint64_t named);

/* Start a transfer if the node's state calls for one, and continue or give up a
 * transfer in progress. Called once per tick. */
void handover_tick(struct raftnode *rn);

/* Return whether a stopping node should keep running, because it is still the
 * leader and has a suitable successor, or because that is being elected. */
bool handover_delays_stop(const struct raftnode *rn);

/* Handle a MsgTransferLeader, in which another member asks to take over.
 * Returns false if we are not the leader of that term, and the caller then
 * passes the message to raft. */
bool handover_take_claim(struct raftnode *rn, const struct raft_message *m);

/* When an operator has chosen the next leader, we set a flag in our
 * MsgTimeoutNow to it. These functions set and read that flag. A leader that
 * was chosen this way does not hand over to a faster member. */
void handover_on_send(const struct raftnode *rn, struct raft_message *m);
void handover_on_message(struct raftnode *rn, const struct raft_message *m);

/* Return whether proposals have to wait for a new leader, because `change`
 * removes or demotes the current one. If so, we also start the transfer.
 * `change` may be NULL. */
bool handover_is_awaited(struct raftnode *rn, const struct request *change);

#endif /* SRC_NODE_POLICY_LEADER_TRANSFER_H */
