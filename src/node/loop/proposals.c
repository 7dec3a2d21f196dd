/* Proposes writes in batches, and membership changes one at a time (see
 * proposals.h). We keep each proposed request in the list `sent`, which is
 * ordered by term, and in the map `by_id`. */

#include "src/node/loop/proposals.h"

#include "proto/command.h"
#include "proto/raftpb.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/buf.h"
#include "src/raft/rawnode.h"

/* One write may use at most 1/RESERVE_SHARE of the remaining reserve. That way,
 * a flood of equally sized writes still leaves room for smaller ones. */
#define RESERVE_SHARE 16

static struct bytes request_key(const void *item)
{
    const struct request *req = item;

    return (struct bytes){(const uint8_t *)&req->id, sizeof(req->id)};
}

void proposals_init(struct proposals *p)
{
    *p = (struct proposals){.bytes_max = PENDING_PROPOSAL_BYTES_MAX,
                            .room = UINT64_MAX};
    list_init(&p->writes);
    list_init(&p->changes);
    list_init(&p->sent);
    /* The hash needs no secret seed, because this node chooses the ids. */
    map_init(&p->by_id, request_key, 0);
}

void proposals_release(struct proposals *p)
{
    ASSERT(p->n == 0);
    map_release(&p->by_id);
    xfree(p->batch);
    *p = (struct proposals){};
}

/* Return whether a write is small enough to be accepted into a full queue. */
static bool fits_reserve(const struct proposals *p, uint64_t len)
{
    return len <= QUEUE_SMALL_BYTES &&
           len <= (QUEUE_RESERVE_BYTES - p->reserve_used) / RESERVE_SHARE;
}

/* A write has to wait for all earlier writes, so we must limit the work in the
 * queue as well as its size. That is why we add each write's apply memory, the
 * extra memory needed to apply it, to its length. */
int proposals_add(struct proposals *p, struct request *req)
{
    size_t len = req->entry == nullptr ? 0 : req->entry->len;
    uint64_t weight = len + req->apply_memory;
    bool is_full =
        p->bytes > 0 && p->bytes + p->apply_memory + weight > p->bytes_max;

    if (p->n >= PENDING_PROPOSALS_MAX ||
        (is_full && !fits_reserve(p, weight))) {
        return ERR_OVERLOADED;
    }
    req->stage = REQUEST_WAITING;
    list_push_back(request_is_change(req) ? &p->changes : &p->writes,
                   &req->link);
    p->n++;
    p->bytes += len;
    p->apply_memory += req->apply_memory;
    req->uses_reserve = is_full;
    p->reserve_used += is_full ? (size_t)weight : 0;
    return 0;
}

/* Subtract a waiting write from the queue's totals. */
static void uncount_waiting(struct proposals *p, const struct request *req)
{
    size_t len = req->entry->len;

    ASSERT(p->bytes >= len);
    p->bytes -= len;
    p->apply_memory -= req->apply_memory;
    p->reserve_used -= req->uses_reserve ? len + (size_t)req->apply_memory : 0;
}

static void forget_entry(struct proposals *p, struct request *req)
{
    if (req->entry == nullptr) {
        return;
    }
    if (req->stage == REQUEST_PROPOSED) {
        ASSERT(p->kept_bytes >= req->entry->len);
        p->kept_bytes -= req->entry->len;
    } else {
        uncount_waiting(p, req);
    }
    raft_entry_unref(req->entry);
    req->entry = nullptr;
}

/* Keep a reference to the request's entry, in case we have to propose it again.
 * We skip this if the kept entries already take too much memory. */
static void keep_entry(struct proposals *p, struct request *req,
                       struct raft_entry *e)
{
    if (p->kept_bytes + e->len <= p->bytes_max / 4) {
        req->entry = raft_entry_ref(e);
        p->kept_bytes += e->len;
    }
}

/* Move a request from a waiting list to the table of proposed requests. */
static void mark_sent(struct proposals *p, struct request *req, uint64_t term)
{
    struct request *other;

    ASSERT(req->entry == nullptr);
    list_remove(&req->link);
    list_push_back(&p->sent, &req->link);
    req->stage = REQUEST_PROPOSED;
    req->term = term;
    p->sent_bytes += req->proposed_len + req->apply_memory;
    req->is_bound = p->are_bound;
    other = map_put(&p->by_id, req);
    ASSERT(other == nullptr);
}

static void mark_done(struct proposals *p, struct request *req,
                      struct list *done)
{
    proposals_remove(p, req);
    list_push_back(done, &req->link);
}

/* Move the entries of waiting writes into p->batch, and return their number. We
 * stop when the batch fills one message or uses up p->room. */
static size_t fill_batch(struct proposals *p)
{
    uint64_t most = min_u64(p->room, RAFT_MAX_SIZE_PER_MSG);
    size_t n = 0;
    uint64_t size = 0;

    list_for_each (it, &p->writes) {
        struct request *req = container_of(it, struct request, link);

        ASSERT(req->entry != nullptr);
        if (n > 0 && size + req->entry->len + req->apply_memory > most) {
            break;
        }
        if (n == p->batch_cap) {
            p->batch_cap = grow_cap(p->batch_cap, n + 1);
            p->batch =
                xrealloc_array(p->batch, p->batch_cap, sizeof(*p->batch));
        }
        uncount_waiting(p, req);
        req->proposed_len = req->entry->len;
        size += req->entry->len + req->apply_memory;
        bool has_room = p->charge == nullptr || p->charge(p->charge_ctx, req);

        p->batch[n++] = req->entry;
        req->entry = nullptr;
        if (!has_room) {
            p->room = 0;
            break;
        }
    }
    p->room -= min_u64(p->room, size);
    return n;
}

/* Propose a batch of writes. Raft accepts either all of them or none. */
static void flush_writes(struct proposals *p, struct rawnode *raw,
                         uint64_t term, struct proposals_outcome *out)
{
    size_t n = fill_batch(p);
    int rc;

    if (p->stamps != nullptr) {
        p->stamps->stamp(p->stamps->ctx, p->batch, n);
    }
    rc = rawnode_propose_batch(raw, p->batch, n);
    if (p->stamps != nullptr && rc < 0) {
        p->stamps->stamp(p->stamps->ctx, nullptr, 0);
    }

    for (size_t i = 0; i < n; i++) {
        struct request *req =
            container_of(p->writes.next, struct request, link);

        if (rc < 0) {
            mark_done(p, req, &out->refused);
        } else if (req->respond_async) {
            mark_done(p, req, &out->handed);
        } else {
            mark_sent(p, req, term);
            if (req->is_bound) {
                keep_entry(p, req, p->batch[i]);
            }
        }
    }
}

/* Propose a membership change. The previous change must already be applied, or
 * raft silently replaces the new one with an empty entry [raft-rules CC-21]. */
static void flush_change(struct proposals *p, struct rawnode *raw,
                         struct request *req, uint64_t term,
                         struct proposals_outcome *out)
{
    struct conf_change cc = {
        .id = req->id,
        .type = req->change,
        .node_id = req->member_id,
    };
    AUTO_BUF b = {};
    int rc;

    if (req->url != nullptr) {
        cc.context = (struct bytes){(uint8_t *)req->url, strlen(req->url)};
    }
    rc = conf_change_encode(&cc, &b);
    if (req->learner == LEARNER_STAYS) {
        rc |= conf_change_add_stays_learner(&b);
    }
    if (req->is_forced) {
        rc |= conf_change_add_forced(&b);
    }
    ASSERT(rc == 0); /* the buffer has no limit */
    if (rawnode_propose(
            raw, raft_entry_new(RAFT_ENTRY_CONF_CHANGE, buf_bytes(&b))) < 0) {
        mark_done(p, req, &out->refused);
    } else {
        mark_sent(p, req, term);
    }
}

/* Return whether this node has proposed a membership change that is not applied
 * yet. */
static bool change_in_flight(const struct proposals *p)
{
    list_for_each (it, &p->sent) {
        const struct request *req = container_of(it, struct request, link);

        if (request_is_change(req)) {
            return true;
        }
    }
    return false;
}

struct request *proposals_next_change(const struct proposals *p,
                                      const struct rawnode *raw)
{
    if (list_is_empty(&p->changes) || rawnode_conf_change_pending(raw) ||
        change_in_flight(p)) {
        return nullptr;
    }
    return container_of(p->changes.next, struct request, link);
}

void proposals_flush(struct proposals *p, struct rawnode *raw, uint64_t term,
                     struct proposals_outcome *out)
{
    struct request *change;

    list_init(&out->refused);
    list_init(&out->handed);
    while (p->room > 0 && !list_is_empty(&p->writes)) {
        flush_writes(p, raw, term, out);
    }
    change = proposals_next_change(p, raw);
    if (change != nullptr && !p->holds_changes) {
        flush_change(p, raw, change, term, out);
    }
}

struct request *proposals_find(const struct proposals *p, uint64_t id,
                               uint64_t term)
{
    struct request *req =
        map_find(&p->by_id, (struct bytes){(uint8_t *)&id, sizeof(id)});

    /* An entry from an earlier term is older than the request, so it cannot be
     * ours even if the id matches. */
    return req == nullptr || term < req->term ? nullptr : req;
}

struct request *proposals_applied(struct proposals *p, uint64_t id,
                                  uint64_t term)
{
    struct request *req = proposals_find(p, id, term);

    if (req != nullptr) {
        proposals_remove(p, req);
    }
    return req;
}

struct request *proposals_before(const struct proposals *p, uint64_t term)
{
    struct request *req = container_of(p->sent.next, struct request, link);

    /* Terms never decrease, so the first request has the lowest one. */
    return !list_is_empty(&p->sent) && req->term < term ? req : nullptr;
}

bool proposals_take_back(struct proposals *p, struct request *req)
{
    struct raft_entry *kept = req->entry;

    ASSERT(req->stage == REQUEST_PROPOSED && req->is_bound);
    if (!request_is_change(req) && kept == nullptr) {
        return false;
    }
    if (kept != nullptr) {
        kept = raft_entry_with(kept, 0, 0); /* clears term and index */
    }
    /* If we proposed the entry as leader, we may have added a timestamp. Clear
     * it, because the next leader only overwrites the timestamp in the first
     * entry of each second. */
    if (kept != nullptr && kept->len > req->proposed_len) {
        kept = raft_entry_extend(kept, COMMAND_STAMP_MAX);
        kept->len = command_stamp(kept->data, kept->len, 0);
    }
    proposals_remove(p, req);
    req->entry = kept;
    return true;
}

void proposals_unbind(struct proposals *p)
{
    list_for_each (it, &p->sent) {
        container_of(it, struct request, link)->is_bound = false;
    }
}

void proposals_remove(struct proposals *p, struct request *req)
{
    ASSERT(p->n > 0);
    if (req->stage == REQUEST_PROPOSED) {
        void *item = map_take(&p->by_id, request_key(req));

        ASSERT(item == req);
        p->sent_bytes -= req->proposed_len + req->apply_memory;
    }
    forget_entry(p, req);
    list_remove(&req->link);
    req->stage = REQUEST_IDLE;
    p->n--;
}
