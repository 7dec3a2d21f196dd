/* Decides which followers the leader asks to confirm its reads.
 *
 * Before raft answers a batch of reads, it sends a heartbeat to every member,
 * and waits for a quorum of responses. The other responses change nothing, but
 * each costs both nodes a write, a read and a wake-up. So we first ask only as
 * many voters as the quorum needs, and choose those that answered first the
 * last time. We hold back the heartbeats for the others, and send them only if
 * the reads are still waiting after READ_QUORUM_DELAY_MS. To raft, this just
 * looks like a network that delays or loses some heartbeats.
 *
 * The first round after each tick goes to everybody. It may contain raft's
 * regular heartbeats, which every member needs, and it lets a faster follower
 * take the place of a slower one.
 *
 * Counterpart: none in etcd, which asks all members each time. */

#ifndef SRC_NODE_POLICY_READ_QUORUM_H
#define SRC_NODE_POLICY_READ_QUORUM_H

#include "proto/raftpb.h"

struct raftnode;

/* How long the chosen followers have for their responses. All reads share one
 * timer, so a read that comes while it runs can wait up to twice as long. */
constexpr uint64_t READ_QUORUM_DELAY_MS = 2;

/* Raft numbers the reads of a term from 1, and calls that number a position. A
 * heartbeat asks the member to confirm all reads up to a position. */
struct read_quorum {
    bool asks_all;        /* the next round goes to every member */
    bool is_overdue;      /* send the held heartbeats now */
    uint64_t newest;      /* position of the last heartbeat that we held */
    uint64_t timed;       /* the timer runs for this position; 0: for none */
    uint64_t n_responses; /* responses that have confirmed new reads */
};

/* What the leader remembers about one member. */
struct read_quorum_member {
    uint64_t confirmed; /* the highest position that it has confirmed */
    uint64_t arrival;   /* n_responses when that response came */
    bool has_held;
    struct raft_message held; /* a heartbeat, which owns no memory */
};

/* Hold back the heartbeat `m` if the quorum does not need its receiver. If we
 * return true, we have taken over the message, and `m` is empty. */
bool read_quorum_hold(struct raftnode *rn, struct raft_message *m);

/* Call this when the messages of a Ready have passed read_quorum_hold. */
void read_quorum_on_sent(struct raftnode *rn, const struct raft_message *m,
                         size_t n);

/* Note which reads the MsgHeartbeatResp `m` confirms. */
void read_quorum_on_response(struct raftnode *rn, const struct raft_message *m);

void read_quorum_tick(struct raftnode *rn);

/* Call this when the leader or the term has changed, because the positions then
 * begin again. */
void read_quorum_restart(struct raftnode *rn);

/* Take one of the held heartbeats, if it is time to send them. Returns false if
 * there is none. */
bool read_quorum_take_overdue(struct raftnode *rn, struct raft_message *out);

#endif /* SRC_NODE_POLICY_READ_QUORUM_H */
