/* What this program sends in fields that etcd's raft leaves unused.
 *
 * Go nodes send 0 in these fields, and ignore them. Releases up to 0.5 do the
 * same with most of them. So 0 always means the behaviour of etcd, and mixed
 * clusters work. Use the fields only through the functions below, each of which
 * begins with the type of message for which it is valid.
 *
 *   message              field                meaning
 *   MsgProp              log_term             term that may accept it
 *                        reject_hint          request for announcements
 *   MsgHeartbeat         index                announced entry
 *                        log_term             enum stall_mark
 *   MsgHeartbeatResp     reject               the sender is joining
 *                        index                its clients watch keys
 *                        reject_hint          request for announcements
 *                        log_term             enum stall_report
 *   MsgReadIndex         reject_hint          announced entries are accepted
 *   MsgReadIndexResp     commit               announced entry
 *   MsgVote, MsgPreVote  commit, reject_hint  last committed entry
 *   refusal of a vote    commit, log_term     last committed entry
 *   MsgTimeoutNow        index                an operator chose the receiver
 *
 * An announcement reports the last entry on the leader's disk, so that a
 * follower can commit this entry by itself [raft-rules FC-1]. */

#ifndef PROTO_MESSAGE_EXTRAS_H
#define PROTO_MESSAGE_EXTRAS_H

#include "proto/raftpb.h"

/* --- proposals --- */

/* The only term in which a leader may accept the proposal, or 0 for any term.
 * After that term, the sender can repeat a lost proposal without the risk that
 * it is applied twice. */
static inline uint64_t prop_bound_term(const struct raft_message *m)
{
    return m->log_term;
}

static inline void prop_bind_to_term(struct raft_message *m, uint64_t term)
{
    m->log_term = term;
}

/* --- commits at a follower --- */

/* Whether the sender of a MsgProp or MsgHeartbeatResp requests
 * announcements. */
static inline bool message_requests_announcements(const struct raft_message *m)
{
    return m->reject_hint != 0;
}

static inline void message_set_requests_announcements(struct raft_message *m,
                                                      bool requests)
{
    m->reject_hint = requests;
}

/* The index that a heartbeat announces, or 0 in an ordinary heartbeat. */
static inline uint64_t heartbeat_announced(const struct raft_message *m)
{
    return m->index;
}

static inline void heartbeat_set_announced(struct raft_message *m,
                                           uint64_t index)
{
    m->index = index;
}

/* Whether clients of the sender watch keys, and so wait for each commit. */
static inline bool heartbeat_resp_has_watchers(const struct raft_message *m)
{
    return m->index != 0;
}

static inline void heartbeat_resp_set_has_watchers(struct raft_message *m,
                                                   bool has_watchers)
{
    m->index = has_watchers;
}

/* Whether the sender can commit an entry that the response announces
 * [raft-rules FC-4]. */
static inline bool read_index_accepts_announced(const struct raft_message *m)
{
    return m->reject_hint != 0;
}

static inline void read_index_set_accepts_announced(struct raft_message *m,
                                                    bool accepts)
{
    m->reject_hint = accepts;
}

/* The index of the read if the leader has only announced that entry, or 0 if
 * the leader has committed it. */
static inline uint64_t read_index_resp_announced(const struct raft_message *m)
{
    return m->commit;
}

static inline void read_index_resp_set_announced(struct raft_message *m,
                                                 uint64_t index)
{
    m->commit = index;
}

/* --- the state of a follower --- */

/* Why a follower makes no progress, in the view of its leader. */
enum stall_mark {
    STALL_MARK_NONE,    /* it does make progress */
    STALL_MARK_NETWORK, /* entries are lost on the way */
    STALL_MARK_BEHIND,  /* it needs a snapshot, or is blocked */
};

/* What a follower is doing, in its own view. */
enum stall_report {
    STALL_REPORT_NONE, /* its release sends no reports */
    STALL_REPORT_IDLE,
    STALL_REPORT_WORKING, /* it receives or stores entries */
    STALL_REPORT_BLOCKED, /* it is joining, its disk hangs, or it is full */
};

/* An enum stall_mark, or any number from a peer. */
static inline uint64_t heartbeat_stall_mark(const struct raft_message *m)
{
    return m->log_term;
}

static inline void heartbeat_set_stall_mark(struct raft_message *m,
                                            uint64_t mark)
{
    m->log_term = mark;
}

/* An enum stall_report, or any number from a peer. */
static inline uint64_t heartbeat_resp_stall_report(const struct raft_message *m)
{
    return m->log_term;
}

static inline void heartbeat_resp_set_stall_report(struct raft_message *m,
                                                   uint64_t report)
{
    m->log_term = report;
}

/* Whether the sender is still joining the cluster, and cannot vote yet. */
static inline bool heartbeat_resp_is_joining(const struct raft_message *m)
{
    return m->reject;
}

static inline void heartbeat_resp_set_is_joining(struct raft_message *m,
                                                 bool is_joining)
{
    m->reject = is_joining;
}

/* --- elections --- */

/* The last committed entry of the candidate. Its term is 0 if unknown. */
static inline struct entry_id
vote_request_committed(const struct raft_message *m)
{
    return (struct entry_id){.term = m->reject_hint, .index = m->commit};
}

static inline void vote_request_set_committed(struct raft_message *m,
                                              struct entry_id id)
{
    m->reject_hint = id.term;
    m->commit = id.index;
}

/* The last committed entry of the voter. Its term is 0 if unknown. */
static inline struct entry_id
vote_refusal_committed(const struct raft_message *m)
{
    return (struct entry_id){.term = m->log_term, .index = m->commit};
}

static inline void vote_refusal_set_committed(struct raft_message *m,
                                              struct entry_id id)
{
    m->log_term = id.term;
    m->commit = id.index;
}

/* Whether an operator has chosen the receiver as the next leader. */
static inline bool timeout_now_is_by_operator(const struct raft_message *m)
{
    return m->index == 1;
}

static inline void timeout_now_set_is_by_operator(struct raft_message *m,
                                                  bool is_by_operator)
{
    m->index = is_by_operator;
}

#endif /* PROTO_MESSAGE_EXTRAS_H */
