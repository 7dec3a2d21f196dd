/* Asks as few followers to confirm reads as a quorum needs (see read_quorum.h).
 *
 * Raft alone decides when a read is confirmed. We count the responses only to
 * choose whom to ask, so a mistake here can delay a read until the next tick,
 * but never make it stale. */

#include "src/node/policy/read_quorum.h"

#include "proto/message_extras.h"
#include "src/node/state.h"
#include "src/raft/quorum.h"

static struct read_quorum_member *member(const struct raftnode *rn, uint64_t id)
{
    struct follower *f = roster_follower(&rn->roster, id);

    return f == nullptr ? nullptr : &f->read_quorum;
}

/* --- choosing the followers --- */

/* Return how many followers form a quorum with us. A leader that is being
 * removed has no vote itself. */
static size_t followers_needed(const struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;

    return voters->n / 2 + !id_set_contains(voters, rn->id);
}

/* Return whether a quorum is ahead of a response that confirmed the position
 * `confirmed`, and came at `arrival`. A voter is ahead if it has confirmed a
 * later read, or the same one earlier. */
static bool is_quorum_ahead_of(const struct raftnode *rn, uint64_t confirmed,
                               uint64_t arrival)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n = 0;

    for (size_t i = 0; i < voters->n; i++) {
        const struct read_quorum_member *v = member(rn, voters->ids[i]);

        n += v != nullptr && v->confirmed > 0 &&
             (v->confirmed > confirmed ||
              (v->confirmed == confirmed && v->arrival < arrival));
    }
    return n >= followers_needed(rn);
}

static bool is_confirmed(const struct raftnode *rn, uint64_t position)
{
    return is_quorum_ahead_of(rn, position, UINT64_MAX);
}

/* Return whether we can do without the response of member `id`. A learner's
 * response never counts. While the voters change through a joint configuration,
 * there are two quorums, and we simply ask everybody. */
static bool is_spare(const struct raftnode *rn, uint64_t id,
                     const struct read_quorum_member *to)
{
    if (rn->conf_state.voters_outgoing.n > 0) {
        return false;
    }
    return !id_set_contains(&rn->conf_state.voters, id) ||
           is_quorum_ahead_of(rn, to->confirmed, to->arrival);
}

void read_quorum_on_response(struct raftnode *rn, const struct raft_message *m)
{
    struct read_quorum_member *from = member(rn, m->from);
    uint64_t position = heartbeat_read_position(m);

    if (from != nullptr && m->term == rn->term && position > from->confirmed) {
        from->confirmed = position;
        from->arrival = ++rn->read_quorum.n_responses;
    }
}

/* --- holding heartbeats back --- */

static void time_newest_read(struct raftnode *rn)
{
    rn->read_quorum.timed = rn->read_quorum.newest;
    rn->cfg.read_timer.start(rn->cfg.read_timer.ctx, READ_QUORUM_DELAY_MS);
}

bool read_quorum_hold(struct raftnode *rn, struct raft_message *m)
{
    struct read_quorum *q = &rn->read_quorum;
    struct read_quorum_member *to = member(rn, m->to);
    uint64_t position = heartbeat_read_position(m);

    ASSERT(m->type == RAFT_MSG_HEARTBEAT);
    if (position == 0 || to == nullptr || rn->cfg.read_timer.start == nullptr) {
        return false;
    }
    to->has_held = !q->asks_all && is_spare(rn, m->to, to);
    if (!to->has_held) {
        return false;
    }
    to->held = *m;
    raft_message_release(m);
    q->newest = position;
    if (q->timed == 0) {
        time_newest_read(rn);
    }
    return true;
}

void read_quorum_on_sent(struct raftnode *rn, const struct raft_message *m,
                         size_t n)
{
    for (size_t i = 0; rn->read_quorum.asks_all && i < n; i++) {
        if (m[i].type == RAFT_MSG_HEARTBEAT &&
            heartbeat_read_position(&m[i]) != 0) {
            rn->read_quorum.asks_all = false;
        }
    }
}

void read_quorum_tick(struct raftnode *rn)
{
    rn->read_quorum.asks_all = true;
}

void read_quorum_restart(struct raftnode *rn)
{
    rn->read_quorum = (struct read_quorum){.asks_all = true};
}

/* --- asking the others --- */

void raftnode_on_read_timer(struct raftnode *rn)
{
    struct read_quorum *q = &rn->read_quorum;
    uint64_t timed = q->timed;

    q->timed = 0;
    if (timed == 0 || is_confirmed(rn, q->newest)) {
        return;
    }
    if (is_confirmed(rn, timed)) {
        time_newest_read(rn); /* only younger reads are waiting */
    } else {
        q->is_overdue = true;
    }
}

bool read_quorum_take_overdue(struct raftnode *rn, struct raft_message *out)
{
    struct read_quorum *q = &rn->read_quorum;

    for (size_t i = 0; q->is_overdue && i < roster_size(&rn->roster); i++) {
        struct read_quorum_member *to =
            member(rn, roster_at(&rn->roster, i).id);

        ASSERT(to != nullptr);
        if (to->has_held) {
            to->has_held = false;
            *out = to->held;
            return true;
        }
    }
    q->is_overdue = false;
    return false;
}
