/* Passes the events of the Ready loop to the policies, in a fixed order.
 *
 * A policy decides when something happens, such as an election or a snapshot.
 * Each one has a file in this folder, whose header begins with what it decides.
 * docs/architecture.md lists them with their signals. Some policies act on the
 * events below; others answer a question of the loop, such as write_wait.h. */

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

/* Add the signals for the policies of the receiver to a message that is about
 * to be sent (proto/message_extras.h). */
void policies_on_send(struct raftnode *rn, struct raft_message *m);

/* Called for a message of another member, before and after raft processes it.
 * The second call is left out for messages that may not reach raft at once:
 * proposals, entries, snapshots and requests for a transfer. */
void policies_before_message(struct raftnode *rn, const struct raft_message *m);
void policies_after_message(struct raftnode *rn, const struct raft_message *m);

#endif /* SRC_NODE_POLICY_POLICIES_H */
