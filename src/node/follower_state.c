/* Resets the leader's records of the members (follower_state.h), and tracks
 * when each member last responded. Several policies depend on that time. */

#include "src/node/follower_state.h"

#include "proto/message_extras.h"
#include "src/node/state.h"

void follower_begin(struct raftnode *rn, uint64_t id)
{
    struct follower *f = roster_follower(&rn->roster, id);

    ASSERT(f != nullptr);
    *f = (struct follower){
        .silent_since = rn->now,
        .stall.moved_at = rn->now,
        .stall.answered_at = rn->now,
        .stall.excused_at = rn->now,
    };
}

void followers_begin_term(struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        follower_begin(rn, roster_at(&rn->roster, i).id);
    }
}

void follower_on_message(struct raftnode *rn, const struct raft_message *m)
{
    if (m->type != RAFT_MSG_HEARTBEAT_RESP && m->type != RAFT_MSG_APP_RESP) {
        return;
    }
    struct follower *f = roster_follower(&rn->roster, m->from);
    if (f == nullptr || m->term != rn->term) {
        return;
    }
    f->has_responded = true;
    f->silent_since = rn->now;
    if (m->type == RAFT_MSG_HEARTBEAT_RESP) {
        f->is_joining = heartbeat_resp_is_joining(m);
    }
}

bool follower_responded_within(const struct raftnode *rn, uint64_t id,
                               uint64_t ticks)
{
    const struct follower *f = roster_follower(&rn->roster, id);

    return f != nullptr && f->has_responded &&
           rn->now - f->silent_since <= ticks;
}

bool follower_responded_after(const struct raftnode *rn, uint64_t id,
                              uint64_t tick)
{
    const struct follower *f = roster_follower(&rn->roster, id);

    return f != nullptr && f->has_responded && f->silent_since > tick;
}

uint64_t follower_silence(const struct raftnode *rn, uint64_t id)
{
    const struct follower *f = roster_follower(&rn->roster, id);

    ASSERT(f != nullptr);
    return rn->now - f->silent_since;
}

bool follower_is_joining(const struct raftnode *rn, uint64_t id)
{
    const struct follower *f = roster_follower(&rn->roster, id);

    return f != nullptr && f->is_joining;
}
