/* Sends ReadIndex requests and tracks their responses (see read_index.h).
 *
 * A response confirms its own batch and also all earlier batches, except those
 * that wait for an answer to a different question. So responses may be lost, or
 * arrive in any order. */

#include "src/node/loop/read_index.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/endian.h"
#include "src/raft/rawnode.h"

/* A group of reads that share one ReadIndex request. The list can become empty
 * if clients cancel their reads. */
struct read_batch {
    struct list link;
    struct list requests;
    uint64_t seq;      /* sequence number of the first ReadIndex we sent */
    uint64_t index;    /* read index; valid once the batch is confirmed */
    uint64_t asked_at; /* tick at which we last sent a ReadIndex */
};

/* A ReadIndex and its response contain the node id and a sequence number, 8
 * bytes each. */
#define CONTEXT_LEN  16
#define QUESTION_LEN (CONTEXT_LEN + MACHINE_QUESTION_SIZE)

struct bytes reads_question(struct bytes ctx)
{
    return ctx.len == QUESTION_LEN
               ? (struct bytes){ctx.data + CONTEXT_LEN, MACHINE_QUESTION_SIZE}
               : (struct bytes){};
}

void reads_put_answer(struct bytes ctx,
                      const uint8_t answer[MACHINE_ANSWER_SIZE],
                      uint64_t applied, uint8_t out[READ_ANSWER_SIZE])
{
    ASSERT(ctx.len == QUESTION_LEN);
    memcpy(out, ctx.data, QUESTION_LEN);
    memcpy(out + QUESTION_LEN, answer, MACHINE_ANSWER_SIZE);
    put_be(out + QUESTION_LEN + MACHINE_ANSWER_SIZE, applied, 8);
}

void reads_init(struct reads *r, uint64_t node_id, uint64_t first_seq)
{
    *r = (struct reads){.node_id = node_id, .next_seq = first_seq};
    list_init(&r->queued);
    list_init(&r->deferred);
    list_init(&r->asked);
    list_init(&r->confirmed);
    r->passed = &r->confirmed;
}

static void free_batches(struct list *batches)
{
    struct list *it;

    while ((it = list_pop_front(batches)) != nullptr) {
        AUTO_FREE struct read_batch *b =
            container_of(it, struct read_batch, link);

        ASSERT(list_is_empty(&b->requests));
    }
}

void reads_release(struct reads *r)
{
    ASSERT(r->n == 0);
    ASSERT(list_is_empty(&r->queued));
    ASSERT(list_is_empty(&r->deferred));
    free_batches(&r->asked);
    free_batches(&r->confirmed);
}

int reads_add(struct reads *r, struct request *req)
{
    if (r->n >= PENDING_READS_MAX) {
        return ERR_OVERLOADED;
    }
    req->stage = REQUEST_READ_QUEUED;
    list_push_back(&r->queued, &req->link);
    r->n++;
    return 0;
}

static void set_stage(struct list *requests, enum request_stage stage)
{
    list_for_each (it, requests) {
        container_of(it, struct request, link)->stage = stage;
    }
}

static struct read_batch *new_batch(struct reads *r, uint64_t now)
{
    struct read_batch *b = xmalloc(sizeof(*b));

    *b = (struct read_batch){.seq = r->next_seq, .asked_at = now};
    list_init(&b->requests);
    list_push_back(&r->asked, &b->link);
    r->n_asked++;
    return b;
}

static void remove_asked(struct reads *r, struct read_batch *b)
{
    ASSERT(r->n_asked > 0);
    list_remove(&b->link);
    r->n_asked--;
}

/* Return the question that we must send to the leader for this batch. Returns
 * NULL if there is none, or if we are the leader. */
static const uint8_t *question_of(const struct reads *r,
                                  const struct read_batch *b)
{
    const struct request *first =
        container_of(b->requests.next, struct request, link);

    return !list_is_empty(&b->requests) && first->asks && !r->is_leader
               ? first->question
               : nullptr;
}

static void request_read_index(struct reads *r, struct rawnode *raw,
                               const uint8_t *question)
{
    uint8_t ctx[QUESTION_LEN];

    put_be(ctx, r->node_id, 8);
    put_be(ctx + 8, r->next_seq++, 8);
    if (question != nullptr) {
        memcpy(ctx + CONTEXT_LEN, question, MACHINE_QUESTION_SIZE);
    }
    rawnode_read_index(
        raw,
        (struct bytes){ctx, question != nullptr ? QUESTION_LEN : CONTEXT_LEN});
}

/* Send overdue questions again. Returns true if ordinary reads are overdue too,
 * so that the caller sends one new ReadIndex for all of them. */
static bool repeat_overdue(struct reads *r, struct rawnode *raw, uint64_t now)
{
    bool has_plain = false;

    list_for_each_safe (it, &r->asked) {
        struct read_batch *b = container_of(it, struct read_batch, link);

        if (b->asked_at >= r->overdue_before) {
            continue;
        }
        b->asked_at = now;
        if (list_is_empty(&b->requests)) {
            remove_asked(r, b);
            xfree(b);
        } else if (question_of(r, b) != nullptr) {
            request_read_index(r, raw, question_of(r, b));
        } else {
            has_plain = true;
        }
    }
    r->overdue_before = 0;
    return has_plain;
}

/* Return how many more questions we may send now. A leader answers its own
 * questions, so they need no messages. */
static size_t room_for_questions(const struct reads *r)
{
    return r->is_leader
               ? SIZE_MAX
               : READS_ASKED_MAX - min_size(r->n_asked, READS_ASKED_MAX);
}

/* Move deferred questions to the front of the queue, as many as we may send
 * now. */
static void queue_deferred(struct reads *r)
{
    size_t room = room_for_questions(r);
    struct list first;

    list_init(&first);
    for (; room > 0 && !list_is_empty(&r->deferred); room--) {
        list_move_back(&first, r->deferred.next);
    }
    list_splice(&first, &r->queued);
    list_splice(&r->queued, &first);
}

bool reads_need_flush(const struct reads *r)
{
    return !list_is_empty(&r->queued) || r->overdue_before != 0 ||
           (!list_is_empty(&r->deferred) && room_for_questions(r) > 0);
}

void reads_flush(struct reads *r, struct rawnode *raw, uint64_t now)
{
    bool has_plain = r->overdue_before != 0 && repeat_overdue(r, raw, now);
    struct read_batch *plain = nullptr;
    /* Reads that need information from the leader, such as how long a lease
     * still lasts. They have their own batch, because they may wait longer. */
    struct read_batch *asking = nullptr;
    struct list *it;

    queue_deferred(r);
    while ((it = list_pop_front(&r->queued)) != nullptr) {
        struct request *req = container_of(it, struct request, link);
        struct read_batch **b = req->asks ? &asking : &plain;

        if (req->asks && room_for_questions(r) == 0) {
            list_push_back(&r->deferred, it);
            continue;
        }
        if (*b == nullptr) {
            *b = new_batch(r, now);
        }
        list_push_back(&(*b)->requests, it);
        req->stage = REQUEST_READ_ASKED;
        if (req->asks && !r->is_leader) {
            request_read_index(r, raw, req->question);
            asking = nullptr;
        }
    }
    if (has_plain || plain != nullptr || asking != nullptr) {
        request_read_index(r, raw, nullptr);
    }
}

void reads_repeat(struct reads *r, uint64_t before)
{
    list_for_each (it, &r->asked) {
        if (container_of(it, struct read_batch, link)->asked_at < before) {
            r->overdue_before = before;
            return;
        }
    }
}

void reads_restart(struct reads *r)
{
    struct list again;
    struct list *it;

    list_init(&again);
    while ((it = list_pop_front(&r->asked)) != nullptr) {
        AUTO_FREE struct read_batch *b =
            container_of(it, struct read_batch, link);

        set_stage(&b->requests, REQUEST_READ_QUEUED);
        list_splice(&again, &b->requests);
    }
    r->n_asked = 0;
    /* Put the restarted reads first, because they are the oldest. */
    list_splice(&again, &r->deferred);
    list_splice(&again, &r->queued);
    list_splice(&r->queued, &again);
}

void reads_restart_uncommitted(struct reads *r, uint64_t commit)
{
    r->passed = &r->confirmed;
    list_for_each (it, &r->confirmed) {
        struct read_batch *b = container_of(it, struct read_batch, link);

        if (b->index > commit) {
            set_stage(&b->requests, REQUEST_READ_QUEUED);
            list_splice(&r->queued, &b->requests);
            b->index = 0; /* reads_applied frees the empty batch */
        }
    }
}

void reads_wait(struct reads *r, struct request *req, uint64_t index)
{
    struct read_batch *b = new_batch(r, 0);

    b->index = index;
    req->stage = REQUEST_READ_CONFIRMED;
    list_push_back(&b->requests, &req->link);
    remove_asked(r, b);
    list_push_back(&r->confirmed, &b->link);
    r->n++;
}

/* Copy the leader's answer into the reads of the batch. They must not finish
 * until we have applied the entries that the answer is based on. */
static void take_answer(struct read_batch *b, const uint8_t *ctx)
{
    const uint8_t *answer = ctx + QUESTION_LEN;

    b->index = max_u64(b->index, get_be(answer + MACHINE_ANSWER_SIZE, 8));
    list_for_each (it, &b->requests) {
        memcpy(container_of(it, struct request, link)->answer, answer,
               MACHINE_ANSWER_SIZE);
    }
}

void reads_confirmed(struct reads *r, const struct read_state *rs)
{
    if ((rs->ctx_len != CONTEXT_LEN && rs->ctx_len != QUESTION_LEN &&
         rs->ctx_len != READ_ANSWER_SIZE) ||
        get_be(rs->ctx, 8) != r->node_id) {
        return;
    }
    uint64_t seq = get_be(rs->ctx + 8, 8);

    list_for_each_safe (it, &r->asked) {
        struct read_batch *b = container_of(it, struct read_batch, link);
        const uint8_t *question = question_of(r, b);

        if (seq - b->seq >= r->next_seq - b->seq) {
            /* The response is older than `b`, or belongs to a request from
             * before our restart. */
            return;
        }
        if (question == nullptr || (rs->ctx_len > CONTEXT_LEN &&
                                    memcmp(rs->ctx + CONTEXT_LEN, question,
                                           MACHINE_QUESTION_SIZE) == 0)) {
            b->index = rs->index;
            if (question != nullptr && rs->ctx_len == READ_ANSWER_SIZE) {
                take_answer(b, rs->ctx);
            }
            set_stage(&b->requests, REQUEST_READ_CONFIRMED);
            remove_asked(r, b);
            list_push_back(&r->confirmed, it);
        }
    }
}

struct request *reads_applied(struct reads *r, uint64_t applied)
{
    if (applied != r->passed_at || r->holds_questions != r->passed_holding) {
        r->passed = &r->confirmed;
        r->passed_at = applied;
        r->passed_holding = r->holds_questions;
    }
    while (r->passed->next != &r->confirmed) {
        struct read_batch *b =
            container_of(r->passed->next, struct read_batch, link);
        struct request *req =
            list_is_empty(&b->requests)
                ? nullptr
                : container_of(b->requests.next, struct request, link);

        if (b->index > applied ||
            (req != nullptr && req->asks && r->holds_questions)) {
            r->passed = &b->link;
        } else if (req != nullptr) {
            reads_remove(r, req);
            return req;
        } else {
            list_remove(&b->link);
            xfree(b);
        }
    }
    return nullptr;
}

void reads_remove(struct reads *r, struct request *req)
{
    ASSERT(r->n > 0);
    list_remove(&req->link);
    req->stage = REQUEST_IDLE;
    r->n--;
}
