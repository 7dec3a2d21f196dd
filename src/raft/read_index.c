/* Implements linearizable reads [Thesis 6.4]. The leader notes its commit
 * index, confirms that it is still the leader, and answers with that index. Any
 * node that has applied the index may then serve the read.
 *
 * The leader may have announced later entries, that is, told a follower that
 * they are on its disk. The follower may have committed them already, so the
 * read then uses the last announced index instead [raft-rules FC-3].
 *
 * Counterpart: etcd-io/raft raft.go (sendMsgReadIndexResponse,
 * releasePendingReadIndexMessages).
 * Differs: even a group of one answers reads only after the first commit in its
 * term [raft-rules RI-3]. We limit the number of waiting reads. */

#include "proto/message_extras.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/raft/raft_internal.h"

void raft_push_read_state(struct raft *r, uint64_t index, struct bytes ctx)
{
    struct read_state *rs;

    ASSERT(ctx.len <= RAFT_CONTEXT_MAX);
    if (r->n_read_states == r->read_states_cap) {
        r->read_states_cap = grow_cap(r->read_states_cap, r->n_read_states + 1);
        r->read_states = xrealloc_array(r->read_states, r->read_states_cap,
                                        sizeof(*r->read_states));
    }
    rs = &r->read_states[r->n_read_states++];
    *rs = (struct read_state){.index = index, .ctx_len = (uint8_t)ctx.len};
    if (ctx.len > 0) {
        ASSERT(ctx.data != nullptr);
        memcpy(rs->ctx, ctx.data, ctx.len);
    }
}

/* Tell the node that asked for `req` that it may serve the read once it has
 * applied req->index [raft-rules RI-5]. */
static void answer_read(struct raft *r, const struct read_request *req)
{
    struct raft_message *m;

    if (req->from == RAFT_NONE || req->from == r->id) {
        raft_push_read_state(r, req->index, raft_entry_data(req->entry));
        return;
    }
    m = raft_send(r, RAFT_MSG_READ_INDEX_RESP, req->from);
    m->index = req->index;
    if (req->index > r->log.committed) {
        read_index_resp_set_announced(m, req->index);
    }
    raft_entries_push(&m->entries, req->entry);
}

bool raft_committed_entry_in_current_term(const struct raft *r)
{
    return raft_log_zero_term_on_out_of_bounds(&r->log, r->log.committed) ==
           r->term;
}

/* --- lease-based reads ---
 *
 * With READ_ONLY_LEASE_BASED, the leader answers reads immediately while it
 * holds a read lease. This is a period during which no other node can be
 * elected. It relies on promises from the voters [raft-rules RI-13, RI-14,
 * RI-15]:
 *
 * - Whenever a node hears from its leader, it promises not to vote for anyone
 *   else for one election timeout.
 * - When a quorum confirms a read, we know that its members made that promise
 *   after the read arrived. So the lease lasts for one election timeout from
 *   the read's arrival. We subtract one tick, because nodes do not tick at the
 *   same moment.
 * - The promises do not apply to the target of a leadership transfer. So once
 *   the leader has told a member to campaign, it uses no lease for the rest of
 *   its term, because that order may arrive at any time. */

void raft_promise(struct raft *r)
{
    if (r->read_only.option == READ_ONLY_LEASE_BASED) {
        r->read_lease.promise_end = r->ticks + (uint64_t)r->election_timeout;
    }
}

void raft_promise_at_start(struct raft *r)
{
    if (r->term > 0 && !tracker_is_singleton(&r->trk)) {
        raft_promise(r);
    }
}

bool raft_has_promised(const struct raft *r)
{
    return r->ticks < r->read_lease.promise_end;
}

/* A quorum has confirmed a read that arrived at `tick`. Start or extend the
 * read lease from that moment. */
static void begin_read_lease(struct raft *r, uint64_t tick)
{
    r->read_lease.end = tick + (uint64_t)r->election_timeout - 1;
}

static bool has_read_lease(const struct raft *r)
{
    return r->read_only.option == READ_ONLY_LEASE_BASED &&
           r->ticks < r->read_lease.end &&
           r->read_lease.transfer_term != r->term;
}

/* --- reads on the leader --- */

struct node_pair {
    uint64_t leader;
    uint64_t member;
};

static enum vote vote_of_pair(const void *ctx, uint64_t id)
{
    const struct node_pair *p = ctx;

    return id == p->leader || id == p->member ? VOTE_YES : VOTE_MISSING;
}

bool raft_is_quorum_with(const struct raft *r, uint64_t id)
{
    struct node_pair pair = {r->id, id};

    return id != RAFT_NONE && id != r->id &&
           quorum_joint_vote_result(&r->trk.config.voters, &pair,
                                    vote_of_pair) == VOTE_WON;
}

/* Return whether we can answer the read `m` without heartbeats, because we and
 * its sender form a quorum. Neither of us was in a later term when the read was
 * sent, so no newer leader can have been elected.
 *
 * If we have announced an entry that we have not committed yet, the read must
 * use its index. The sender must then have said that it can handle this
 * [raft-rules FC-4].
 *
 * This confirms only `m`. Earlier reads still wait for heartbeats. */
static bool is_confirmed_by_sender(const struct raft *r,
                                   const struct raft_message *m)
{
    return r->confirm_by_read && raft_is_quorum_with(r, m->from) &&
           (r->announced <= r->log.committed ||
            read_index_accepts_announced(m));
}

/* Answer a read now if we can. Otherwise queue it, and send heartbeats to
 * confirm that we are still the leader [Thesis 6.4]. */
static void start_read(struct raft *r, const struct raft_message *m)
{
    struct read_request req = {.from = m->from,
                               .index = max_u64(r->log.committed, r->announced),
                               .tick = r->ticks,
                               .entry = m->entries.items[0]};

    ASSERT(raft_committed_entry_in_current_term(r));
    /* If we are the only voter, we need no confirmation. We also check
     * tracker_is_voter, because we may have been removed, and the only voter
     * may be someone else. */
    if ((tracker_is_singleton(&r->trk) && tracker_is_voter(&r->trk, r->id)) ||
        (has_read_lease(r) && req.index == r->log.committed) ||
        is_confirmed_by_sender(r, m)) {
        answer_read(r, &req);
        return;
    }
    read_only_add_request(&r->read_only, r->id, req);
    raft_bcast_heartbeat(r);
}

void raft_read_index(struct raft *r, const struct raft_message *m)
{
    size_t waiting = r->pending_reads.len + read_only_pending(&r->read_only);

    ASSERT(m->entries.len == 1);
    if (waiting >= PENDING_READS_MAX) {
        log_debug(r->lg,
                  "dropped a read from %" PRI_MEMBER ", too many are waiting",
                  m->from);
        return; /* the application retries if it gets no answer */
    }
    if (!raft_committed_entry_in_current_term(r)) {
        message_queue_push_copy(&r->pending_reads, m);
        return;
    }
    start_read(r, m);
}

void raft_answer_confirmed_reads(struct raft *r)
{
    size_t n = read_only_advance(&r->read_only, &r->trk.config.voters);

    ASSERT(n <= read_only_pending(&r->read_only));
    /* A read's index may be an entry that we have announced but not yet
     * committed. Such a read stays in the queue until we commit it [raft-rules
     * FC-4]. */
    while (n-- > 0 &&
           r->read_only.queue[r->read_only.head].index <= r->log.committed) {
        struct read_request req = {};

        read_only_pop(&r->read_only, &req);
        begin_read_lease(r, req.tick);
        answer_read(r, &req);
        raft_entry_unref(req.entry);
    }
}

void raft_start_pending_reads(struct raft *r)
{
    ASSERT(raft_committed_entry_in_current_term(r));
    for (size_t i = 0; i < r->pending_reads.len; i++) {
        start_read(r, &r->pending_reads.items[i]);
    }
    message_queue_reset(&r->pending_reads);
}
