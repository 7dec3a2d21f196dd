/* Decides how many bytes of entries may be in flight, so that no member runs
 * out of memory.
 *
 * A node's backlog is the size of the entries that it has not applied yet,
 * whether or not they are on disk. All limits are derived from
 * raftnode_config.window_bytes, which we call the window. We compute another
 * member's window from the memory that it reports in its hello
 * (proto/peer_hello.h).
 *
 *   what                        limit                   beyond the limit
 *   backlog of a leader         its window              proposals wait
 *   appends in flight           smaller window, 32 MiB  the leader waits
 *   proposals of all followers  the smaller window      their writes wait
 *   apply memory of a leader    the smallest window     proposals wait
 *   log of a leader             log_compaction.c        proposals wait
 *   backlog of a follower       twice its window        appends are dropped
 *
 * The last row protects followers that apply slowly, or whose leader ignores
 * the window, as etcd's Go example does. One message may exceed each limit, so
 * that an entry of any size can get through. Messages without entries never
 * wait.
 *
 * Applying a short entry can take a lot of memory, for example if it copies a
 * value. We call the memory beyond the entry's own size its apply memory
 * (machine.apply_memory). The leader has to limit apply memory on behalf of all
 * members, because its log determines how much they apply between two
 * compactions of the history.
 *
 * Counterpart: etcd limits the number of appends in flight, and refuses writes
 * while 5000 entries are not applied. */

#ifndef SRC_NODE_POLICY_FLOW_CONTROL_H
#define SRC_NODE_POLICY_FLOW_CONTROL_H

#include "proto/raftpb.h"

struct raftnode;
struct request;

/* Tracks the extra memory that the leader's new entries will take when they are
 * applied. We keep only the sum, and clear it when the last such entry is
 * applied. That can pause writes longer than necessary, but few entries have a
 * apply memory. */
struct flow_apply_memory {
    uint64_t bytes;
    uint64_t term;  /* term in which we appended the entries */
    uint64_t until; /* index of the last entry that is counted */
};

struct flow {
    uint64_t window; /* window_bytes, or less on a small volume */
    /* Size of the entries that we have sent to the disk but not yet applied. */
    uint64_t logged;
    uint64_t last;     /* index of the last entry sent to the disk */
    bool is_stale;     /* `logged` is wrong and must be recounted */
    uint64_t arrived;  /* size of the entries received since the last Ready */
    uint64_t unstored; /* size of the entries that wait for the disk */
    uint64_t share;    /* byte limit for our own proposals in flight */
    /* While our backlog is full, we ignore appends until this tick. */
    uint64_t respond_at;

    uint64_t least_window; /* smallest window of any member; leader only */
    struct flow_apply_memory apply_memory;
    /* Apply memory of the entries that we are about to propose.
     * flow_on_proposed moves them to `apply_memory`. */
    uint64_t charging;
    /* Total size of the entries that we have checked for apply memory since the
     * last Ready. */
    uint64_t charged;
};

/* Return the memory that the entries take, in bytes. */
uint64_t flow_size(const struct raft_entries *v);

/* Call this for each Ready, to add the entries in `to_write` to our backlog.
 * `to_write` may be NULL. */
void flow_on_ready(struct raftnode *rn, const struct raft_message *to_write);

/* Recompute the limits from the current members and the free memory. Called at
 * each tick, and when the leader changes. */
void flow_adapt(struct raftnode *rn);

/* Return how much memory the log or the queue of proposals may use now, up to
 * `most` bytes. Each may borrow half of the memory that the state machine is
 * not using. */
uint64_t flow_borrow(const struct raftnode *rn, uint64_t most);

/* Return whether new entries must wait until we have saved a snapshot. While we
 * save one, old versions stay in memory, and a restart would have to replay
 * everything since the previous snapshot. So we limit how far the log may grow
 * meanwhile. Entries also wait if the log has used up its disk space and a
 * snapshot will soon free some. */
bool flow_awaits_snapshot(const struct raftnode *rn);

/* Return whether we must pause applying until our snapshot is saved. A follower
 * accepts entries based on their size alone. Applying them can take much more
 * memory, which we cannot free while the snapshot still needs the old
 * versions. */
bool flow_holds_applying(const struct raftnode *rn);

/* As the leader, call this for each entry before proposing it, to count the
 * extra memory that applying it will take. Returns whether there is room for
 * another entry. */
bool flow_charge(struct raftnode *rn, const struct raft_entry *e);

/* Like flow_charge, for a write from one of our own clients. `node` is a struct
 * raftnode. */
bool flow_charge_own(void *node, const struct request *req);

/* Call this after raft has appended or refused the entries that were passed to
 * flow_charge. */
void flow_on_proposed(struct raftnode *rn);

/* Return how many more bytes of entries we may append as the leader. */
uint64_t flow_room(const struct raftnode *rn);

/* Return how many more bytes we may propose for our own clients. */
uint64_t flow_own_room(const struct raftnode *rn);

/* Return whether to pass the MsgApp `m` on to raft. If we have no room for its
 * new entries, we may cut them off by reducing m->entries.len. We do not
 * release them. */
bool flow_admits(struct raftnode *rn, struct raft_message *m);

/* New memory limits in bytes, which replace the limits in raftnode_config. */
struct flow_memory {
    uint64_t state;     /* for the state; replaces cfg.start_bytes */
    uint64_t log;       /* for the log; replaces cfg.log_bytes */
    uint64_t proposals; /* for waiting proposals; replaces cfg.proposal_bytes */
    uint64_t window;    /* for the backlog; replaces cfg.window_bytes */
};

/* Change the memory limits of a running node. */
void flow_set_memory(struct raftnode *rn, struct flow_memory memory);

#endif /* SRC_NODE_POLICY_FLOW_CONTROL_H */
