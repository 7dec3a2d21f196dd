/* Decides when we take a snapshot. We take one when the log has grown enough,
 * when disk space is short, or when somebody needs a newer snapshot than we
 * have. */

#ifndef SRC_NODE_POLICY_SNAPSHOT_DUE_H
#define SRC_NODE_POLICY_SNAPSHOT_DUE_H

#include "src/base/common.h"

struct raftnode;

/* Return whether a snapshot should begin now. */
bool snapshot_is_due(const struct raftnode *rn);

/* Return whether a due snapshot must wait, because it would abort a backup that
 * is still reading the previous snapshot. */
bool snapshot_is_postponed(const struct raftnode *rn);

/* Return whether writes must wait, because we have postponed a snapshot and the
 * log has reached its limit. */
bool snapshot_due_delays_writes(const struct raftnode *rn);

/* Return whether we are short of memory or disk space, and need a snapshot to
 * free some. */
bool snapshot_makes_room(const struct raftnode *rn);

/* Return whether we may start the snapshot that is due. If it is large and not
 * urgent, we first wait for other members to finish theirs
 * (snapshot_stagger.h). */
bool snapshot_due_take_slot(struct raftnode *rn);

/* Set how fast the worker thread saves the snapshot or deletes old files. */
void snapshot_due_pace(struct raftnode *rn);

/* Call this after saving a snapshot. It starts the pause before the next
 * periodic one. */
void snapshot_due_begin_pause(struct raftnode *rn);

/* Called once per tick. Adjusts the speed of the snapshot worker, and checks
 * whether our state was found to be corrupt. */
void snapshot_due_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_SNAPSHOT_DUE_H */
