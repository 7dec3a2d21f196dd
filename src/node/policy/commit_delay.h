/* Decides how soon followers learn of a commit: late if no client waits for it,
 * and before the leader does if clients wait at a distant follower.
 *
 * After each commit, raft sends the new commit index to every follower, in a
 * MsgApp without entries. The leader has to write this message, and the
 * follower has to wake up for it. The next entries of a client usually follow
 * soon, and their MsgApp contains the commit index, too. Therefore, the leader
 * delays a MsgApp without entries for up to COMMIT_DELAY_MS, and drops it when
 * another message sends the commit index. To raft, this is a slow network.
 *
 * No message is delayed while clients of the follower wait for the commit: they
 * have sent a write or a linearizable read to the follower, or they watch keys
 * there. Other reads of a follower can be older by COMMIT_DELAY_MS.
 *
 * A follower that is a quorum together with its leader saves a round trip if
 * the leader announces its stored entries [raft-rules FC-1]. This costs a
 * message, and reads must wait for announced entries. Therefore a follower
 * requests announcements only while its clients write or watch, and only if its
 * leader is distant. Releases up to 0.5 neither make nor heed such requests.
 *
 * Counterpart: none in etcd, which sends each commit index at once. */

#ifndef SRC_NODE_POLICY_COMMIT_DELAY_H
#define SRC_NODE_POLICY_COMMIT_DELAY_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* Long enough for a client in the same network to send its next request after
 * a response. */
#define COMMIT_DELAY_MS 2

/* Shortest round trip to a distant leader. */
#define DISTANT_US 1000

void commit_delay_release(struct raftnode *rn);

/* Return whether the MsgApp `m` is delayed. If so, `m` is empty afterwards. */
bool commit_delay_hold(struct raftnode *rn, struct raft_message *m);

/* Drop the delayed message to the receiver of `m`, if `m` has at least the same
 * commit index. */
void commit_delay_supersede(struct raftnode *rn, const struct raft_message *m);

/* Record whether clients of the member that has sent `m` wait for commits. */
void commit_delay_on_message(struct raftnode *rn, const struct raft_message *m);

/* Report in a follower's message whether its clients wait for commits, and
 * request announcements if they help. */
void commit_delay_on_send(const struct raftnode *rn, struct raft_message *m);

/* Announce the stored entries to the members that have requested it. */
void commit_delay_announce(struct raftnode *rn);

/* Stop delaying for a short time, because the leader or the term has changed.
 * Clients of any member may wait for the first commit of the new leader. */
void commit_delay_restart(struct raftnode *rn);

/* Send the delayed messages in the current step of raftnode_process. */
void commit_delay_end(struct raftnode *rn);

/* Send the delayed messages after commit_delay_end. */
void commit_delay_send(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_COMMIT_DELAY_H */
