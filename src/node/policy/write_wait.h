/* Decides whether the writes of clients may be proposed now, and names the
 * reason if they have to wait. Other policies supply the signals. */

#ifndef SRC_NODE_POLICY_WRITE_WAIT_H
#define SRC_NODE_POLICY_WRITE_WAIT_H

#include "src/base/common.h"

struct raftnode;

/* What writes wait for. If several reasons apply, the first one counts. */
enum write_wait {
    WAIT_FOR_NOTHING,

    /* These reasons hold back membership changes, too. */
    WAIT_FOR_LEADER,
    WAIT_FOR_FORMING,    /* members of a new cluster have not joined yet */
    WAIT_FOR_HISTORIES,  /* see raftnode_hold_clients */
    WAIT_FOR_CONNECTION, /* the connection to the leader was just lost */
    WAIT_FOR_HANDOVER,

    /* The disk hangs, is full, or has lost the log. Membership changes are
     * checked, but not proposed. */
    WAIT_FOR_DISK,
    /* Writes of an earlier term may have to be repeated, and come first. */
    WAIT_FOR_EARLIER_WRITES,
    WAIT_FOR_COMPARISON, /* this node may still get a snapshot */
    WAIT_FOR_MEMORY,     /* the state machine is about to free some */
    WAIT_FOR_CLOCKS,     /* the first leader after a start compares them */
    WAIT_FOR_SNAPSHOT,   /* the log must not grow until one is saved */
    WAIT_FOR_MEMBER,     /* the log is full of entries that a member lacks */
    WAIT_FOR_WINDOW,     /* too many bytes are not applied yet */

    /* Writes are proposed, but the write of the log waits (sync_delay.h). */
    WAIT_FOR_SHARED_SYNC,
};

/* The last reason that was seen at a tick, for the log of slow requests. */
struct last_wait {
    enum write_wait reason;
    uint64_t at;
};

/* Return why the writes of this node's clients have to wait now. */
enum write_wait write_wait_reason(const struct raftnode *rn);

static inline bool write_wait_holds_writes(enum write_wait reason)
{
    return reason != WAIT_FOR_NOTHING && reason != WAIT_FOR_SHARED_SYNC;
}

static inline bool write_wait_holds_changes(enum write_wait reason)
{
    return reason >= WAIT_FOR_LEADER && reason <= WAIT_FOR_HANDOVER;
}

/* Return whether reads have to wait, too. */
bool write_wait_holds_reads(const struct raftnode *rn);

/* Return whether this leader holds back the writes that followers forward. */
bool write_wait_holds_forwarded(const struct raftnode *rn);

/* Record why the pending writes wait. Called once per tick. */
void write_wait_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_WRITE_WAIT_H */
