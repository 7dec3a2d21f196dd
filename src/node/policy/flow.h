/* Decides how many bytes of entries may be on their way, so that they fit into
 * the memory of each member.
 *
 * The backlog of a node is the size of the entries that it has not applied yet,
 * stored or not. All limits derive from raftnode_config.window_bytes, the
 * window. The window of another member is computed from the memory that it
 * announces (proto/hello.h).
 *
 *   what                        limit                   beyond the limit
 *   backlog of a leader         its window              proposals wait
 *   appends in flight           smaller window, 32 MiB  the leader waits
 *   proposals of all followers  the smaller window      their writes wait
 *   surcharges of a leader      the smallest window     proposals wait
 *   log of a leader             compaction.c            proposals wait
 *   backlog of a follower       twice its window        appends are dropped
 *
 * The last row is for leaders that ignore the window, such as Go nodes, and for
 * followers that apply slowly. Each limit may be exceeded by one message, so
 * that an entry of any size can pass. Messages without entries never wait.
 *
 * Applying a short entry can take much memory, for example if it copies a
 * value. We call the memory beyond the entry's own size its surcharge
 * (machine.surcharge). The leader has to limit the surcharges for all members,
 * because its log decides how much they apply between two compactions of the
 * history.
 *
 * Counterpart: etcd limits the number of appends in flight, and refuses writes
 * while 5000 entries are not applied. */

#ifndef SRC_NODE_POLICY_FLOW_H
#define SRC_NODE_POLICY_FLOW_H

#include "proto/raftpb.h"

struct raftnode;
struct request;

/* The surcharges of the entries that a leader has appended. We keep only their
 * sum, and clear it when the last of these entries is applied. Few entries have
 * a surcharge, so the pauses that this causes are rare. */
struct flow_surcharge {
    uint64_t bytes;
    uint64_t term;  /* term of the entries */
    uint64_t until; /* index of the last one */
};

struct flow {
    uint64_t window; /* window_bytes, or less on a small volume */
    /* Size of the entries that were passed to the disk, and are not applied. */
    uint64_t logged;
    uint64_t last;     /* index of the last of these entries */
    bool is_stale;     /* `logged` must be counted again */
    uint64_t arrived;  /* size of the entries received since the last Ready */
    uint64_t unstored; /* size of the entries that wait for the disk */
    uint64_t share;    /* limit of this node's proposals in flight */
    /* Tick from which a full follower responds to an append again. */
    uint64_t respond_at;

    uint64_t least_window; /* on a leader, the smallest window of a member */
    struct flow_surcharge surcharge;
    uint64_t charging; /* surcharges since the last flow_on_proposed */
    uint64_t charged;  /* size of the entries charged since the last Ready */
};

/* Return the memory that the entries take, in bytes. */
uint64_t flow_size(const struct raft_entries *v);

/* Count the entries of a Ready. `to_write` may be NULL. */
void flow_on_ready(struct raftnode *rn, const struct raft_message *to_write);

/* Adapt the limits to the members and to the free memory. Called at each tick,
 * and when the leader changes. */
void flow_adapt(struct raftnode *rn);

/* Return how much of `most` bytes the log or the waiting proposals may take
 * now. Each may borrow half of the memory that the state machine leaves. */
uint64_t flow_borrow(const struct raftnode *rn, uint64_t most);

/* Return whether new entries must wait for a snapshot of this node. While a
 * snapshot is saved, old versions stay in memory, and a restart would have to
 * read all entries since the previous snapshot. Entries also wait if the log
 * has used up its share of the volume, and a snapshot will soon shorten it. */
bool flow_awaits_snapshot(const struct raftnode *rn);

/* Return whether committed entries must wait for a snapshot of this node. A
 * follower has accepted them by their size alone, but their surcharges would
 * fill its memory with old versions that the snapshot keeps. */
bool flow_holds_applying(const struct raftnode *rn);

/* Count the surcharge of an entry that this leader is about to propose. Returns
 * whether there is room for another entry. */
bool flow_charge(struct raftnode *rn, const struct raft_entry *e);

/* Likewise for a write of this node's clients. `node` is a struct raftnode. */
bool flow_charge_own(void *node, const struct request *req);

/* Call this after raft has appended or refused the charged entries. */
void flow_on_proposed(struct raftnode *rn);

/* Return how many more bytes fit into the window of this leader. */
uint64_t flow_room(const struct raftnode *rn);

/* Return how many bytes of its own clients' writes this node may propose. */
uint64_t flow_own_room(const struct raftnode *rn);

/* Return whether raft may process the MsgApp `m`. If there is no room for its
 * new entries, this may shorten m->entries without releasing them. */
bool flow_admits(struct raftnode *rn, struct raft_message *m);

/* Limits in bytes that replace those of raftnode_config. */
struct flow_memory {
    uint64_t state;     /* start_bytes; the log borrows what the state leaves */
    uint64_t log;       /* log_bytes */
    uint64_t proposals; /* proposal_bytes */
    uint64_t window;    /* window_bytes */
};

/* Change the memory of a running node. */
void flow_set_memory(struct raftnode *rn, struct flow_memory memory);

#endif /* SRC_NODE_POLICY_FLOW_H */
