/* Answers of the leader to the questions of other members, for example how long
 * a lease still lasts. reads.h has the format.
 *
 * An answer comes from the leader's state machine, which may lack a write that
 * a follower has already confirmed to its client. The leader therefore holds
 * the response until it has applied the index of the read, as it does for the
 * reads of its own clients [raft-rules FC-6]. */

#ifndef SRC_NODE_LOOP_ANSWERS_H
#define SRC_NODE_LOOP_ANSWERS_H

#include "proto/raftpb.h"

struct raftnode;

/* Add the answer to `m`, a MsgReadIndexResp, if its read has a question.
 * Returns whether `m` can be sent now. Otherwise this function takes `m` over,
 * and leaves it empty. */
bool answers_fill_in(struct raftnode *rn, struct raft_message *m);

/* Send the held responses whose index is applied now. */
void answers_send_held(struct raftnode *rn);

void answers_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_ANSWERS_H */
