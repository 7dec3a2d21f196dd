/* etcd's raft leaves some fields unused in each type of message. We use them to
 * send extra information.
 *
 * Nodes that run etcd's raftexample send 0 in these fields, and ignore them. So
 * 0 always means "behave like etcd", and mixed clusters work. Always access the
 * fields through the functions below. Each function's name starts with the type
 * of message that it applies to.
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
 * In an *announcement*, the leader tells a follower the last entry that is on
 * the leader's disk. The follower can then commit that entry by itself
 * [raft-rules FC-1]. */

#ifndef PROTO_MESSAGE_EXTRAS_H
#define PROTO_MESSAGE_EXTRAS_H

#include "proto/raftpb.h"
#include "src/base/endian.h"

/* --- proposals --- */

/* A proposal can be bound to a term, so that only that term's leader may accept
 * it. Once the term is over, the sender can retry a lost proposal without
 * risking that it is applied twice. Returns 0 if the proposal is not bound. */
static inline uint64_t prop_bound_term(const struct raft_message *m)
{
    return m->log_term;
}

static inline void prop_bind_to_term(struct raft_message *m, uint64_t term)
{
    m->log_term = term;
}

/* --- reads --- */

/* Return the number of the newest read that a heartbeat asks about, or that its
 * response confirms, or 0 if there is none. Unlike the other fields, this one
 * comes from etcd, which keeps it in the context (src/raft/read_only.h). */
static inline uint64_t heartbeat_read_position(const struct raft_message *m)
{
    return m->context_len == 8 ? get_le(m->context, 8) : 0;
}

/* --- commits at a follower --- */

/* Return whether the sender wants to be told when entries reach the leader's
 * disk. Valid for a MsgProp or a MsgHeartbeatResp. */
static inline bool message_requests_announcements(const struct raft_message *m)
{
    return m->reject_hint != 0;
}

static inline void message_set_requests_announcements(struct raft_message *m,
                                                      bool requests)
{
    m->reject_hint = requests;
}

/* A heartbeat can announce the last index that is on the leader's disk. Return
 * that index, or 0 for an ordinary heartbeat. */
static inline uint64_t heartbeat_announced(const struct raft_message *m)
{
    return m->index;
}

static inline void heartbeat_set_announced(struct raft_message *m,
                                           uint64_t index)
{
    m->index = index;
}

/* Return whether the sender has clients that watch keys. Such clients are
 * waiting to hear about every commit. */
static inline bool heartbeat_resp_has_watchers(const struct raft_message *m)
{
    return m->index != 0;
}

static inline void heartbeat_resp_set_has_watchers(struct raft_message *m,
                                                   bool has_watchers)
{
    m->index = has_watchers;
}

/* Return whether the sender can commit an entry by itself, if the response says
 * that the entry is on the leader's disk [raft-rules FC-4]. */
static inline bool read_index_accepts_announced(const struct raft_message *m)
{
    return m->reject_hint != 0;
}

static inline void read_index_set_accepts_announced(struct raft_message *m,
                                                    bool accepts)
{
    m->reject_hint = accepts;
}

/* The leader may answer a read with an index that is on its disk but not
 * committed yet. Return that index, or 0 if the read's index is already
 * committed. */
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

/* The leader's diagnosis of why a follower is not making progress. */
enum stall_mark {
    STALL_MARK_NONE,    /* the follower is making progress */
    STALL_MARK_NETWORK, /* entries get lost on their way to it */
    STALL_MARK_BEHIND,  /* it needs a snapshot, or is blocked */
};

/* What a follower tells the leader that it is doing. */
enum stall_report {
    STALL_REPORT_NONE, /* its release is too old to report this */
    STALL_REPORT_IDLE,
    STALL_REPORT_WORKING, /* it is receiving or storing entries */
    STALL_REPORT_BLOCKED, /* it is joining, or its disk is hung or full */
};

/* Return an enum stall_mark. The value comes from a peer, so it may be out of
 * range. */
static inline uint64_t heartbeat_stall_mark(const struct raft_message *m)
{
    return m->log_term;
}

static inline void heartbeat_set_stall_mark(struct raft_message *m,
                                            uint64_t mark)
{
    m->log_term = mark;
}

/* Return an enum stall_report. The value comes from a peer, so it may be out of
 * range. */
static inline uint64_t heartbeat_resp_stall_report(const struct raft_message *m)
{
    return m->log_term;
}

static inline void heartbeat_resp_set_stall_report(struct raft_message *m,
                                                   uint64_t report)
{
    m->log_term = report;
}

/* Return whether the sender is still joining the cluster, and cannot vote
 * yet. */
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

/* Return the candidate's last committed entry. The term is 0 if unknown. */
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

/* Return the last committed entry of the voter that refused. The term is 0 if
 * unknown. */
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

/* Return whether an operator has chosen the receiver as the next leader. */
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
