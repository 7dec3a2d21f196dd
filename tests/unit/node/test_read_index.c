/* Check that a read waits until its confirmed index is applied, and ignores
 * late responses. The reads use a real rawnode: a leader alone, which responds
 * at once, or a follower, to which the tests send responses late or twice. */

#include "src/node/loop/read_index.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/raft/rawnode.h"
#include "tests/lib/raft_fixture.h"

#define NODE_ID   UINT64_C(0x0102030405060708)
#define FIRST_SEQ UINT64_C(0xa0b0c0d0e0f00000)

struct fixture {
    struct node *n;
    struct reads r;
};

static void begin_with(struct fixture *f, size_t voters)
{
    f->n = NODE(.voters = {(uint64_t[]){1, 2}, voters}, .log_first = 2,
                .log_term0 = 1, .hs = {.term = 1, .commit = 1});
    reads_init(&f->r, NODE_ID, FIRST_SEQ);
}

static void begin_leader(struct fixture *f)
{
    begin_with(f, 1);
    node_lead(f->n);
}

static void begin_follower(struct fixture *f)
{
    begin_with(f, 2);
    node_follow(f->n, 2);
}

static void end(struct fixture *f)
{
    assert_int_equal(f->r.n, 0);
    reads_release(&f->r);
}

static void add_one(struct fixture *f, struct request *req, bool asks)
{
    *req = (struct request){.kind = REQUEST_READ, .asks = asks};
    list_init(&req->link);
    assert_int_equal(reads_add(&f->r, req), 0);
    assert_int_equal(req->stage, REQUEST_READ_QUEUED);
}

static void add(struct fixture *f, struct request *req)
{
    add_one(f, req, false);
}

static void flush(struct fixture *f, uint64_t now)
{
    reads_flush(&f->r, f->n->raw, now);
    node_drain(f->n);
}

/* Return the context of the n-th MsgReadIndex of the follower. */
static struct bytes asked(const struct fixture *f, size_t n)
{
    const struct raft_message *m = &f->n->sent.items[n];

    assert_true(n < f->n->sent.len);
    assert_int_equal(m->type, RAFT_MSG_READ_INDEX);
    assert_int_equal(m->entries.len, 1);
    return raft_entry_data(m->entries.items[0]);
}

/* Let the leader respond to the n-th MsgReadIndex, and process the read
 * state. */
static void answer(struct fixture *f, size_t n, uint64_t index)
{
    struct raft_message m = {
        .type = RAFT_MSG_READ_INDEX_RESP,
        .to = 1,
        .from = 2,
        .term = 1,
        .index = index,
    };
    size_t before = f->n->n_reads;

    raft_entries_take(&m.entries,
                      raft_entry_new(RAFT_ENTRY_NORMAL, asked(f, n)));
    assert_int_equal(rawnode_step(f->n->raw, &m), 0);
    raft_message_release(&m);
    node_drain(f->n);
    assert_int_equal(f->n->n_reads, before + 1);
    reads_confirmed(&f->r, &f->n->reads[before]);
}

/* --- ReadIndex requests --- */

TEST(test_all_that_is_queued_shares_one_context)
{
    static const uint8_t ctx[16] = {1,    2,    3,    4,    5,    6,    7, 8,
                                    0xa0, 0xb0, 0xc0, 0xd0, 0xe0, 0xf0, 0, 0};
    struct fixture f;
    struct request reqs[3];

    begin_leader(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add(&f, &reqs[i]);
    }
    flush(&f, 0);
    assert_int_equal(f.n->n_reads, 1);
    assert_int_equal(f.n->reads[0].ctx_len, sizeof(ctx));
    assert_memory_equal(f.n->reads[0].ctx, ctx, sizeof(ctx));
    for_each_row (i, reqs) {
        assert_int_equal(reqs[i].stage, REQUEST_READ_ASKED);
    }
    reads_confirmed(&f.r, &f.n->reads[0]);
    for_each_row (i, reqs) {
        assert_int_equal(reqs[i].stage, REQUEST_READ_CONFIRMED);
    }
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        assert_ptr_equal(reads_applied(&f.r, f.n->reads[0].index), &reqs[i]);
        assert_int_equal(reqs[i].stage, REQUEST_IDLE);
    }
    assert_null(reads_applied(&f.r, UINT64_MAX));
    end(&f);
}

TEST(test_each_flush_has_a_context_of_its_own)
{
    struct fixture f;
    struct request reqs[3];

    begin_follower(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add(&f, &reqs[i]);
        flush(&f, i);
    }
    assert_int_equal(f.n->sent.len, 3);
    for (size_t i = 1; i < ARRAY_LEN(reqs); i++) {
        assert_int_equal(asked(&f, i).len, asked(&f, 0).len);
        for (size_t j = 0; j < i; j++) {
            assert_memory_not_equal(asked(&f, i).data, asked(&f, j).data,
                                    asked(&f, i).len);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        reads_remove(&f.r, &reqs[i]);
    }
    end(&f);
}

/* A partly applied command delays only reads that the leader must answer. */
TEST(test_questions_of_the_leader_share_one_context)
{
    struct fixture f;
    struct request reqs[4];

    begin_leader(&f);
    f.r.is_leader = true;
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add_one(&f, &reqs[i], i % 2 == 0);
    }
    flush(&f, 0);
    assert_int_equal(f.n->n_reads, 1);
    assert_int_equal(f.n->reads[0].ctx_len, 16);
    reads_confirmed(&f.r, &f.n->reads[0]);
    f.r.holds_questions = true;
    assert_ptr_equal(reads_applied(&f.r, UINT64_MAX), &reqs[1]);
    assert_ptr_equal(reads_applied(&f.r, UINT64_MAX), &reqs[3]);
    assert_null(reads_applied(&f.r, UINT64_MAX));
    f.r.holds_questions = false;
    assert_ptr_equal(reads_applied(&f.r, UINT64_MAX), &reqs[0]);
    assert_ptr_equal(reads_applied(&f.r, UINT64_MAX), &reqs[2]);
    end(&f);
}

/* Each read that the leader must answer gets its own MsgReadIndex. */
TEST(test_each_question_of_a_follower_has_a_context)
{
    struct fixture f;
    struct request reqs[3];

    begin_follower(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add_one(&f, &reqs[i], true);
        reqs[i].question[0] = (uint8_t)i;
    }
    flush(&f, 0);
    assert_int_equal(f.n->sent.len, ARRAY_LEN(reqs));
    for_each_row (i, reqs) {
        struct bytes question = reads_question(asked(&f, i));

        assert_int_equal(question.len, MACHINE_QUESTION_SIZE);
        assert_memory_equal(question.data, reqs[i].question, question.len);
        reads_remove(&f.r, &reqs[i]);
    }
    end(&f);
}

TEST(test_a_flood_of_questions_waits_for_responses)
{
    struct fixture f;
    size_t n = READS_ASKED_MAX + 3;
    struct request *reqs = xcalloc(n, sizeof(*reqs));
    struct request plain;

    begin_follower(&f);
    for (size_t i = 0; i < n; i++) {
        add_one(&f, &reqs[i], true);
        memcpy(reqs[i].question, &i, sizeof(i));
    }
    flush(&f, 0);
    assert_int_equal(f.n->sent.len, READS_ASKED_MAX);
    assert_false(reads_need_flush(&f.r));

    answer(&f, 0, 1);
    assert_true(reads_need_flush(&f.r));
    add(&f, &plain);
    flush(&f, 0);
    assert_int_equal(reqs[READS_ASKED_MAX].stage, REQUEST_READ_ASKED);
    assert_int_equal(reqs[READS_ASKED_MAX + 1].stage, REQUEST_READ_QUEUED);
    assert_int_equal(plain.stage, REQUEST_READ_ASKED);

    reads_remove(&f.r, &plain);
    for (size_t i = 0; i < n; i++) {
        reads_remove(&f.r, &reqs[i]);
    }
    end(&f);
    xfree(reqs);
}

/* --- repeated ReadIndex requests --- */

TEST(test_restart_asks_under_a_new_context)
{
    struct fixture f;
    struct request req;

    begin_follower(&f);
    add(&f, &req);
    flush(&f, 0);
    reads_restart(&f.r);
    assert_int_equal(req.stage, REQUEST_READ_QUEUED);
    flush(&f, 1);
    assert_int_equal(req.stage, REQUEST_READ_ASKED);
    assert_int_equal(f.n->sent.len, 2);
    assert_memory_not_equal(asked(&f, 0).data, asked(&f, 1).data,
                            asked(&f, 0).len);
    /* The late response to the first MsgReadIndex is ignored, because its index
     * may be too old. */
    answer(&f, 0, 1);
    assert_int_equal(req.stage, REQUEST_READ_ASKED);
    assert_null(reads_applied(&f.r, UINT64_MAX));
    answer(&f, 1, 5);
    assert_int_equal(req.stage, REQUEST_READ_CONFIRMED);
    assert_null(reads_applied(&f.r, 4));
    assert_ptr_equal(reads_applied(&f.r, 5), &req);
    end(&f);
}

TEST(test_late_answer_while_queued_again_is_ignored)
{
    struct fixture f;
    struct request req;

    begin_follower(&f);
    add(&f, &req);
    flush(&f, 0);
    reads_restart(&f.r);
    answer(&f, 0, 1);
    assert_int_equal(req.stage, REQUEST_READ_QUEUED);
    assert_null(reads_applied(&f.r, UINT64_MAX));
    reads_remove(&f.r, &req);
    end(&f);
}

/* On a slow link, the response to the first attempt comes after the second one
 * was sent. It is too old only for the reads that have arrived since. */
TEST(test_any_attempt_since_its_arrival_confirms_a_read)
{
    struct fixture f;
    struct request reqs[3];

    begin_follower(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add(&f, &reqs[i]);
        flush(&f, 10 + i);
    }
    reads_repeat(&f.r, 10);
    flush(&f, 20);
    assert_int_equal(f.n->sent.len, 3);
    reads_repeat(&f.r, 12);
    flush(&f, 22);
    assert_int_equal(f.n->sent.len, 4);
    answer(&f, 0, 1);
    assert_ptr_equal(reads_applied(&f.r, 1), &reqs[0]);
    assert_null(reads_applied(&f.r, 1));
    answer(&f, 3, 1);
    assert_ptr_equal(reads_applied(&f.r, 1), &reqs[1]);
    assert_ptr_equal(reads_applied(&f.r, 1), &reqs[2]);
    end(&f);
}

TEST(test_a_question_needs_an_answer_to_the_same_question)
{
    struct fixture f;
    struct request reqs[3];

    begin_follower(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add_one(&f, &reqs[i], i < 2);
        reqs[i].question[0] = (uint8_t)i;
        flush(&f, 0);
    }
    answer(&f, 2, 1);
    assert_ptr_equal(reads_applied(&f.r, 1), &reqs[2]);
    reads_repeat(&f.r, 1);
    flush(&f, 10);
    assert_int_equal(f.n->sent.len, 5);
    answer(&f, 4, 1);
    assert_ptr_equal(reads_applied(&f.r, 1), &reqs[1]);
    assert_null(reads_applied(&f.r, 1));
    answer(&f, 0, 1);
    assert_ptr_equal(reads_applied(&f.r, 1), &reqs[0]);
    end(&f);
}

TEST(test_confirmed_reads_are_not_asked_again)
{
    struct fixture f;
    struct request req;

    begin_follower(&f);
    add(&f, &req);
    flush(&f, 0);
    answer(&f, 0, 7);
    reads_restart(&f.r);
    assert_int_equal(req.stage, REQUEST_READ_CONFIRMED);
    flush(&f, 1);
    assert_int_equal(f.n->sent.len, 1);
    assert_ptr_equal(reads_applied(&f.r, 7), &req);
    end(&f);
}

/* Repeated reads stay ahead of newer ones, and all share one MsgReadIndex. */
TEST(test_order_survives_a_restart)
{
    struct fixture f;
    struct request reqs[4];

    begin_follower(&f);
    add(&f, &reqs[0]);
    add(&f, &reqs[1]);
    flush(&f, 0);
    add(&f, &reqs[2]);
    flush(&f, 0);
    add(&f, &reqs[3]);
    reads_restart(&f.r);
    flush(&f, 1);
    assert_int_equal(f.n->sent.len, 3);
    answer(&f, 2, 1);
    for_each_row (i, reqs) {
        assert_ptr_equal(reads_applied(&f.r, 1), &reqs[i]);
    }
    end(&f);
}

/* --- responses --- */

TEST(test_answers_of_nobody_are_ignored)
{
    struct fixture f;
    struct request req;
    struct read_state rs = {.index = 1};

    begin_follower(&f);
    add(&f, &req);
    flush(&f, 0);
    rs.ctx_len = (uint8_t)asked(&f, 0).len;
    memcpy(rs.ctx, asked(&f, 0).data, rs.ctx_len);
    rs.ctx[0] ^= 1; /* the id of another node */
    reads_confirmed(&f.r, &rs);
    rs.ctx[0] ^= 1;
    rs.ctx_len--;
    reads_confirmed(&f.r, &rs);
    rs.ctx_len += 2;
    reads_confirmed(&f.r, &rs);
    rs.ctx_len = 0;
    reads_confirmed(&f.r, &rs);
    assert_int_equal(req.stage, REQUEST_READ_ASKED);
    reads_remove(&f.r, &req);
    end(&f);
}

/* A repeated response must not confirm a later read, or lower an index. */
TEST(test_doubled_answer_is_ignored)
{
    struct fixture f;
    struct request reqs[2];

    begin_follower(&f);
    add(&f, &reqs[0]);
    flush(&f, 0);
    add(&f, &reqs[1]);
    flush(&f, 0);
    answer(&f, 0, 5);
    answer(&f, 0, 3);
    assert_int_equal(reqs[1].stage, REQUEST_READ_ASKED);
    assert_null(reads_applied(&f.r, 4));
    assert_ptr_equal(reads_applied(&f.r, 5), &reqs[0]);
    answer(&f, 0, 5);
    assert_null(reads_applied(&f.r, UINT64_MAX));
    reads_remove(&f.r, &reqs[1]);
    end(&f);
}

TEST(test_served_once_applied_reaches_the_index)
{
    struct fixture f;
    struct request reqs[3];

    begin_follower(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add(&f, &reqs[i]);
        flush(&f, 0);
    }
    answer(&f, 0, 10);
    assert_null(reads_applied(&f.r, 0));
    assert_null(reads_applied(&f.r, 9));
    assert_ptr_equal(reads_applied(&f.r, 10), &reqs[0]);
    assert_null(reads_applied(&f.r, 19));
    /* Responses may arrive in any order. */
    answer(&f, 2, 20);
    answer(&f, 1, 15);
    assert_null(reads_applied(&f.r, 19));
    assert_ptr_equal(reads_applied(&f.r, 20), &reqs[1]);
    assert_ptr_equal(reads_applied(&f.r, 99), &reqs[2]);
    assert_null(reads_applied(&f.r, UINT64_MAX));
    end(&f);
}

/* --- removal --- */

/* A batch whose requests were all removed is not sent again. */
TEST(test_attempt_that_lost_its_requests)
{
    struct fixture f;
    struct request reqs[4];

    begin_follower(&f);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        add(&f, &reqs[i]);
        flush(&f, i);
    }
    answer(&f, 1, 1);
    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        reads_remove(&f.r, &reqs[i]);
    }
    reads_repeat(&f.r, 3);
    assert_null(reads_applied(&f.r, 1)); /* the first two batches end here */
    flush(&f, 9);
    assert_int_equal(f.n->sent.len, ARRAY_LEN(reqs)); /* nothing is repeated */
    end(&f); /* also frees the fourth batch */
}

/* --- bounds --- */

TEST(test_too_many_are_not_taken)
{
    struct fixture f;
    struct request *reqs = xcalloc(PENDING_READS_MAX, sizeof(*reqs));
    struct request more = {.kind = REQUEST_READ};

    begin_leader(&f);
    list_init(&more.link);
    for (size_t i = 0; i < PENDING_READS_MAX; i++) {
        if (i == PENDING_READS_MAX / 2) {
            flush(&f, 0); /* the limit includes started reads */
        }
        add(&f, &reqs[i]);
    }
    assert_int_equal(reads_add(&f.r, &more), ERR_OVERLOADED);
    assert_int_equal(more.stage, REQUEST_IDLE);
    assert_true(list_is_empty(&more.link));
    assert_int_equal(f.r.n, PENDING_READS_MAX);
    reads_confirmed(&f.r, &f.n->reads[0]);
    assert_ptr_equal(reads_applied(&f.r, UINT64_MAX), &reqs[0]);
    assert_int_equal(reads_add(&f.r, &more), 0);
    reads_remove(&f.r, &more);
    for (size_t i = 1; i < PENDING_READS_MAX; i++) {
        reads_remove(&f.r, &reqs[i]);
    }
    xfree(reqs);
    end(&f);
}
