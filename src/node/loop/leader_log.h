/* Tells the operator who leads, whom that member has replaced, and how long
 * writes had to wait for it. */

#ifndef SRC_NODE_LOOP_LEADER_LOG_H
#define SRC_NODE_LOOP_LEADER_LOG_H

#include "src/base/member_name.h"

struct raftnode;

struct leader_log {
    uint64_t leader; /* the last leader that we have known, or 0 */
    /* We keep its name, because it may be removed before it has a successor. */
    struct member_name name;
    /* The last tick at which we knew that it worked. Writes begin to wait when
     * a leader fails, which can be long before we give up on it. */
    uint64_t heard_at;
};

/* Log that rn->soft.lead has changed. */
void leader_log_change(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_LEADER_LOG_H */
