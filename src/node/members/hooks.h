/* The functions through which the Ready loop calls into src/node/members.
 *
 * This folder has the rules about members: who may join, when a new member
 * votes, at which URL we dial it, how a cluster gets its id, and when a removed
 * node may stop. It is part of the node, and shares the node's state.
 *
 * Five fields of struct raftnode describe the members:
 *
 *   raw          voters and learners, and how much of the log each member has.
 *                src/raft updates it.
 *   conf_state   voters and learners at the applied index
 *   roster       URLs and names of all members, and ids of removed ones
 *   membership   id of the cluster, and whether this node is joining or leaving
 *   members      private state of this folder
 *
 * `raw` can be ahead of `conf_state`, for example if raft has accepted a
 * snapshot that we have not applied yet. */

#ifndef SRC_NODE_MEMBERS_HOOKS_H
#define SRC_NODE_MEMBERS_HOOKS_H

#include "proto/raftpb.h"
#include "src/base/err.h"

struct raftnode;
struct raftnode_recovered;
struct request;

/* --- the life of a node --- */

void members_init(struct raftnode *rn);
void members_release(struct raftnode *rn);

/* Check the data that we read from disk (`found`) before the node uses it. If
 * we are founding a cluster, *founding may be set to an entry that the caller
 * owns and must add to the new log. Otherwise it is NULL.
 *
 * Returns ERR_INVALID if the data belongs to another cluster or was set back,
 * or -errno if a file cannot be read or written. */
int members_start(struct raftnode *rn, struct raftnode_recovered *found,
                  struct raft_entry **founding, struct errmsg *em);

/* Do the periodic work. Called once per tick. */
void members_tick(struct raftnode *rn);

/* Do the work that cannot wait for a tick. Called in each step of the loop,
 * before the requests of clients are proposed. */
void members_step(struct raftnode *rn);

/* Compare --cluster with the URLs in our data, as soon as we have applied the
 * log after a start. The node fails if they have no URL in common. */
void addresses_check(struct raftnode *rn);

/* --- changes that clients request at this node --- */

/* Check a client's request to change the members. Returns true if it should be
 * proposed. Otherwise, finish the request with the result *rc. */
bool membership_check(struct raftnode *rn, struct request *req, int *rc);

/* Return whether a requested change has to wait. A new leader first finds out
 * which voters are running, and removing a voter may have to wait until a
 * learner is promoted. */
bool membership_holds(const struct raftnode *rn, const struct request *req);

/* --- changes that other members forward --- */

/* Return whether every node will be able to apply the change in `e`. While an
 * earlier change is pending, we can only check that `e` is well-formed, so call
 * this again afterwards. */
bool membership_can_apply(const struct raftnode *rn,
                          const struct raft_entry *e);

/* Return whether the change in `e` has to wait, because we have just become
 * leader and do not know yet which voters are running. */
bool majority_awaits(const struct raftnode *rn, const struct raft_entry *e);

/* Decide what to propose for the forwarded change `e`. The result is `e`
 * itself, a corrected copy, or an entry that only carries a refusal back to the
 * client. The caller owns a reference to the result. */
struct raft_entry *members_filter_change(struct raftnode *rn,
                                         struct raft_entry *e);

/* --- the log and snapshots --- */

/* Call this when `entries` have been written to the log. They may change the
 * cluster id or level that we send to our peers. */
void identity_logged(struct raftnode *rn, struct raft_entry *const *entries,
                     size_t n);

/* members_apply returns this if a change added a member that already existed.
 * The request still succeeds, unless request.is_new is set. */
#define MEMBER_EXISTED 1

/* Apply a committed membership change. Sets *id to the id of the request that
 * proposed it, and returns the result for that request. */
int members_apply(struct raftnode *rn, const struct raft_entry *e,
                  uint64_t *id);

/* Load the list of members from a snapshot, or store it in one. */
void members_restore(struct raftnode *rn, const struct raft_snapshot *snap);
void members_save(const struct raftnode *rn, struct raft_snapshot *snap);

/* --- messages --- */

/* Filter a message that we receive while joining. We strip what we must not
 * accept yet, such as uncommitted entries. Returns false if the whole message
 * must be dropped. */
bool join_guard_screen(struct raftnode *rn, struct raft_message *m);

/* If we are the leader and `m` shows that a learner has caught up, propose to
 * make it a voter. */
void learners_on_message(struct raftnode *rn, const struct raft_message *m);

/* Call this when a message to the leader was lost. If we are joining, we then
 * repeat our proposal at the next tick. Such losses are normal, because a new
 * node can hear from the leader before it can send anything. */
void join_guard_on_loss(struct raftnode *rn);

/* Record that our log had once reached the index `reached`, so that the node
 * does not start again with a shorter one. The caller then stops the node. */
void rollback_note(struct raftnode *rn, uint64_t reached);

/* Return whether to process a peer's message, although our disk may have been
 * rolled back. This can stop the node. */
bool rollback_screen(struct raftnode *rn, const struct raft_message *m);

/* Return whether to process a peer's message. We drop it if we have not
 * verified that the peer shares our history (history_admission.h). */
bool admission_screen(struct raftnode *rn, const struct raft_message *m);

#endif /* SRC_NODE_MEMBERS_HOOKS_H */
