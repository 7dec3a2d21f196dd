/* Decides whether a write of the log waits briefly for more entries, so that
 * they share a sync. This reduces the wear of flash, and helps slow disks.
 *
 * With --sync-delay, the wait has a fixed length. Without it, only a node with
 * a slow disk waits, for the clients that it has just answered. Their next
 * writes would otherwise just miss the next sync, and take the time of two. The
 * node waits only while such clients usually return within 2/3 of a sync.
 *
 * Responses still wait until the write is durable, so the option costs time,
 * but no safety. Writes for elections are not delayed. */

#ifndef SRC_NODE_POLICY_SYNC_DELAY_H
#define SRC_NODE_POLICY_SYNC_DELAY_H

#include "src/base/common.h"

struct append;
struct raftnode;

/* Start or end the write delay for the queued append `a`. */
void sync_delay_update(struct raftnode *rn, const struct append *a);

/* Expect as many entries as in the write that has just ended, unless even the
 * clients of the write before it have no response yet. */
void sync_delay_expect(struct raftnode *rn);

/* Return whether the queued appends are still delayed. */
bool sync_delay_holds(const struct raftnode *rn);

/* Reset the write delay when a write begins. Appends that remain queued are not
 * delayed again. */
void sync_delay_restart(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_SYNC_DELAY_H */
