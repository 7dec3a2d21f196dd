/* Decides when a leader steps down because its heartbeats reach the members but
 * its entries do not, as with a wrong MTU.
 *
 * A member makes progress while it acknowledges entries, has all entries, or
 * reports that it is receiving or storing entries. After two election timeouts
 * without progress:
 *
 *   - The leader marks its heartbeats to the member. If the mark stays for an
 *     election timeout, the member is not healthy.
 *   - If the leader needs the member for a majority, it is not healthy itself.
 *   - If the other voters could form a majority, the leader also steps down.
 *     Its log is the longest, so it must then let the others campaign first.
 *
 * Counterpart: none in etcd, whose leader only checks for responses. */

#ifndef SRC_NODE_POLICY_STALL_H
#define SRC_NODE_POLICY_STALL_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Part of the leader's record of a member (follower.h). Times are in ticks. */
struct stall_member {
    uint64_t match;       /* end of the member's log at the last tick */
    uint64_t moved_at;    /* last progress */
    uint64_t answered_at; /* last response to a heartbeat */
    uint64_t excused_at;  /* when the member was last silent or blocked */
    uint64_t report;      /* enum stall_report of the last response */
    uint64_t mark;        /* enum stall_mark for the next heartbeats */
    bool is_ready;        /* the member could work with another leader */
    bool is_starved;      /* it also responds, but gets no entries */
};

struct stall {
    bool lacks_quorum;     /* this node leads, and no majority makes progress */
    uint64_t away_until;   /* until then, this node counts as a failed leader */
    bool is_receiving;     /* bytes have arrived since the last report */
    uint64_t mark;         /* enum stall_mark of the leader's last heartbeat */
    uint64_t marked_ticks; /* time since the last heartbeat without a mark */
};

/* Write or read the mark of a MsgHeartbeat, or the report of a MsgHeartbeatResp
 * (proto/message_extras.h). */
void stall_on_send(struct raftnode *rn, struct raft_message *m);
void stall_on_message(struct raftnode *rn, const struct raft_message *m);

/* Check the progress, and step down if that helps. Called at each tick. */
void stall_tick(struct raftnode *rn);

/* Return whether this failed leader must leave campaigning to the others. */
bool stall_stays_away(const struct raftnode *rn);

/* Return whether a stall makes this node unhealthy. *why is a static text. */
bool stall_is_unhealthy(const struct raftnode *rn, const char **why);

#endif /* SRC_NODE_POLICY_STALL_H */
