/* The functions of this folder that the Ready loop calls.
 *
 * This folder has the rules about members: who may join, when a new member
 * votes, at which URL it is dialed, how a cluster gets its id, and when a
 * removed node may stop. It is part of the node, and shares the node's state.
 *
 * Five fields of struct raftnode describe the members:
 *
 *   raw          voters and learners, and how much of the log each member has.
 *                src/raft updates it.
 *   conf_state   voters and learners at the applied index
 *   roster       URLs and names of all members, and ids of removed ones
 *   membership   id of the cluster, and whether this node is joining or leaving
 *   members      what only this folder uses
 *
 * The members in `raw` can be newer than those in `conf_state`, for example if
 * raft has accepted a snapshot that the node has not applied yet. */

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

/* Check the recovered data in `found`, before the node uses it. *founding is
 * NULL, or an entry for the log of a new cluster. The caller owns the entry.
 * Returns ERR_INVALID if the data belongs to another cluster, or -errno if a
 * file cannot be read or written. */
int members_start(struct raftnode *rn, struct raftnode_recovered *found,
                  struct raft_entry **founding, struct errmsg *em);

/* Do the periodic work. Called once per tick. */
void members_tick(struct raftnode *rn);

/* Do the work that cannot wait for a tick. Called in each step of the loop,
 * before the requests of clients are proposed. */
void members_step(struct raftnode *rn);

/* Compare --cluster with the recorded URLs, once all recovered entries are
 * applied. The node fails if --cluster has none of these URLs. */
void addresses_check(struct raftnode *rn);

/* --- changes that clients request at this node --- */

/* Return whether to propose the change. If not, *rc is the outcome of the
 * request. */
bool membership_check(struct raftnode *rn, struct request *req, int *rc);

/* Return whether the change must wait (majority_holds, learners_hold). */
bool membership_holds(const struct raftnode *rn, const struct request *req);

/* --- changes that other members forward --- */

/* Return whether every node can apply the change in `e`. While another change
 * is pending, only the form of `e` is checked, so check again afterwards. */
bool membership_can_apply(const struct raftnode *rn,
                          const struct raft_entry *e);

/* Return whether the change in `e` must wait while a new leader detects which
 * voters run. */
bool majority_awaits(const struct raftnode *rn, const struct raft_entry *e);

/* Return the entry to propose for `e`, which the caller owns: `e` itself, a
 * corrected copy, or only an error message for the client. */
struct raft_entry *members_filter_change(struct raftnode *rn,
                                         struct raft_entry *e);

/* --- the log and snapshots --- */

/* Update the id and the level of the cluster when `entries` are durable. */
void identity_logged(struct raftnode *rn, struct raft_entry *const *entries,
                     size_t n);

/* Result of members_apply if a change has added an id that was a member
 * already. That is a success unless request.is_new is set. */
#define MEMBER_EXISTED 1

/* Apply a committed change. Stores the id of its request in *id, and returns
 * the result of that request. */
int members_apply(struct raftnode *rn, const struct raft_entry *e,
                  uint64_t *id);

/* Replace the members by those in `snap`, or save them in `snap`. */
void members_restore(struct raftnode *rn, const struct raft_snapshot *snap);
void members_save(const struct raftnode *rn, struct raft_snapshot *snap);

/* --- messages --- */

/* Remove from a message what a joining node must not accept yet, such as
 * uncommitted entries. Returns false if the whole message must be dropped. */
bool joining_screen(struct raftnode *rn, struct raft_message *m);

/* Promote a learner if its message shows that it can vote and has caught up.
 * Only a leader does this. */
void learners_on_message(struct raftnode *rn, const struct raft_message *m);

/* Propose the entry that ends joining again at the next tick, because a message
 * to the leader was lost. A new node can receive messages of the leader before
 * it can send any. */
void joining_on_loss(struct raftnode *rn);

/* Return whether the message of a peer may count (admission.h). */
bool admission_screen(struct raftnode *rn, const struct raft_message *m);

#endif /* SRC_NODE_MEMBERS_HOOKS_H */
