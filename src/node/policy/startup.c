/* Holds requests while the node is starting (see startup.h). We do not store
 * which steps are done. lacks_step works that out from the node's state each
 * time. */

#include "src/node/policy/startup.h"

#include "src/node/loop/requests.h"
#include "src/node/state.h"

/* How long we wait for other members. This is shorter than a client's usual
 * timeout, so that the client is still there to hear why we refuse. */
#define PATIENCE_MS 2000
/* This long after the start, we no longer report that we are catching up. */
#define CATCH_UP_MS 300000

static bool is_patient(const struct raftnode *rn, uint64_t since)
{
    return (rn->now - since) * rn->cfg.tick_ms < PATIENCE_MS;
}

static bool lacks_members(const struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        if (!raftnode_is_connected(rn, roster_at(&rn->roster, i).id)) {
            return true;
        }
    }
    return false;
}

static bool lacks_level(const struct raftnode *rn)
{
    const struct membership *m = &rn->membership;

    return m->identity.level < CLUSTER_LEVEL_COMMANDS &&
           (m->logged.level >= CLUSTER_LEVEL_COMMANDS || m->is_joining);
}

static bool lacks_step(const struct raftnode *rn, enum startup_step step)
{
    const char *why;

    switch (step) {
    case STARTUP_LOG:
        return !raftnode_is_up_to_date(rn, &why);
    case STARTUP_LEADER:
        return rn->soft.lead == RAFT_NONE || rn->applying.term < rn->term;
    case STARTUP_LEVEL:
        return lacks_level(rn);
    case STARTUP_MEMBERS:
        return lacks_members(rn);
    case STARTUP_CLOCKS:
        return rn->machine.lacks_clocks(rn->machine.ctx);
    case STARTUP_VOTE:
        return raftnode_is_learner(rn, rn->id) && !raftnode_is_copy(rn, rn->id);
    case STARTUP_SNAPSHOT:
        return rn->take.is_wanted;
    }
    UNREACHABLE();
}

static unsigned lacks_of(const struct raftnode *rn, unsigned steps)
{
    unsigned lacks = 0;

    for (unsigned step = 1; step <= steps; step <<= 1) {
        if ((steps & step) != 0 && lacks_step(rn, (enum startup_step)step)) {
            lacks |= step;
        }
    }
    return lacks;
}

unsigned startup_lacks(const struct raftnode *rn)
{
    return lacks_of(rn, 2 * STARTUP_SNAPSHOT - 1);
}

bool startup_awaits(const struct raftnode *rn, unsigned needs)
{
    const char *why;

    /* Joining can take a long time, and clients are better off trying another
     * node. So after PATIENCE_MS, we only keep waiting for STARTUP_LEVEL. */
    if (!raftnode_has_cluster_state(rn, &why) && !is_patient(rn, 0)) {
        needs &= STARTUP_LEVEL;
    }
    if (rn->startup.is_over) {
        needs &= STARTUP_LOG | STARTUP_LEVEL;
    }
    return lacks_of(rn, needs) != 0;
}

bool startup_awaits_clocks(const struct raftnode *rn, uint64_t since)
{
    return is_patient(rn, since) && rn->now - since < rn->cfg.election_ticks &&
           lacks_step(rn, STARTUP_CLOCKS);
}

bool startup_holds_writes(const struct raftnode *rn)
{
    const struct startup *s = &rn->startup;

    if (!raftnode_is_leader(rn)) {
        return false;
    }
    return s->first_leader == RAFT_NONE
               ? startup_awaits_clocks(rn, rn->now)
               : s->first_leader == rn->id &&
                     startup_awaits_clocks(rn, s->led_at);
}

bool startup_is_behind(const struct raftnode *rn)
{
    return rn->applied < rn->applying.recovered ||
           (rn->soft.lead == RAFT_NONE
                ? is_patient(rn, 0)
                : !catch_up_is_good(rn) &&
                      rn->now * rn->cfg.tick_ms < CATCH_UP_MS);
}

void startup_hold(struct raftnode *rn, struct request *req, unsigned needs,
                  request_cb *cb)
{
    ASSERT(needs != 0);
    request_init(req, REQUEST_READ, cb);
    req->needs = (uint8_t)needs;
    raftnode_submit(rn, req);
}

void startup_step(struct raftnode *rn)
{
    struct startup *s = &rn->startup;
    struct list held;
    struct list *it;

    if (s->first_leader == RAFT_NONE) {
        s->first_leader = rn->soft.lead;
        s->led_at = rn->now;
    }
    if (s->first_leader != RAFT_NONE && !s->is_over) {
        s->is_over = !is_patient(rn, s->led_at) ||
                     lacks_of(rn, STARTUP_LOG | STARTUP_LEADER |
                                      STARTUP_MEMBERS | STARTUP_CLOCKS) == 0;
    }
    if (s->n_held == 0) {
        return;
    }
    /* A callback may cancel any other request, so we cannot iterate over the
     * list. We pop its first element each time instead. */
    list_init(&held);
    list_splice(&held, &s->held);
    while ((it = list_pop_front(&held)) != nullptr) {
        struct request *req = container_of(it, struct request, link);

        list_push_back(&s->held, it);
        if (!startup_awaits(rn, req->needs)) {
            raftnode_finish(rn, req, 0);
        }
    }
}
