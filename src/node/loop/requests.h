/* Requests of clients, from raftnode_submit to the response.
 *
 * A request (request.h) waits in the queues of proposals.h or reads.h. Entries
 * that a node proposes by itself go through propose.h. */

#ifndef SRC_NODE_LOOP_REQUESTS_H
#define SRC_NODE_LOOP_REQUESTS_H

#include "proto/raftpb.h"

struct raftnode;
struct request;

/* Queue a read of the node itself, which the state machine does not check. Does
 * nothing if too many reads are waiting. */
void requests_add_own_read(struct raftnode *rn, struct request *req);

/* End the requests whose deadline has passed. If the disk hangs, also refuse
 * waiting ones, so that clients use another member. */
void requests_expire(struct raftnode *rn);

/* Called after an entry of `term` was applied. Repeats the requests of earlier
 * terms that are certainly lost, and ends the others with
 * ERR_OUTCOME_UNKNOWN. */
void requests_repeat_lost(struct raftnode *rn, uint64_t term);

/* Called when a snapshot of `term` has replaced the log. Ends the requests of
 * earlier terms with ERR_OUTCOME_UNKNOWN. */
void requests_end_unknown(struct raftnode *rn, uint64_t term);

/* Check the connection to the leader. Returns false, and lets proposals wait,
 * for a short time after it was lost. Call this before proposing, and once per
 * tick. */
bool requests_watch_leader(struct raftnode *rn);

/* Add the current term to this node's proposal, so that only the leader of that
 * term accepts it. */
void requests_bind(const struct raftnode *rn, struct raft_message *m);

/* Return whether the proposal `m` is for another leader or term. */
bool requests_is_late(const struct raftnode *rn, const struct raft_message *m);

/* Propose the queued requests, and request a ReadIndex for the queued reads.
 * All of them stay queued while there is no leader. */
void requests_flush(struct raftnode *rn);

/* Process the requests that waited until this node caught up with the
 * leader, and the questions of other members (answers.h). */
void requests_finish_reads(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_REQUESTS_H */
