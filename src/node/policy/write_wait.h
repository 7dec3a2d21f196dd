/* Decides whether we may propose our clients' writes now, and if not, tells why
 * they have to wait. Most of the reasons come from the other policies. */

#ifndef SRC_NODE_POLICY_WRITE_WAIT_H
#define SRC_NODE_POLICY_WRITE_WAIT_H

#include "src/base/common.h"

struct raftnode;

/* What writes wait for. If several reasons apply, the first one counts. */
enum write_wait {
    WAIT_FOR_NOTHING,

    /* These reasons hold back membership changes, too. */
    WAIT_FOR_LEADER,
    WAIT_FOR_FORMING,    /* a new cluster is still waiting for members */
    WAIT_FOR_HISTORIES,  /* see raftnode_hold_clients */
    WAIT_FOR_CONNECTION, /* the connection to the leader was just lost */
    WAIT_FOR_HANDOVER,

    /* The disk hangs, is full, or has lost the log. We still check membership
     * changes, but do not propose them. */
    WAIT_FOR_DISK,
    /* Writes from an earlier term may have to be resent, and must go first. */
    WAIT_FOR_EARLIER_WRITES,
    WAIT_FOR_CATCH_UP, /* we may still get a snapshot (catch_up.h) */
    WAIT_FOR_MEMORY,   /* the state machine is about to free memory */
    /* We are the first leader since our start, and have not read the members'
     * clocks yet. */
    WAIT_FOR_CLOCKS,
    WAIT_FOR_SNAPSHOT, /* the log may not grow until a snapshot is saved */
    WAIT_FOR_MEMBER,   /* the log is full of entries for a slow member */
    WAIT_FOR_WINDOW,   /* too many bytes are not applied yet */

    /* We do propose writes, but delay writing them to disk (sync_delay.h). */
    WAIT_FOR_SHARED_SYNC,
};

/* Why writes last had to wait, and at which tick. We use it to explain slow
 * requests in the log. */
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

/* Return whether linearizable reads have to wait as well. */
bool write_wait_holds_reads(const struct raftnode *rn);

/* Return whether this leader holds back the writes that followers forward. */
bool write_wait_holds_forwarded(const struct raftnode *rn);

/* Record why the pending writes wait. Called once per tick. */
void write_wait_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_WRITE_WAIT_H */
