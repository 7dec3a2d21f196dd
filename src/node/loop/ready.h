/* Does the work that raft has prepared: sends messages, writes entries to disk
 * and applies them. Raft calls a list of such work a Ready. */

#ifndef SRC_NODE_LOOP_READY_H
#define SRC_NODE_LOOP_READY_H

#include "src/base/common.h"

struct raftnode;

/* Take the next Ready, the list of work that raft has prepared. Do this work
 * now, or queue it. Call this only if raft has a Ready. */
void ready_process(struct raftnode *rn);

/* Submit the queued appends as one write. Returns whether there was anything to
 * do. */
bool ready_begin_write(struct raftnode *rn);

/* Finish a completed write: put its entries into the log in memory, and deliver
 * its responses. */
void ready_finish_write(struct raftnode *rn);

/* Apply some of the committed entries that are waiting. Returns false if none
 * can be applied now. */
bool ready_apply(struct raftnode *rn);

void ready_release(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_READY_H */
