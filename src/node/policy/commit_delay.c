/* Delays messages that only carry a new commit index (see commit_delay.h).
 *
 * All delayed messages share one timer. We start it when the first message is
 * delayed, and never stop it. So it can expire after all delayed messages have
 * been dropped. We must ignore it then, or it would cut short the delay of the
 * next message. */

#include "src/node/policy/commit_delay.h"

#include "proto/message_extras.h"
#include "src/base/alloc.h"
#include "src/node/state.h"

void commit_delay_release(struct raftnode *rn)
{
    xfree(rn->commit_delay.delayed);
}

/* --- members with clients that wait for a commit --- */

/* Remember for a short time that the member `id` has clients waiting for
 * commits. If they watch keys, each MsgHeartbeatResp extends that time before
 * it runs out. */
static void record_clients(struct raftnode *rn, uint64_t id,
                           bool requests_announcements)
{
    struct follower *f = roster_follower(&rn->roster, id);
    uint64_t until = rn->now + (uint64_t)rn->cfg.heartbeat_ticks + 2;

    if (f == nullptr) {
        return;
    }
    f->awaits_commit_until = until;
    if (requests_announcements) {
        f->announce_until = until;
        rn->commit_delay.announce_until = until;
    }
}

void commit_delay_on_message(struct raftnode *rn, const struct raft_message *m)
{
    if (m->type == RAFT_MSG_READ_INDEX) {
        record_clients(rn, m->from, false);
        commit_delay_end(rn);
    } else if (m->type == RAFT_MSG_PROP ||
               (m->type == RAFT_MSG_HEARTBEAT_RESP &&
                heartbeat_resp_has_watchers(m))) {
        record_clients(rn, m->from, message_requests_announcements(m));
    }
}

static bool is_distant(const struct raftnode *rn, uint64_t leader)
{
    return rn->peers.round_trip_us != nullptr &&
           rn->peers.round_trip_us(rn->peers.ctx, leader) >= DISTANT_US;
}

void commit_delay_on_send(const struct raftnode *rn, struct raft_message *m)
{
    bool is_own = m->from == rn->id; /* false if we only forward it */

    if (m->type == RAFT_MSG_PROP) {
        message_set_requests_announcements(m, is_own && is_distant(rn, m->to));
    } else if (m->type == RAFT_MSG_READ_INDEX && is_own) {
        read_index_set_accepts_announced(m, rn->peers.round_trip_us != nullptr);
    } else if (m->type == RAFT_MSG_HEARTBEAT_RESP && rn->report.has_watchers) {
        heartbeat_resp_set_has_watchers(m, true);
        message_set_requests_announcements(m, is_distant(rn, m->to));
    }
}

void commit_delay_announce(struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;

        if (rn->now < roster_follower(&rn->roster, id)->announce_until) {
            rawnode_announce_stored(rn->raw, id);
        }
    }
}

/* --- messages of the leader --- */

/* Return whether we may delay the MsgApp `m`. We even delay an empty probe,
 * because raft does not wait for its response before sending new entries. */
static bool may_be_delayed(const struct raftnode *rn,
                           const struct raft_message *m)
{
    if (m->entries.len > 0 || rn->cfg.commit_timer.start == nullptr) {
        return false;
    }
    if (rn->now < rn->commit_delay.begins_at || rn->is_draining) {
        return false;
    }
    const struct follower *f = roster_follower(&rn->roster, m->to);

    return f == nullptr || rn->now >= f->awaits_commit_until;
}

void commit_delay_supersede(struct raftnode *rn, const struct raft_message *m)
{
    struct commit_delay *d = &rn->commit_delay;

    for (size_t i = 0; i < d->n; i++) {
        if (d->delayed[i].to == m->to && d->delayed[i].commit <= m->commit) {
            d->delayed[i] = d->delayed[--d->n];
            return;
        }
    }
}

bool commit_delay_hold(struct raftnode *rn, struct raft_message *m)
{
    struct commit_delay *d = &rn->commit_delay;
    bool is_timer_set = d->n > 0;

    ASSERT(m->type == RAFT_MSG_APP);
    commit_delay_supersede(rn, m);
    if (!may_be_delayed(rn, m)) {
        return false;
    }
    if (!is_timer_set) {
        rn->cfg.commit_timer.start(rn->cfg.commit_timer.ctx, COMMIT_DELAY_MS);
    }
    d->delayed = xgrow(d->delayed, &d->cap, d->n + 1, sizeof(*d->delayed));
    d->delayed[d->n] = *m;
    d->delayed[d->n++].entries = (struct raft_entries){};
    raft_message_release(m);
    return true;
}

void commit_delay_restart(struct raftnode *rn)
{
    struct commit_delay *d = &rn->commit_delay;

    d->n = 0; /* the messages belong to an earlier term */
    d->begins_at = rn->now + 2;
}

void commit_delay_end(struct raftnode *rn)
{
    rn->commit_delay.is_over = true;
}

void raftnode_on_commit_timer(struct raftnode *rn)
{
    if (rn->commit_delay.n > 0) {
        commit_delay_end(rn);
    }
}

void commit_delay_send(struct raftnode *rn)
{
    struct commit_delay *d = &rn->commit_delay;

    ASSERT(d->is_over);
    if (d->n > 0) {
        rn->peers.send(rn->peers.ctx, d->delayed, d->n);
        d->n = 0;
    }
    d->is_over = false;
}
