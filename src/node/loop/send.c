/* Looks at each outgoing message before it goes to the transport. We may drop
 * it, delay it, or add information to it. */

#include "src/node/loop/send.h"

#include "proto/message_extras.h"
#include "src/node/loop/leader_answers.h"
#include "src/node/loop/requests.h"
#include "src/node/loop/snapshot_send.h"
#include "src/node/policy/commit_delay.h"
#include "src/node/policy/policies.h"
#include "src/node/policy/read_quorum.h"
#include "src/node/state.h"

/* Return whether two heartbeats have the same purpose. A heartbeat may announce
 * stored entries (commit_delay.h), and it may ask to confirm reads, in which
 * case it may never be sent (read_quorum.h). */
static bool is_same_kind(const struct raft_message *a,
                         const struct raft_message *b)
{
    return (heartbeat_announced(a) != 0) == (heartbeat_announced(b) != 0) &&
           (heartbeat_read_position(a) != 0) ==
               (heartbeat_read_position(b) != 0);
}

/* Return whether we can skip heartbeat `i` because the Ready has a later one of
 * the same kind for the same member, which confirms at least as many reads. */
static bool is_outdated(const struct raft_ready *rd, size_t i)
{
    const struct raft_message *m = &rd->messages[i];

    for (size_t k = i + 1; k < rd->n_messages; k++) {
        const struct raft_message *later = &rd->messages[k];

        if (later->type == RAFT_MSG_HEARTBEAT && later->to == m->to &&
            is_same_kind(later, m)) {
            return true;
        }
    }
    return false;
}

/* Prepare message `i` for sending. Returns false if the message was dropped or
 * delayed instead, which leaves it empty. */
static bool prepare_message(struct raftnode *rn, struct raft_ready *rd,
                            size_t i)
{
    struct raft_message *m = &rd->messages[i];

    switch (m->type) {
    case RAFT_MSG_APP:
        if (snapshot_send_is_too_large(rn, m)) {
            raft_message_release(m);
            return false;
        }
        return !commit_delay_hold(rn, m);
    case RAFT_MSG_SNAP:
        snapshot_send_hold(rn, m);
        return false;
    case RAFT_MSG_HEARTBEAT:
        if (is_outdated(rd, i)) {
            raft_message_release(m);
            return false;
        }
        if (read_quorum_hold(rn, m)) {
            return false;
        }
        commit_delay_supersede(rn, m);
        break;
    case RAFT_MSG_PROP:
        requests_bind(rn, m);
        break;
    case RAFT_MSG_READ_INDEX_RESP:
        return answers_fill_in(rn, m);
    default:
        break;
    }
    policies_on_send(rn, m);
    return true;
}

void send_now(struct raftnode *rn, struct raft_ready *rd)
{
    size_t n = 0;

    for (size_t i = 0; i < rd->n_messages; i++) {
        if (prepare_message(rn, rd, i)) {
            move_up(&rd->messages[n++], &rd->messages[i]);
        }
    }
    rd->n_messages = n;
    read_quorum_on_sent(rn, rd->messages, n);
    if (n > 0) {
        rn->peers.send(rn->peers.ctx, rd->messages, n);
    }
}

static void send_overdue_heartbeats(struct raftnode *rn)
{
    struct raft_message m;

    while (read_quorum_take_overdue(rn, &m)) {
        policies_on_send(rn, &m);
        rn->peers.send(rn->peers.ctx, &m, 1);
    }
}

void send_delayed(struct raftnode *rn)
{
    if (rn->read_quorum.is_overdue) {
        send_overdue_heartbeats(rn);
    }
    if (rn->commit_delay.is_over) {
        commit_delay_send(rn);
    }
    if (!list_is_empty(&rn->held_snapshots)) {
        snapshot_send_held(rn);
    }
}

void send_or_step(struct raftnode *rn, const struct raft_message *m, size_t n)
{
    size_t i = 0;

    while (i < n) {
        size_t from = i;

        for (; i < n && m[i].to != rn->id; i++) {
        }
        if (i > from) {
            rn->peers.send(rn->peers.ctx, &m[from], i - from);
        }
        for (; i < n && m[i].to == rn->id; i++) {
            int rc = rawnode_step(rn->raw, &m[i]);

            /* Raft returns ERR_STEP_PEER_NOT_FOUND if we are no longer a
             * member. */
            ASSERT(rc == 0 || rc == ERR_STEP_PEER_NOT_FOUND);
        }
    }
}
