/* Takes client requests from raftnode_submit to their callback. request.h lists
 * the stages that they go through.
 *
 * Counterpart: etcd server/etcdserver/v3_server.go (processInternalRaftRequest,
 * linearizableReadLoop). */

#include "src/node/loop/requests.h"

#include "proto/peer_hello.h"
#include "proto/message_extras.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/node/loop/leader_answers.h"
#include "src/node/loop/snapshot_receive.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/leader_transfer.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/startup.h"
#include "src/node/policy/write_wait.h"
#include "src/node/state.h"

/* --- submitting requests --- */

void raftnode_init_member(struct raftnode *rn, struct request *req,
                          enum request_kind kind, uint64_t id, const char *url,
                          request_cb *cb)
{
    request_init(req, kind, cb);
    ASSERT(request_is_change(req));
    req->id = raftnode_new_request_id(rn);
    req->member_id = id;
    req->is_forced = rn->cfg.forces_changes;
    req->url = xstrdup(url);
}

/* Return whether we must catch up with the leader before we can process the
 * request. A write needs this only if our log has not yet reached the feature
 * level that the write requires. */
static bool begins_as_read(const struct raftnode *rn, const struct request *req)
{
    return req->kind != REQUEST_WRITE ||
           rn->membership.logged.level < req->level;
}

static int queue_request(struct raftnode *rn, struct request *req)
{
    return begins_as_read(rn, req) ? reads_add(&rn->reads, req)
                                   : proposals_add(&rn->proposals, req);
}

static int hold_request(struct raftnode *rn, struct request *req)
{
    if (rn->startup.n_held >= PENDING_READS_MAX) {
        return ERR_OVERLOADED;
    }
    req->stage = REQUEST_HELD;
    list_push_back(&rn->startup.held, &req->link);
    rn->startup.n_held++;
    return 0;
}

static void set_deadline(struct raftnode *rn, struct request *req)
{
    req->deadline = rn->now + rn->cfg.request_timeout_ticks;
    list_push_back(&rn->requests.due, &req->due_link);
}

void requests_add_own_read(struct raftnode *rn, struct request *req)
{
    if (reads_add(&rn->reads, req) == 0) {
        set_deadline(rn, req);
    }
}

void raftnode_submit(struct raftnode *rn, struct request *req)
{
    int rc;

    if (rn->condition == RAFTNODE_REMOVED || rn->membership.is_leaving) {
        raftnode_finish(rn, req, ERR_SELF_REMOVED);
        return;
    }
    if (rn->condition == RAFTNODE_FAILED || rn->is_stopped) {
        raftnode_finish(rn, req, ERR_STOPPED);
        return;
    }
    if (req->needs != 0) {
        rc = hold_request(rn, req);
    } else if ((rc = rn->machine.check(rn->machine.ctx, req)) == 0) {
        rc = queue_request(rn, req);
    }
    if (rc < 0) {
        raftnode_finish(rn, req, rc);
        return;
    }
    set_deadline(rn, req);
}

/* --- proposing writes and beginning reads --- */

/* Check the next membership change again, because the members may have changed
 * since it was queued. */
static void check_next_change(struct raftnode *rn)
{
    struct request *req;
    int rc;

    while ((req = proposals_next_change(&rn->proposals, rn->raw)) != nullptr &&
           !membership_check(rn, req, &rc)) {
        raftnode_finish(rn, req, rc);
    }
}

/* Return the first queued write that requires a higher feature level than our
 * log has reached, or NULL. */
static struct request *first_without_level(const struct raftnode *rn)
{
    list_for_each (it, &rn->proposals.writes) {
        struct request *req = container_of(it, struct request, link);

        if (begins_as_read(rn, req)) {
            return req;
        }
    }
    return nullptr;
}

/* A new leader can replace uncommitted entries, and with them the entry that
 * raised the feature level. Queued writes that need that level must then wait
 * again, so we move them back to the read queue. */
static void take_back_writes(struct raftnode *rn)
{
    struct request *req;

    while ((req = first_without_level(rn)) != nullptr) {
        struct raft_entry *e = raft_entry_ref(req->entry);

        proposals_remove(&rn->proposals, req);
        req->entry = e;
        if (reads_add(&rn->reads, req) < 0) {
            raftnode_finish(rn, req, ERR_OVERLOADED);
        }
    }
}

/* Proposals wait at most this many ticks for a new connection to the leader. */
#define RECONNECT_TICKS 10

bool requests_watch_leader(struct raftnode *rn)
{
    struct hello h;

    rn->requests.awaits_connection = false;
    rn->proposals.are_bound = raftnode_is_leader(rn);
    if (raftnode_is_leader(rn) || rn->cfg.level < CLUSTER_LEVEL_IDENTITY) {
        return true;
    }
    if (rn->peers.hello(rn->peers.ctx, rn->soft.lead, &h)) {
        rn->last.connected = rn->now;
        rn->proposals.are_bound = h.binds > 0;
        return true;
    }
    rn->requests.awaits_connection =
        rn->now - rn->last.connected <
        min_u64(rn->cfg.election_ticks, RECONNECT_TICKS);
    return !rn->requests.awaits_connection;
}

static void finish_all(struct raftnode *rn, struct list *requests, int rc)
{
    while (!list_is_empty(requests)) {
        raftnode_finish(rn, container_of(requests->next, struct request, link),
                        rc);
    }
}

static bool has_queued_proposals(const struct raftnode *rn)
{
    return !list_is_empty(&rn->proposals.writes) ||
           !list_is_empty(&rn->proposals.changes);
}

/* Propose the queued writes and the next membership change, unless a policy
 * makes them wait. */
static void propose_queued(struct raftnode *rn)
{
    struct proposals_outcome out;

    (void)requests_watch_leader(rn);
    enum write_wait wait = write_wait_reason(rn);
    if (write_wait_holds_changes(wait)) {
        return;
    }
    if (!list_is_empty(&rn->proposals.changes)) {
        check_next_change(rn);
        struct request *change = proposals_next_change(&rn->proposals, rn->raw);

        rn->proposals.holds_changes =
            change != nullptr &&
            (membership_holds(rn, change) || wait == WAIT_FOR_DISK);
        if (!rn->proposals.holds_changes && handover_is_awaited(rn, change)) {
            return;
        }
    }
    rn->proposals.room = write_wait_holds_writes(wait) ? 0 : flow_own_room(rn);
    rn->proposals.stamps = raftnode_is_leader(rn) ? &rn->machine : nullptr;
    rn->proposals.charge = raftnode_is_leader(rn) ? flow_charge_own : nullptr;
    rn->proposals.charge_ctx = rn;
    proposals_flush(&rn->proposals, rn->raw, rn->term, &out);
    flow_on_proposed(rn);
    finish_all(rn, &out.refused, ERR_PROPOSAL_DROPPED);
    finish_all(rn, &out.handed, 0);
}

void requests_flush(struct raftnode *rn)
{
    bool has_queued = reads_need_flush(&rn->reads) || has_queued_proposals(rn);

    if (!has_queued || write_wait_holds_reads(rn)) {
        return;
    }
    /* CLUSTER_LEVEL_COMMANDS is the highest level, and allows all writes. */
    if (rn->membership.logged.level < CLUSTER_LEVEL_COMMANDS) {
        take_back_writes(rn);
    }
    rn->reads.is_leader = raftnode_is_leader(rn);
    /* The leader takes our ReadIndex as proof that we know no newer leader. A
     * joining node may have forgotten one when it lost its disk, so it must not
     * send any. */
    if (!rn->membership.is_joining) {
        reads_flush(&rn->reads, rn->raw, rn->now);
    }
    if (has_queued_proposals(rn)) {
        propose_queued(rn);
    }
}

/* Retry a read whose question the leader could not answer yet. This happens
 * while a new leader is still applying the entries of earlier terms. */
static int repeat_question(struct raftnode *rn, struct request *req)
{
    if (!raftnode_is_leader(rn)) {
        return reads_add(&rn->reads, req);
    }
    reads_wait(&rn->reads, req, rn->applied + 1);
    return 0;
}

/* Called when we have applied all entries that the request was waiting for. A
 * read is now done. A write or membership change goes on to be proposed. */
static void finish_read(struct raftnode *rn, struct request *req)
{
    int rc = req->read == nullptr ? 0 : req->read(rn, req);
    bool is_done = req->kind == REQUEST_READ;

    if (rc == ERR_PENDING) {
        is_done = false;
        rc = repeat_question(rn, req);
    } else if (rc == 0 && !is_done) {
        is_done = request_is_change(req) && !membership_check(rn, req, &rc);
        rc = is_done ? rc : proposals_add(&rn->proposals, req);
    }
    if (rc < 0 || is_done) {
        raftnode_finish(rn, req, rc);
    }
}

void requests_finish_reads(struct raftnode *rn)
{
    struct request *req;

    /* While an entry is only partly applied, we hold back reads that ask the
     * leader a question, because they must not see that state. */
    rn->reads.holds_questions = rn->applying.is_half_done;
    while (!list_is_empty(&rn->reads.confirmed) &&
           (req = reads_applied(&rn->reads, rn->applied)) != nullptr) {
        finish_read(rn, req);
    }
    if (rn->answers.n > 0) {
        answers_send_held(rn);
    }
}

/* --- finishing requests --- */

/* Remove the request from whichever queue it is in. */
static void unqueue(struct raftnode *rn, struct request *req)
{
    switch (req->stage) {
    case REQUEST_IDLE:
        break;
    case REQUEST_HELD:
        rn->startup.n_held--;
        req->stage = REQUEST_IDLE;
        break;
    case REQUEST_WAITING:
    case REQUEST_PROPOSED:
        proposals_remove(&rn->proposals, req);
        break;
    case REQUEST_READ_QUEUED:
    case REQUEST_READ_ASKED:
    case REQUEST_READ_CONFIRMED:
        reads_remove(&rn->reads, req);
        break;
    }
    list_remove(&req->link);
    list_remove(&req->due_link);
}

bool request_was_not_possible(int rc)
{
    switch (rc) {
    case ERR_NO_LEADER:
    case ERR_PROPOSAL_DROPPED:
    case ERR_OVERLOADED:
    case ERR_STOPPED:
    case ERR_SELF_REMOVED:
    case ERR_MEMBER_NEEDED:
    case ERR_TIMED_OUT:
    case ERR_DISK_HANGS:
        return true;
    default:
        return false;
    }
}

static bool is_write(const struct request *req)
{
    return req->kind != REQUEST_READ || req->is_for_write;
}

static void release_request(struct raftnode *rn, struct request *req)
{
    unqueue(rn, req);
    raft_entry_unref(req->entry);
    xfree(req->data);
    xfree(req->url);
    req->entry = nullptr;
    req->data = nullptr;
    req->url = nullptr;
}

/* Guess whether a client cancelled its write because we were too slow. We
 * assume so if there is no leader, or if the write has waited for more than
 * half an election timeout. It then counts as a failed write. */
static bool is_given_up(const struct raftnode *rn, const struct request *req)
{
    return rn->soft.lead == RAFT_NONE ||
           req->deadline - rn->now + rn->cfg.election_ticks / 2 <
               rn->cfg.request_timeout_ticks;
}

void raftnode_cancel(struct raftnode *rn, struct request *req)
{
    if (req->stage != REQUEST_IDLE && is_write(req) && is_given_up(rn, req)) {
        rn->requests.n_failed++;
    }
    release_request(rn, req);
}

void raftnode_finish(struct raftnode *rn, struct request *req, int rc)
{
    rn->requests.n_failed += is_write(req) && (request_was_not_possible(rc) ||
                                               rc == ERR_OUTCOME_UNKNOWN);
    release_request(rn, req);
    req->cb(req, rc);
}

void raftnode_count_refused_write(struct raftnode *rn)
{
    rn->requests.n_failed++;
}

/* --- requests that fail or are repeated --- */

/* Return the result of a request whose deadline has passed. */
static int expired_outcome(const struct raftnode *rn, const struct request *req)
{
    if (req->stage == REQUEST_PROPOSED) {
        return ERR_OUTCOME_UNKNOWN;
    }
    if (req->stage == REQUEST_HELD &&
        ((req->needs & STARTUP_LEADER) == 0 || rn->soft.lead != RAFT_NONE)) {
        return 0;
    }
    if (hung_disk_blocks_writes(rn)) {
        return ERR_DISK_HANGS;
    }
    if (rn->soft.lead == RAFT_NONE) {
        return ERR_NO_LEADER;
    }
    if (req->kind == REQUEST_READ) {
        return ERR_TIMED_OUT;
    }
    return membership_holds(rn, req) ? ERR_MEMBER_NEEDED : ERR_PROPOSAL_DROPPED;
}

/* End all requests that are not proposed yet and whose deadline is earlier than
 * the tick `before`. They get the error `rc`. */
static void refuse_requests(struct raftnode *rn, uint64_t before, int rc)
{
    struct list all;
    struct list kept;
    struct list *it;

    /* A callback may cancel any other request, so we cannot simply iterate over
     * the list. We pop one request at a time instead. */
    list_init(&all);
    list_init(&kept);
    list_splice(&all, &rn->requests.due);
    while ((it = list_pop_front(&all)) != nullptr) {
        struct request *req = container_of(it, struct request, due_link);

        if (req->stage == REQUEST_PROPOSED || req->deadline >= before) {
            list_push_back(&kept, it);
        } else {
            raftnode_finish(rn, req, rc);
        }
    }
    list_splice(&kept, &rn->requests.due);
    list_splice(&rn->requests.due, &kept);
}

void raftnode_refuse_queued(struct raftnode *rn, int rc)
{
    refuse_requests(rn, UINT64_MAX, rc);
}

void requests_expire(struct raftnode *rn)
{
    /* While the disk hangs, refuse requests that are older than one tick. These
     * are mostly writes, because reads need no disk and finish earlier. */
    if (hung_disk_redirects_clients(rn)) {
        refuse_requests(rn, rn->now + rn->cfg.request_timeout_ticks - 1,
                        ERR_DISK_HANGS);
    }
    while (!list_is_empty(&rn->requests.due)) {
        struct request *req =
            container_of(rn->requests.due.next, struct request, due_link);

        if (req->deadline > rn->now) {
            return;
        }
        raftnode_finish(rn, req, expired_outcome(rn, req));
    }
}

/* Queue a request again after its entry was lost. */
static void queue_again(struct raftnode *rn, struct request *req)
{
    int rc = ERR_PROPOSAL_DROPPED;

    if (rn->membership.is_leaving) {
        rc = ERR_SELF_REMOVED;
    } else if (proposals_take_back(&rn->proposals, req)) {
        rc = queue_request(rn, req);
    }
    if (rc < 0) {
        raftnode_finish(rn, req, rc);
    }
}

void requests_repeat_lost(struct raftnode *rn, uint64_t term)
{
    struct request *req;
    struct list later; /* queued writes; the lost ones go before them */

    list_init(&later);
    list_splice(&later, &rn->proposals.writes);
    while ((req = proposals_before(&rn->proposals, term)) != nullptr) {
        if (req->is_bound) {
            queue_again(rn, req);
        } else {
            raftnode_finish(rn, req, ERR_OUTCOME_UNKNOWN);
        }
    }
    list_splice(&rn->proposals.writes, &later);
}

void requests_end_unknown(struct raftnode *rn, uint64_t term)
{
    struct request *req;

    proposals_unbind(&rn->proposals);
    while ((req = proposals_before(&rn->proposals, term)) != nullptr) {
        raftnode_finish(rn, req, ERR_OUTCOME_UNKNOWN);
    }
}

/* --- binding proposals to a term --- */

void requests_bind(const struct raftnode *rn, struct raft_message *m)
{
    if (m->from == rn->id) {
        prop_bind_to_term(m, rn->term);
    }
}

bool requests_is_late(const struct raftnode *rn, const struct raft_message *m)
{
    struct core_state now = core_state(rn);

    return prop_bound_term(m) != 0 && (now.soft.role != RAFT_LEADER ||
                                       now.hard.term != prop_bound_term(m));
}

/* --- stopping the requests of a node --- */

void raftnode_drain(struct raftnode *rn)
{
    rn->is_draining = true;
    rn->drain_term = rn->term;
    catch_up_stop(rn);
    (void)raftnode_hand_over(rn, HANDOVER_SHUTDOWN);
}

bool raftnode_is_drained(const struct raftnode *rn)
{
    return raftnode_pending(rn) == 0 && !handover_delays_stop(rn);
}

void raftnode_stop(struct raftnode *rn)
{
    snapshot_take_stop(rn);
    snapshot_receive_stop(rn);
    rn->is_draining = true;
    rn->is_stopped = true;
    refuse_requests(rn, UINT64_MAX, ERR_STOPPED);
    while (!list_is_empty(&rn->requests.due)) {
        raftnode_finish(
            rn, container_of(rn->requests.due.next, struct request, due_link),
            ERR_OUTCOME_UNKNOWN);
    }
}

size_t raftnode_pending(const struct raftnode *rn)
{
    return rn->proposals.n + rn->reads.n + rn->startup.n_held;
}
