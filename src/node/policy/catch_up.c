/* Checks whether a follower has caught up (see catch_up.h). We submit an
 * ordinary linearizable read, and repeat it until it succeeds. */

#include "src/node/policy/catch_up.h"

#include "src/node/loop/requests.h"
#include "src/node/state.h"

static void on_compared(struct request *req, int rc)
{
    struct catch_up *c = container_of(req, struct catch_up, read);

    c->is_done = rc == 0; /* if not, catch_up_step tries again */
    c->has_snapshot |= c->is_done;
}

void catch_up_init(struct raftnode *rn)
{
    request_init(&rn->comparison.read, REQUEST_READ, on_compared);
}

void catch_up_repeat(struct raftnode *rn)
{
    catch_up_stop(rn);
    rn->comparison.is_done = false;
    /* A new leader has all committed entries. */
    rn->comparison.has_snapshot |= core_state(rn).soft.role == RAFT_LEADER;
}

void catch_up_on_snapshot(struct raftnode *rn)
{
    catch_up_repeat(rn);
    rn->comparison.has_snapshot = false;
}

void catch_up_step(struct raftnode *rn)
{
    struct catch_up *c = &rn->comparison;

    if (!catch_up_is_good(rn) && c->read.stage == REQUEST_IDLE &&
        rn->soft.lead != RAFT_NONE && !rn->is_draining &&
        !rn->membership.is_joining) {
        requests_add_own_read(rn, &c->read);
    }
}

void catch_up_stop(struct raftnode *rn)
{
    if (rn->comparison.read.stage != REQUEST_IDLE) {
        raftnode_cancel(rn, &rn->comparison.read);
    }
}

bool catch_up_is_good(const struct raftnode *rn)
{
    return raftnode_is_leader(rn) || rn->comparison.is_done;
}

/* We do not compare while we are joining or stopping, so writes would wait
 * forever if we held them back then. */
bool catch_up_holds_writes(const struct raftnode *rn)
{
    return !raftnode_is_leader(rn) && !rn->comparison.has_snapshot &&
           !rn->membership.is_joining && !rn->is_draining;
}
