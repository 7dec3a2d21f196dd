/* Logs each change of leader for the operator: who leads now, who led before,
 * and how long writes had to wait in between. */

#ifndef SRC_NODE_LOOP_LEADER_CHANGE_LOG_H
#define SRC_NODE_LOOP_LEADER_CHANGE_LOG_H

#include "src/base/member_name.h"

struct raftnode;

struct leader_log {
    uint64_t leader; /* the last leader that we have known, or 0 */
    /* We keep the leader's name, because the member may be removed before a
     * successor is elected. */
    struct member_name name;
    /* The last tick at which we knew that the leader was working. Writes start
     * to wait as soon as a leader fails, which can be long before we give up on
     * it. */
    uint64_t heard_at;
};

/* Log that rn->soft.lead has changed. */
void leader_log_change(struct raftnode *rn);

#endif /* SRC_NODE_LOOP_LEADER_CHANGE_LOG_H */
