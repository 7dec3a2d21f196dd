/* Decides how soon followers learn of a commit. We tell them late if none of
 * their clients is waiting, and early if clients are waiting at a distant
 * follower.
 *
 * After each commit, raft sends the new commit index to every follower, in a
 * MsgApp without entries. The leader has to write this message, and the
 * follower has to wake up for it. But the next write usually follows soon, and
 * its MsgApp carries the commit index too. So we delay an empty MsgApp for up
 * to COMMIT_DELAY_MS, and drop it if another message delivers the commit index
 * first. To raft, this just looks like a slow network.
 *
 * We delay nothing while the follower has clients that wait for a commit. These
 * are clients that sent it a write or a linearizable read, or that watch keys
 * there. Other reads at a follower can be up to COMMIT_DELAY_MS more out of
 * date.
 *
 * If a follower and the leader together form a quorum, the follower can commit
 * an entry by itself once it knows that the leader has stored it. The leader
 * tells it so in an "announcement", which saves a round trip [raft-rules FC-1].
 * This costs a message, and reads must wait for announced entries. So a
 * follower only asks for announcements while its clients write or watch, and
 * only if the leader is far away. Go nodes neither make nor honor such
 * requests.
 *
 * Counterpart: none in etcd, which sends each commit index at once. */

#ifndef SRC_NODE_POLICY_COMMIT_DELAY_H
#define SRC_NODE_POLICY_COMMIT_DELAY_H

#include "src/base/common.h"

struct raft_message;
struct raftnode;

/* The longest time that we hold back a commit index. It gives a client on the
 * same network enough time to send its next request. */
#define COMMIT_DELAY_MS 2

/* We consider the leader distant if a round trip to it takes at least this many
 * microseconds. */
#define DISTANT_US 1000

void commit_delay_release(struct raftnode *rn);

/* Delay the MsgApp `m` if possible. If we return true, we have taken over the
 * message, and `m` is empty. */
bool commit_delay_hold(struct raftnode *rn, struct raft_message *m);

/* Call this before sending `m`. If we are delaying a message to the same
 * member, and `m` delivers its commit index anyway, we drop the delayed
 * message. */
void commit_delay_supersede(struct raftnode *rn, const struct raft_message *m);

/* Check whether `m` shows that its sender has clients waiting for a commit, and
 * remember that. */
void commit_delay_on_message(struct raftnode *rn, const struct raft_message *m);

/* Call this on a follower before sending `m`. We mark the message if our
 * clients wait for commits, and ask for announcements if they would help. */
void commit_delay_on_send(const struct raftnode *rn, struct raft_message *m);

/* Tell the followers that have asked for announcements which entries we have
 * stored. */
void commit_delay_announce(struct raftnode *rn);

/* Call this when the leader or the term has changed. We then delay nothing for
 * a short time, because clients of any member may be waiting for the new
 * leader's first commit. */
void commit_delay_restart(struct raftnode *rn);

/* Stop waiting, so that the delayed messages go out in the current step of
 * raftnode_process. */
void commit_delay_end(struct raftnode *rn);

/* Send the delayed messages. Call this only after commit_delay_end. */
void commit_delay_send(struct raftnode *rn);

#endif /* SRC_NODE_POLICY_COMMIT_DELAY_H */
