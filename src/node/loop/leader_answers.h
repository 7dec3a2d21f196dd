/* Lets the leader answer questions from other members, for example how long a
 * lease still lasts. A question travels inside a ReadIndex request
 * (read_index.h).
 *
 * The answer comes from the leader's state machine. That may not yet have
 * applied a write which a follower has already confirmed to its client. So the
 * leader holds the response back until it has applied the read index, just as
 * it does for its own clients [raft-rules FC-6]. */

#ifndef SRC_NODE_LOOP_LEADER_ANSWERS_H
#define SRC_NODE_LOOP_LEADER_ANSWERS_H

#include "proto/raftpb.h"

struct raftnode;

/* If the MsgReadIndexResp `m` responds to a question, add the answer to it.
 * Returns true if the caller can send `m` now. Otherwise we take over the
 * message, and leave `m` empty. */
bool answers_fill_in(struct raftnode *rn, struct raft_message *m);

/* Send the responses that we held back, if we have now applied their index. */
void answers_send_held(struct raftnode *rn);

void answers_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_LEADER_ANSWERS_H */
