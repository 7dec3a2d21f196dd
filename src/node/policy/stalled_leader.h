/* Decides when a leader steps down because its heartbeats reach the members but
 * its entries do not. This happens with a wrong MTU, for example.
 *
 * We say that a member makes progress if it acknowledges entries, has all
 * entries, or reports that it is receiving or storing some. After two election
 * timeouts without progress, it has stalled:
 *
 * - The leader sets a mark in its heartbeats to that member. If the mark stays
 *   for an election timeout, the member reports that it is unhealthy.
 * - If the leader needs the member for a majority, it is unhealthy too.
 * - If the other voters could form a majority, the leader also steps down. It
 *   has the longest log and would win again, so it lets the others campaign
 *   first.
 *
 * Counterpart: none in etcd, whose leader only checks for responses. */

#ifndef SRC_NODE_POLICY_STALLED_LEADER_H
#define SRC_NODE_POLICY_STALLED_LEADER_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* What the leader tracks about each member to detect a stall. It is part of
 * struct follower. Times are in ticks. */
struct stall_member {
    uint64_t match;       /* end of the member's log at the last tick */
    uint64_t moved_at;    /* when it last made progress */
    uint64_t answered_at; /* when it last answered a heartbeat */
    uint64_t excused_at;  /* when it was last silent or blocked */
    uint64_t report;      /* enum stall_report from its last response */
    uint64_t mark;        /* enum stall_mark to send in our heartbeats */
    bool is_ready;        /* it could store entries from another leader */
    bool is_starved;      /* it responds, but our entries do not reach it */
};

struct stall {
    bool lacks_quorum; /* we lead, but no majority is making progress */
    /* After we have failed as the leader, we let others campaign first until
     * this tick. */
    uint64_t away_until;
    /* Data has arrived from the leader since our last heartbeat response. */
    bool is_receiving;
    uint64_t mark; /* enum stall_mark from the leader's last heartbeat */
    uint64_t marked_ticks; /* how long its heartbeats have had a mark */
};

/* The leader tells a member in its heartbeats that it has stalled, and the
 * member says in its responses what it is doing (proto/message_extras.h). These
 * functions write and read that information. */
void stall_on_send(struct raftnode *rn, struct raft_message *m);
void stall_on_message(struct raftnode *rn, const struct raft_message *m);

/* Check whether the members are making progress, and step down if that would
 * help. Called at each tick. */
void stall_tick(struct raftnode *rn);

/* Return whether we should leave campaigning to the others, because we recently
 * failed as the leader. */
bool stall_stays_away(const struct raftnode *rn);

/* Return whether we are unhealthy because entries are not getting through. If
 * so, *why is a static string with the reason. */
bool stall_is_unhealthy(const struct raftnode *rn, const char **why);

#endif /* SRC_NODE_POLICY_STALLED_LEADER_H */
