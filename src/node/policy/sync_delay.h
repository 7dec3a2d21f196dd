/* Decides whether a write to the log waits briefly for more entries, so that
 * they can share one sync. This reduces wear on flash storage, and helps slow
 * disks.
 *
 * With --sync-delay, we wait for a fixed time. Without it, we only wait if our
 * disk is slow, and only for the clients that we have just answered. Their next
 * writes would otherwise just miss the next sync, and take twice as long. We
 * only do this while those clients usually come back within 2/3 of the time of
 * a sync.
 *
 * We still respond only after a write is durable, so the delay costs time but
 * never safety. Writes that are needed for an election are not delayed. */

#ifndef SRC_NODE_POLICY_SYNC_DELAY_H
#define SRC_NODE_POLICY_SYNC_DELAY_H

#include "src/base/common.h"

struct append;
struct raftnode;

/* Call this when the append `a` has been queued. Depending on its content, we
 * start the delay or cut it short. */
void sync_delay_update(struct raftnode *rn, const struct append *a);

/* Call this when a write to the log has finished. On a slow disk, we expect its
 * clients to send the same number of entries again soon. We skip this if we
 * have not even answered the clients of the previous write. */
void sync_delay_expect(struct raftnode *rn);

/* Return whether the queued appends are still delayed. */
bool sync_delay_holds(const struct raftnode *rn);

/* Reset the write delay when a write begins. Appends that remain queued are not
 * delayed again. */
void sync_delay_restart(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_SYNC_DELAY_H */
