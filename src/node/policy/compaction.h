/* Decides which entries of the log stay in memory for members that lag. */

#ifndef SRC_NODE_POLICY_COMPACTION_H
#define SRC_NODE_POLICY_COMPACTION_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Must be called once, after rn->log was initialized. */
void compaction_init(struct raftnode *rn);

/* Drop some unneeded entries from the log in memory. Call this in each turn. */
void compaction_turn(struct raftnode *rn);

/* Notice a member that has just started. It may respond, and get entries,
 * before its connection is complete. */
void compaction_on_message(struct raftnode *rn, const struct raft_message *m);

/* Limit the time for which a leader waits for a slow member, and find members
 * whose volumes are too small for the entries that they lack. */
void compaction_tick(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_COMPACTION_H */
