/* Decides when this node takes a snapshot: if the log has grown, if the volume
 * is short of space, or if somebody needs a newer snapshot than there is. */

#ifndef SRC_NODE_POLICY_SNAPSHOT_DUE_H
#define SRC_NODE_POLICY_SNAPSHOT_DUE_H

#include "src/base/common.h"

struct raftnode;

/* Return whether a snapshot should begin now. */
bool snapshot_is_due(const struct raftnode *rn);

/* Return whether a snapshot that is due must wait, because it would end a
 * backup that is reading the previous one. */
bool snapshot_is_postponed(const struct raftnode *rn);

/* Return whether the log may not grow until a postponed snapshot is taken. */
bool snapshot_due_delays_writes(const struct raftnode *rn);

/* Return whether memory or disk space is short until a snapshot is saved. */
bool snapshot_makes_room(const struct raftnode *rn);

/* Return whether the snapshot that is due may begin. A large one that is not
 * urgent waits for those of other members (snapshot_slot.h). */
bool snapshot_due_take_slot(struct raftnode *rn);

/* Set how fast the worker saves the snapshot, or deletes old files. */
void snapshot_due_pace(struct raftnode *rn);

/* Delay the next periodic snapshot, because one has just been saved. */
void snapshot_due_begin_pause(struct raftnode *rn);

/* Adjust the pace, and check for a corrupt state. Called once per tick. */
void snapshot_due_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_SNAPSHOT_DUE_H */
