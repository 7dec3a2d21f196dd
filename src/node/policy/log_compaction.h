/* Decides which log entries we keep in memory for members that lag behind.
 * log_compaction.c explains the rules. */

#ifndef SRC_NODE_POLICY_LOG_COMPACTION_H
#define SRC_NODE_POLICY_LOG_COMPACTION_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Call this once, after rn->log has been initialized. */
void compaction_init(struct raftnode *rn);

/* Drop some unneeded entries from the log in memory. Call this in each turn of
 * the event loop. */
void compaction_turn(struct raftnode *rn);

/* Call this for each incoming message. A member that has just started may
 * respond before we count it as connected, and we already keep entries for it
 * then. */
void compaction_on_message(struct raftnode *rn, const struct raft_message *m);

/* Call this once per tick. As the leader, we give up on a slow member that has
 * held up writes for too long. We also look for members that are missing more
 * entries than their disk can hold. */
void compaction_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_LOG_COMPACTION_H */
