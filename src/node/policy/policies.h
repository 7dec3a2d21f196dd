/* Passes the events of the Ready loop to the policies, in a fixed order.
 *
 * A policy decides when something happens, such as an election or a snapshot.
 * Each policy has its own files in this folder, and its header begins by saying
 * what it decides. docs/dev/architecture.md lists them all. Some policies react
 * to the events below. Others, such as write_wait.h, answer questions from the
 * loop. */

#ifndef SRC_NODE_POLICY_POLICIES_H
#define SRC_NODE_POLICY_POLICIES_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Called once per tick. Also passes the tick to raft, unless a policy holds it
 * back to prevent a campaign. */
void policies_tick(struct raftnode *rn);

/* Called at the beginning of raftnode_process. */
void policies_turn(struct raftnode *rn);

/* Called at the beginning of each step of raftnode_process. */
void policies_step(struct raftnode *rn);

/* Called when the leader, the term or the role of this node has changed. */
void policies_on_election(struct raftnode *rn, bool leader_changed);

/* Called before we send a message. Policies can add hints to it for the
 * receiving node (proto/message_extras.h). */
void policies_on_send(struct raftnode *rn, struct raft_message *m);

/* Called before and after raft processes a message from another member. We skip
 * the second call for messages that may not reach raft at once, namely
 * proposals, appends, snapshots and transfer requests. */
void policies_before_message(struct raftnode *rn, const struct raft_message *m);
void policies_after_message(struct raftnode *rn, const struct raft_message *m);

#endif /* SRC_NODE_POLICY_POLICIES_H */
