/* Lets src/seats decide when we tell a peer that its disk was set back
 * (rollback.c). The peer then gives up its vote for good. That is needless if
 * all voters are running, and one of them still has the entries. */

#ifndef SRC_NODE_MEMBERS_ROLLBACK_H
#define SRC_NODE_MEMBERS_ROLLBACK_H

#include "src/base/common.h"

struct raftnode;

/* Return the highest committed index that the member `id` has reported, even
 * before our last start. Returns 0 if we know of none. */
uint64_t rollback_position_of(const struct raftnode *rn, uint64_t id);

/* Leave the positions of our peers out of our hellos, or send them again. A new
 * node sends them. */
void rollback_withhold(struct raftnode *rn, bool withholds);

/* Forget that the log of the member `id` has been longer than it is now. */
void rollback_excuse(struct raftnode *rn, uint64_t id);

#endif /* SRC_NODE_MEMBERS_ROLLBACK_H */
