/* Logs changes of leader (see leader_change_log.h). Other programs search the
 * log for these lines, so keep their wording up to the term number. */

#include "src/node/loop/leader_change_log.h"

#include "src/node/events.h"
#include "src/node/state.h"

/* Return how many seconds we were unable to get writes committed, rounded up to
 * tenths. We can only count ticks, so the result is at least one tick. */
static double seconds_without_leader(const struct raftnode *rn)
{
    const struct leader_log *l = &rn->leader_log;
    uint64_t since = l->leader == rn->id ? rn->last.led : l->heard_at;
    uint64_t ms = max_u64(rn->now - since, 1) * rn->cfg.tick_ms;
    uint64_t tenths = (ms + 99) / 100;

    return (double)tenths / 10;
}

static void log_successor(struct raftnode *rn, const char *name)
{
    const struct leader_log *l = &rn->leader_log;
    bool is_same = l->leader == rn->soft.lead;
    double waited = seconds_without_leader(rn);

    log_info(rn->lg,
             "leader is %s at term %" PRIu64
             ", %s%s; writes at this node waited about %.1f s",
             name, rn->term, is_same ? "as before" : "in place of ",
             is_same ? "" : l->name.text, waited);
    events_record(rn, EVENT_WRITES, "writes waited about %.1f s for a leader",
                  waited);
}

void leader_log_change(struct raftnode *rn)
{
    if (rn->soft.lead == RAFT_NONE) {
        log_info(rn->lg, "no leader is known at term %" PRIu64, rn->term);
        return;
    }
    struct member_name name = raftnode_name(rn, rn->soft.lead);

    if (rn->leader_log.leader == RAFT_NONE) {
        log_info(rn->lg, "leader is %s at term %" PRIu64, name.text, rn->term);
    } else {
        log_successor(rn, name.text);
    }
    rn->leader_log = (struct leader_log){
        .leader = rn->soft.lead, .name = name, .heard_at = rn->now};
}
