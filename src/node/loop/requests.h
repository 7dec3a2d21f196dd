/* Handles client requests from raftnode_submit until their response.
 *
 * A request (request.h) waits in the queues of proposals.h or read_index.h.
 * Entries that the node proposes for its own purposes go through propose.h
 * instead. */

#ifndef SRC_NODE_LOOP_REQUESTS_H
#define SRC_NODE_LOOP_REQUESTS_H

#include "proto/raftpb.h"

struct raftnode;
struct request;

/* Queue a read that the node makes for itself. Unlike a client's read, it skips
 * machine.check(). Does nothing if too many reads are waiting. */
void requests_add_own_read(struct raftnode *rn, struct request *req);

/* End the requests whose deadline has passed. If our disk hangs, we also refuse
 * requests that are still waiting, so that their clients try another member. */
void requests_expire(struct raftnode *rn);

/* Call this after applying an entry of `term`. Proposals from earlier terms
 * will never be applied now. We propose them again if that is safe, and
 * otherwise end them with ERR_OUTCOME_UNKNOWN. */
void requests_repeat_lost(struct raftnode *rn, uint64_t term);

/* Call this when a snapshot of `term` has replaced the log. We cannot tell
 * whether it includes our proposals from earlier terms, so we end them with
 * ERR_OUTCOME_UNKNOWN. */
void requests_end_unknown(struct raftnode *rn, uint64_t term);

/* Check our connection to the leader. For a short time after we lose it, we
 * return false and let proposals wait for a reconnect. Call this before
 * proposing, and once per tick. */
bool requests_watch_leader(struct raftnode *rn);

/* If `m` is our own proposal, add the current term to it. Only the leader of
 * that term will then accept it. */
void requests_bind(const struct raftnode *rn, struct raft_message *m);

/* Return whether the proposal `m` is bound to a term in which we do not lead.
 * The caller must then drop it. */
bool requests_is_late(const struct raftnode *rn, const struct raft_message *m);

/* Propose the queued requests, and request a ReadIndex for the queued reads.
 * All of them stay queued while there is no leader. */
void requests_flush(struct raftnode *rn);

/* Continue the requests whose read index we have now applied. Also send the
 * answers that other members are waiting for (leader_answers.h). */
void requests_finish_reads(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_REQUESTS_H */
