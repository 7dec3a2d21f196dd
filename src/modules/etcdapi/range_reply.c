/* Sends responses that may be too long to build in memory (see range_reply.h).
 *
 * gRPC needs the length of a message up front, so we make two passes over the
 * key-value pairs (src/kv/range_cursor.h). The first pass adds up their
 * lengths. The second pass sends them as fast as the client reads, without
 * copying large values. If the response is short, we encode it during the first
 * pass and skip the second.
 *
 * A reply goes through these phases (enum reply_phase):
 *
 *   WAITING    we have not read anything yet
 *   CHOOSING   we evaluate the conditions in a read-only transaction
 *   MEASURING  first pass
 *   MEASURED   we wait until the connection has room for output
 *   SENDING    second pass
 *   STREAMING  we send RangeStream responses, which need no first pass
 *
 * The response must show the pairs as they were when each operation ran, so we
 * keep views of the store open. If the client reads so slowly that the views
 * take too much memory, the call fails with ERR_LIST_ENDED. If the response is
 * longer than gRPC allows, it fails with ERR_ANSWER_TOO_LONG. */

#include "src/modules/etcdapi/range_reply.h"

#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/machine/machine.h"

/* A response counts as short if it is smaller than this many times
 * rpc_piece(). */
#define SHORT_PIECES 4

/* Memory that we charge for each operation. It covers the decoded request, the
 * result and the struct reply_part. */
#define OPERATION_BYTES 512

/* We read about TURN_KEYS keys in each turn of the event loop. After reading
 * REPLY_KEYS keys for one reply, we move on to the next. */
#define TURN_KEYS  4096
#define REPLY_KEYS 1024

/* Maximum size of a response. gRPC clients do not accept longer messages. */
#define MESSAGE_MAX INT32_MAX

/* Field numbers of RangeResponse, and of the RangeStreamResponse around it. A
 * PutResponse has its previous pair in the field RANGE_PAIRS, too. */
enum {
    RANGE_PAIRS = 2,
    RANGE_MORE = 3,
    RANGE_COUNT = 4,
    STREAM_RANGE = 1,
};

/* Field numbers of DeleteRangeResponse. */
enum {
    DELETE_COUNT = 2,
    DELETE_PAIRS = 3,
};

/* Field numbers of TxnResponse. Those of ResponseOp are in enum txn_op_kind. */
enum {
    TXN_SUCCEEDED = 2,
    TXN_RESPONSES = 3,
};

/* Field numbers of LeaseLeasesResponse, and of the LeaseStatus in it. */
enum {
    LEASES_LIST = 2,
    LEASE_STATUS_ID = 1,
};

/* --- creating and freeing a reply --- */

static void count_reply(struct reply *g)
{
    call_count(&g->c,
               sizeof(*g) + g->message.cap + rope_bytes(&g->out) +
                   max_size(g->n_parts, g->n_elements) * OPERATION_BYTES +
                   (g->cursor == nullptr ? 0 : kv_cursor_bytes(g->cursor)));
}

static void close_cursor(struct reply *g)
{
    kv_cursor_close(g->cursor);
    g->cursor = nullptr;
}

static void release_reply(struct call *c)
{
    struct reply *g = container_of(c, struct reply, c);

    rope_release(&g->out);
    close_cursor(g);
    kv_txn_free(g->choosing);
    txn_result_release(&g->result);
    txn_release(&g->txn);
    wait_leave(&g->waiter);
    xfree(g->parts);
    buf_release(&g->message);
    buf_release(&g->before);
}

struct reply *reply_new(struct rpc_call *rpc, bool is_plain)
{
    struct reply *g = call_begin(rpc, sizeof(*g), release_reply);

    waiter_init(&g->waiter, g->c.rpc->payer);
    rope_init(&g->out, rpc->payer);
    g->is_plain = is_plain;
    g->is_short = true;
    return g;
}

static void reply_fail(struct reply *g, int rc)
{
    char text[160];

    if (g->is_done) {
        (void)snprintf(text, sizeof(text),
                       "etcdserver: the write is done, but there is no answer: "
                       "%s",
                       err_str(rc));
        call_end(&g->c, RPC_UNKNOWN, text);
    } else {
        call_fail(&g->c, rc);
    }
}

/* --- the parts of a reply --- */

static void add_part(struct reply *g, const struct txn_response *r,
                     size_t parent)
{
    g->parts =
        xgrow(g->parts, &g->parts_cap, g->n_parts + 1, sizeof(*g->parts));
    g->parts[g->n_parts++] = (struct reply_part){.r = r, .parent = parent};
}

/* Add a part to g->parts for each operation in a transaction. A nested
 * transaction gets a part too, followed by the parts for its operations. */
static void add_parts(struct reply *g, const struct txn_result *t,
                      size_t parent)
{
    for (size_t i = 0; i < t->n_responses; i++) {
        const struct txn_response *r = &t->responses[i];

        add_part(g, r, parent);
        if (r->nested != nullptr) {
            add_parts(g, r->nested, g->n_parts - 1);
        }
    }
}

/* Each response contains a list of pairs, or a list of responses if it is for a
 * transaction. put_before appends the fields that come before this list, and
 * put_after appends the fields that come after it. */
static void put_before(const struct reply *g, const struct txn_response *r,
                       struct buf *b)
{
    if (r->kind == TXN_OP_DELETE) {
        pb_append_u64(b, DELETE_COUNT, r->n_deleted);
    } else if (r->kind == TXN_OP_TXN) {
        pb_append_u64(b, TXN_SUCCEEDED, r->nested->succeeded);
    } else if (r->kind == REPLY_LEASE_KEYS) {
        buf_append(b, g->before.data, g->before.len);
    }
}

static void put_after(const struct reply_part *p, struct buf *b)
{
    if (p->r->kind == TXN_OP_RANGE) {
        pb_append_u64(b, RANGE_MORE, p->more);
        pb_append_u64(b, RANGE_COUNT, p->count);
    }
}

/* Append the header for one operation in a transaction. It holds only the
 * revision, and is empty for a nested transaction. */
static void put_op_header(const struct txn_response *r, struct buf *b)
{
    size_t at = pb_begin_message(b, FIELD_HEADER);

    pb_append_u64(b, HEADER_REVISION, r->kind == TXN_OP_TXN ? 0 : r->revision);
    pb_end_message(b, at);
}

/* Return the encoded size of an operation's response. We use `b` as scratch
 * space, but leave its contents unchanged. */
static uint64_t response_size(const struct reply *g, const struct reply_part *p,
                              struct buf *b)
{
    size_t len = b->len;
    size_t others;

    put_op_header(p->r, b);
    put_before(g, p->r, b);
    put_after(p, b);
    others = b->len - len;
    b->len = len;
    return others + p->size;
}

/* Return the encoded size of a field that holds `len` bytes. We use 64 bits
 * because we measure a response before we refuse it, so it can exceed 4 GiB. */
static uint64_t field_size(uint64_t len)
{
    return 1 + pb_varint_size(len) + len;
}

/* Encode the start of parts[i], which is everything before its pairs. */
static void put_head(const struct reply *g, size_t i, struct buf *b)
{
    const struct reply_part *p = &g->parts[i];

    if (i > 0) {
        uint64_t size = response_size(g, p, b);

        pb_append_head(b, TXN_RESPONSES, field_size(size));
        pb_append_head(b, p->r->kind, size);
        put_op_header(p->r, b);
    }
    put_before(g, p->r, b);
}

/* Compute the size of each transaction by adding up the responses inside it. */
static void add_up(struct reply *g, struct buf *b)
{
    for (size_t i = g->n_parts - 1; i > 0; i--) {
        const struct reply_part *p = &g->parts[i];

        g->parts[p->parent].size +=
            field_size(field_size(response_size(g, p, b)));
    }
}

/* Encode a pair into `b`, or only measure it if `b` is NULL. Returns its
 * encoded size, or 0 if the pair does not belong in the response. */
static size_t encode(struct reply *g, const struct kv_pair *pair, struct buf *b)
{
    const struct txn_response *r = g->parts[g->at].r;
    unsigned field = r->kind == TXN_OP_DELETE ? DELETE_PAIRS : RANGE_PAIRS;
    uint64_t id;

    switch (r->kind) {
    case REPLY_LEASES:
        id = (uint64_t)kv_lease_id(pair->key);
        if (b != nullptr) {
            pb_append_head(b, LEASES_LIST, pb_u64_size(id));
            pb_append_u64(b, LEASE_STATUS_ID, id);
        }
        return pb_bytes_size(pb_u64_size(id));
    case REPLY_LEASE_KEYS:
        if (pair->numbers.lease != g->lease) {
            return 0;
        }
        if (b != nullptr) {
            pb_append_bytes(b, LEASE_RESPONSE_KEYS, pair->key);
        }
        return pb_bytes_size(pair->key.len);
    default:
        if (b == &g->out.text) {
            lend_pair(&g->out, field, pair, r->keys_only);
        } else if (b != nullptr) {
            put_pair(b, field, pair, r->keys_only);
        }
        return pair_size(pair, r->keys_only);
    }
}

/* Open a cursor over the current operation's pairs, unless one is already
 * open. */
static int open_part(struct reply *g)
{
    return g->cursor != nullptr
               ? 0
               : kv_cursor_open_read(g->parts[g->at].r->read, &g->cursor);
}

static bool has_pairs(const struct reply *g)
{
    return g->cursor != nullptr || g->parts[g->at].r->read != nullptr;
}

/* --- first pass: measuring the response --- */

static bool measure(void *arg, const struct kv_pair *pair)
{
    struct reply *g = arg;
    struct reply_part *p = &g->parts[g->at];
    struct etcdapi *a = g->c.api;
    size_t size;

    if (p->r->kind == REPLY_LEASES &&
        !may_read_lease(g->c.rpc, kv_lease_id(pair->key))) {
        g->is_denied = true;
        return false;
    }
    if (g->is_short && g->out.text.len + a->out.len +
                               (p->r->keys_only ? 0 : pair->value.len) >=
                           SHORT_PIECES * rpc_piece(g->c.rpc)) {
        g->is_short = false;
        rope_release(&g->out);
    }
    size = encode(g, pair, g->is_short ? &a->out : nullptr);
    p->n += size > 0;
    p->size += size;
    return true;
}

/* Measure the remaining parts, starting with parts[g->at]. Returns 0 when done,
 * 1 if the budget in *left ran out, or an error. */
static int measure_parts(struct reply *g, size_t *left)
{
    for (; g->at < g->n_parts; g->at++) {
        struct reply_part *p = &g->parts[g->at];
        int rc;

        if (*left == 0) {
            return 1;
        }
        if (has_pairs(g)) {
            rc = open_part(g);
            if (rc == 0) {
                rc = kv_cursor_next(g->cursor, left, measure, g);
            }
            rc = g->is_denied ? ERR_PERMISSION_DENIED : rc;
            if (rc != 0) {
                return rc;
            }
            if (p->r->kind == TXN_OP_RANGE) {
                p->count = kv_cursor_count(g->cursor);
                p->more = kv_cursor_has_more(g->cursor);
            }
        }
        *left -= *left > 0;
        if (g->n_parts > 1) {
            close_cursor(g); /* the next part needs a new cursor */
        }
    }
    return 0;
}

/* If the response is still short, save the pairs that measure() has encoded, so
 * that we do not have to read them again. */
static void keep(struct reply *g, struct bytes pairs)
{
    if (g->is_short && pairs.len > 0) {
        buf_append(&g->out.text, pairs.data, pairs.len);
    }
}

/* Most responses are short, and we send those at once if there is room. */
static void send_if_short(struct reply *g);

/* Continue the first pass, which measures the response. May free `g`. */
static void measure_some(struct reply *g)
{
    struct etcdapi *a = g->c.api;
    struct rpc_call *rpc = g->c.rpc;
    struct buf *b = answer_begin(a, g->revision);
    size_t header = b->len;
    size_t left = REPLY_KEYS;
    int rc = measure_parts(g, &left);

    a->turn_keys += REPLY_KEYS - left + 1;
    if (rc < 0) {
        reply_fail(g, rc);
        return;
    }
    if (rc == 0 && g->parts[0].r == &g->root && g->root.kind == TXN_OP_RANGE &&
        g->is_short && g->out.text.len == 0 && rpc_has_room(rpc)) {
        put_after(&g->parts[0], b); /* `b` already holds all the pairs */
        call_answer(&g->c);
        return;
    }
    keep(g, (struct bytes){b->data + header, b->len - header});
    if (g->cursor != nullptr) {
        kv_cursor_hold(g->cursor);
    }
    count_reply(g);
    if (rc == 0) {
        g->phase = REPLY_MEASURED;
        send_if_short(g);
    }
}

/* --- second pass: sending the response --- */

static void send_kept(struct reply *g, struct buf *b)
{
    const uint8_t *pairs = g->out.text.data;

    for (size_t i = 0; i < g->n_parts; i++) {
        const struct reply_part *p = &g->parts[i];

        put_head(g, i, b);
        if (p->n > 0) {
            buf_append(b, pairs, (size_t)p->size);
            pairs += p->size;
        }
        put_after(p, b);
    }
    call_answer(&g->c);
}

static void begin_sending(struct reply *g)
{
    struct rpc_call *rpc = g->c.rpc;
    struct buf *b = answer_begin(g->c.api, g->revision);
    size_t header = b->len;
    uint64_t size;

    add_up(g, b);
    if (g->is_short) {
        send_kept(g, b);
        return;
    }
    put_before(g, g->parts[0].r, b);
    put_after(&g->parts[0], b);
    size = b->len + g->parts[0].size;
    if (size > MESSAGE_MAX) {
        reply_fail(g, ERR_ANSWER_TOO_LONG);
        return;
    }
    rpc_begin_message(rpc, (size_t)size);
    rpc_write(rpc, (struct bytes){b->data, header});
    g->phase = REPLY_SENDING;
    g->at = 0;
    if (g->cursor != nullptr) {
        kv_cursor_rewind(g->cursor);
    }
}

static void send_if_short(struct reply *g)
{
    if (g->is_short) {
        close_cursor(g);
        if (rpc_has_room(g->c.rpc)) {
            begin_sending(g);
        }
    }
}

static bool is_piece_full(const struct reply *g)
{
    return rope_len(&g->out) >= rpc_piece(g->c.rpc);
}

static bool add_pair(void *arg, const struct kv_pair *pair)
{
    struct reply *g = arg;

    if (is_piece_full(g)) {
        return false;
    }
    g->n_sent += encode(g, pair, &g->out.text) > 0;
    return true;
}

/* Encode the remaining parts, starting with parts[g->at]. Returns 0 when done,
 * 1 if there is more to do, or an error. */
static int send_parts(struct reply *g, struct buf *b, size_t *left)
{
    for (; g->at < g->n_parts; g->at++) {
        const struct reply_part *p = &g->parts[g->at];

        if (*left == 0 || is_piece_full(g)) {
            return 1;
        }
        if (!g->has_head) {
            put_head(g, g->at, b);
            g->has_head = true;
        }
        if (g->n_sent < p->n) {
            int rc = open_part(g);

            if (rc == 0) {
                rc = kv_cursor_next(g->cursor, left, add_pair, g);
            }
            if (rc < 0 || g->n_sent < p->n) {
                return rc;
            }
        }
        *left -= *left > 0;
        put_after(p, b);
        close_cursor(g);
        g->has_head = false;
        g->n_sent = 0;
    }
    return 0;
}

/* Write as much of g->out as the connection has room for. May free `g`. */
static void write_out(struct reply *g)
{
    if (!rpc_write_rope(g->c.rpc, &g->out)) {
        count_reply(g);
    } else if (g->is_complete) {
        call_end(&g->c, RPC_OK, nullptr);
    } else {
        rope_release(&g->out);
        count_reply(g);
    }
}

/* Continue the second pass, which sends the pairs. May free `g`. */
static void reply_send_some(struct reply *g)
{
    size_t left = REPLY_KEYS;
    int rc = send_parts(g, &g->out.text, &left);

    g->c.api->turn_keys += REPLY_KEYS - left + 1;
    if (rc < 0) {
        reply_fail(g, rc);
        return;
    }
    g->is_complete = rc == 0;
    write_out(g);
}

/* --- sending a range as a stream of responses --- */

static bool add_streamed(void *arg, const struct kv_pair *pair)
{
    struct reply *g = arg;

    if (is_piece_full(g)) {
        return false;
    }
    lend_pair(&g->out, RANGE_PAIRS, pair, g->range.keys_only);
    return true;
}

/* Send the next few pairs as one RangeStream response. Only the last response
 * carries the header and the key count. May free `g`. */
static void stream_some(struct reply *g)
{
    struct etcdapi *a = g->c.api;
    struct rpc_call *rpc = g->c.rpc;
    struct buf *b = &g->out.text;
    size_t left = REPLY_KEYS;
    int rc = kv_cursor_next(g->cursor, &left, add_streamed, g);

    a->turn_keys += REPLY_KEYS - left + 1;
    if (rc < 0) {
        reply_fail(g, rc);
        return;
    }
    if (rc > 0) {
        kv_cursor_hold(g->cursor);
    } else {
        answer_put_header(a, b, g->revision);
        pb_append_u64(b, RANGE_MORE, kv_cursor_has_more(g->cursor));
        pb_append_u64(b, RANGE_COUNT, kv_cursor_count(g->cursor));
        close_cursor(g); /* the store may change while we send the rest */
    }
    /* We may have no pairs yet, if the cursor is still sorting or filtering. */
    if (b->len > 0) {
        buf_reset(&a->out);
        pb_append_head(&a->out, STREAM_RANGE, rope_len(&g->out));
        rpc_begin_message(rpc, a->out.len + rope_len(&g->out));
        rpc_write(rpc, buf_bytes(&a->out));
    }
    g->is_complete = rc == 0;
    write_out(g);
}

/* --- work in each turn of the event loop --- */

static uint64_t revision_for_header(const struct reply *g, uint64_t now)
{
    uint64_t shown = machine_shown_revision(g->c.api->node);

    return shown != 0 ? shown : now;
}

static void choose_some(struct reply *g)
{
    size_t left = REPLY_KEYS;
    int rc = kv_txn_go_on(g->choosing, &left);

    g->c.api->turn_keys += REPLY_KEYS - left + 1;
    if (rc < 0) {
        reply_fail(g, rc);
    } else if (rc == 0) {
        kv_txn_free(g->choosing);
        g->choosing = nullptr;
        g->revision = revision_for_header(g, g->result.revision);
        add_parts(g, &g->result, 0);
        g->phase = REPLY_MEASURING;
    }
}

/* Open a cursor over the keys in g->range. If that fails, end the call and
 * return false. */
static bool open_range(struct reply *g)
{
    int rc = kv_cursor_open(machine_store(g->c.api->node), &g->range, false,
                            &g->cursor);

    if (rc < 0) {
        reply_fail(g, rc);
        return false;
    }
    g->revision = revision_for_header(g, kv_cursor_revision(g->cursor));
    g->phase = g->c.rpc->method->sends_many ? REPLY_STREAMING : REPLY_MEASURING;
    return true;
}

/* Pause until on_reply_room is called. The store may change in the meantime, so
 * we freeze the cursor's view of it. A stream that has not sent anything yet
 * has not done this before. */
static void wait_for_room(struct reply *g)
{
    if (g->cursor != nullptr) {
        kv_cursor_hold(g->cursor);
    }
    wait_leave(&g->waiter);
}

/* Continue the reply in its current phase. May free `g`. */
static void reply_go_on(struct reply *g)
{
    switch (g->phase) {
    case REPLY_CHOOSING:
        choose_some(g);
        break;
    case REPLY_MEASURING:
        measure_some(g);
        break;
    case REPLY_MEASURED:
    case REPLY_SENDING:
    case REPLY_STREAMING:
        if (!rpc_has_room(g->c.rpc)) {
            wait_for_room(g);
        } else if (g->phase == REPLY_MEASURED) {
            begin_sending(g);
        } else if (!rope_is_done(&g->out)) {
            g->c.api->turn_keys++;
            write_out(g);
        } else if (g->phase == REPLY_STREAMING) {
            stream_some(g);
        } else {
            reply_send_some(g);
        }
        break;
    case REPLY_WAITING:
        if (open_range(g)) {
            reply_go_on(g);
        }
        break;
    }
}

bool replies_turn(struct etcdapi *a)
{
    struct waiter *next;

    a->turn_keys = 0;
    while (a->turn_keys < TURN_KEYS &&
           (next = wait_rotate(&a->replies)) != nullptr) {
        reply_go_on(container_of(next, struct reply, waiter));
    }
    return !wait_is_empty(&a->replies);
}

void on_reply_room(struct rpc_call *rpc)
{
    struct reply *g = rpc->data;

    wait_join(&g->c.api->replies, &g->waiter);
}

/* --- starting a reply --- */

static void reply_begin(struct reply *g, enum reply_phase phase)
{
    struct etcdapi *a = g->c.api;

    g->phase = phase;
    wait_join(&a->replies, &g->waiter);
    if (a->turn_keys < TURN_KEYS && !wait_is_stopped(&a->replies)) {
        reply_go_on(g);
    }
}

/* Start answering a read. For a linearizable read, the caller has already
 * waited until this node is up to date. */
static void begin_read(struct call *c)
{
    struct reply *g = container_of(c, struct reply, c);

    add_part(g, &g->root, 0);
    if (g->is_plain) {
        g->root.kind = TXN_OP_RANGE;
        g->root.keys_only = g->range.keys_only;
        reply_begin(g, REPLY_WAITING);
        return;
    }
    g->root.kind = TXN_OP_TXN;
    g->root.nested = &g->result;
    g->choosing =
        kv_txn_begin_read(machine_store(g->c.api->node), &g->txn, &g->result);
    reply_begin(g, REPLY_CHOOSING);
}

/* Make every read in `t` use the revision `shown`, unless it asks for a
 * specific revision. */
static void show_revision(struct txn *t, int64_t shown)
{
    struct txn_ops *branches[] = {&t->success, &t->failure};

    for (size_t k = 0; k < ARRAY_LEN(branches); k++) {
        for (size_t i = 0; i < branches[k]->n; i++) {
            struct txn_op *op = &branches[k]->items[i];

            if (op->kind == TXN_OP_TXN) {
                show_revision(op->txn, shown);
            } else if (op->kind == TXN_OP_RANGE && op->range.revision <= 0) {
                op->range.revision = shown;
            }
        }
    }
}

void reply_read(struct reply *g, struct bytes message, bool is_local)
{
    const struct raftnode *node = g->c.api->node;
    int64_t shown = (int64_t)machine_shown_revision(node);
    struct txn_op op;
    const char *why;
    int rc;

    buf_append(&g->message, message.data, message.len);
    if (g->is_plain) {
        rc = txn_op_decode(TXN_OP_RANGE, buf_bytes(&g->message), &op);
        g->range = op.range;
        g->range.revision = op.range.revision > 0 ? op.range.revision : shown;
    } else {
        rc = txn_decode(buf_bytes(&g->message), &g->txn);
        g->n_elements = txn_count_elements(message);
        show_revision(&g->txn, shown);
    }
    ASSERT(rc == 0); /* the caller has decoded this message before */
    count_reply(g);
    if (is_local && kvstore_has_revisions(machine_store(node)) &&
        raftnode_is_up_to_date(node, &why)) {
        begin_read(&g->c);
    } else {
        call_read(&g->c, begin_read);
    }
}

void reply_with_result(struct call *c)
{
    struct reply *g = container_of(c, struct reply, c);

    g->result = *c->req.result;
    *c->req.result = (struct txn_result){};
    g->revision = c->req.revision;
    g->is_done = true;
    if (g->is_plain) {
        add_part(g, &g->result.responses[0], 0);
    } else {
        g->root.kind = TXN_OP_TXN;
        g->root.nested = &g->result;
        add_part(g, &g->root, 0);
        add_parts(g, &g->result, 0);
    }
    reply_begin(g, REPLY_MEASURING);
}

/* --- replies that list leases or their keys --- */

static void begin_leases(struct reply *g, enum reply_kind kind)
{
    /* The reply may not start right away, so freeze the cursor's view of the
     * store. */
    kv_cursor_hold(g->cursor);
    g->revision = kv_cursor_revision(g->cursor);
    g->root.kind = kind;
    add_part(g, &g->root, 0);
    reply_begin(g, REPLY_MEASURING);
}

void reply_with_leases(struct call *c)
{
    struct reply *g = container_of(c, struct reply, c);

    g->cursor = kv_cursor_open_leases(machine_store(c->api->node));
    begin_leases(g, REPLY_LEASES);
}

void reply_with_lease_keys(struct reply *g, int64_t id, struct bytes before)
{
    g->cursor = kv_cursor_open_lease_keys(machine_store(g->c.api->node), id);
    g->lease = id;
    buf_append(&g->before, before.data, before.len);
    begin_leases(g, REPLY_LEASE_KEYS);
}
