/* Delay of messages that only send a new commit index. commit_delay.h has the
 * reasons.
 *
 * The timer starts with the first message that is kept, and is not stopped. If
 * messages that were sent have replaced all kept ones, the next start() moves
 * the timer. If it expires first, it must not end the delay of the messages
 * that are kept later in the same turn. */

#include "src/node/policy/commit_delay.h"

#include "proto/message_extras.h"
#include "src/base/alloc.h"
#include "src/node/state.h"

void commit_delay_release(struct raftnode *rn)
{
    xfree(rn->commit_delay.kept);
}

/* --- members with clients that wait for a commit --- */

void commit_delay_on_message(struct raftnode *rn, const struct raft_message *m)
{
    /* If clients still watch keys, another MsgHeartbeatResp arrives before. */
    uint64_t until = rn->now + 1 + (uint64_t)rn->cfg.heartbeat_ticks;

    if (m->type == RAFT_MSG_PROP || m->type == RAFT_MSG_READ_INDEX ||
        (m->type == RAFT_MSG_HEARTBEAT_RESP &&
         heartbeat_resp_has_watchers(m))) {
        roster_set_awaits_commit(&rn->roster, m->from, until);
        if (m->type != RAFT_MSG_READ_INDEX &&
            message_requests_announcements(m)) {
            roster_set_announce_until(&rn->roster, m->from, until + 1);
            rn->commit_delay.announce_until = until + 1;
        }
    }
    if (m->type == RAFT_MSG_READ_INDEX) {
        commit_delay_end(rn);
    }
}

void commit_delay_request(const struct raftnode *rn, struct raft_message *m)
{
    message_set_requests_announcements(
        m, m->from == rn->id && rn->peers.round_trip_us != NULL &&
               rn->peers.round_trip_us(rn->peers.ctx, m->to) >= DISTANT_US);
}

void commit_delay_announce(struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member member = roster_at(&rn->roster, i);

        if (rn->now < member.announce_until) {
            rawnode_announce_stored(rn->raw, member.id);
        }
    }
}

/* --- messages of the leader --- */

/* Raft sends new entries to a member even if a kept message is a probe, so the
 * delay of a probe holds nothing back. */
static bool may_be_kept(const struct raftnode *rn, const struct raft_message *m)
{
    return rn->cfg.commit_timer.start != NULL && m->type == RAFT_MSG_APP &&
           m->entries.len == 0 && rn->now >= rn->commit_delay.begins_at &&
           !rn->is_draining &&
           !roster_awaits_commit(&rn->roster, m->to, rn->now);
}

/* Drop the kept message to the receiver of `m` if `m` also has its commit
 * index. */
static void drop_replaced(struct commit_delay *d, const struct raft_message *m)
{
    for (size_t i = 0; i < d->n; i++) {
        if (d->kept[i].to == m->to && d->kept[i].commit <= m->commit) {
            d->kept[i] = d->kept[--d->n];
            return;
        }
    }
}

bool commit_delay_keep(struct raftnode *rn, struct raft_message *m)
{
    struct commit_delay *d = &rn->commit_delay;
    bool has_begun = d->n > 0; /* `m` may replace the only kept message */

    if (m->type == RAFT_MSG_APP || m->type == RAFT_MSG_HEARTBEAT) {
        drop_replaced(d, m);
    }
    if (!may_be_kept(rn, m)) {
        return false;
    }
    if (!has_begun) {
        rn->cfg.commit_timer.start(rn->cfg.commit_timer.ctx, COMMIT_DELAY_MS);
    }
    d->kept = xgrow(d->kept, &d->cap, d->n + 1, sizeof(*d->kept));
    d->kept[d->n] = *m;
    d->kept[d->n++].entries = (struct raft_entries){0};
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

    if (d->is_over && d->n > 0) {
        rn->peers.send(rn->peers.ctx, d->kept, d->n);
        d->n = 0;
    }
    d->is_over = false;
}
