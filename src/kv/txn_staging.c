/* See txn_staging.h. All parts are in one array, in the order of the log. They
 * never change, so a view only has to copy that array. */

#include "src/kv/txn_staging.h"

#include "src/base/alloc.h"
#include "src/kv/snapshot_records.h"
#include "src/kv/txn.h"

static_assert(sizeof(struct txn_op) + 2 * sizeof(void *) <=
                  STAGED_ELEMENT_BYTES,
              "the weight covers an operation, and its step in txn.c");

/* Who has begun a transaction. */
struct sender {
    uint64_t id; /* of the transaction */
    uint64_t user;
    uint64_t auth_revision; /* as in the command of the first part */
};

/* What a part and all parts before it add up to. */
struct totals {
    uint64_t n_parts;
    size_t n_compares;
    size_t n_ops;
    uint64_t weight;
    struct bytes last_key; /* points into one of the parts */
};

struct staged_part {
    size_t refs;
    struct sender sender;
    struct totals totals;
    /* These two are for kvstore_find_stalled, and are not replicated. */
    bool is_followed;
    uint64_t seen_ms;
    size_t len;
    uint8_t data[];
};

static struct bytes content_of(const struct staged_part *part)
{
    return (struct bytes){part->data, part->len};
}

static uint64_t space_of(const struct staged_part *part)
{
    return SPACE_PER_KEY + part->len;
}

uint64_t staging_weight_max(uint64_t max_data)
{
    return min_u64(kv_apply_memory_max(max_data), STAGED_WEIGHT_MAX);
}

/* --- the array of parts --- */

static void append(struct staging *s, struct staged_part *part)
{
    s->parts = xrealloc_array(s->parts, s->n + 1, sizeof(struct staged_part *));
    s->parts[s->n++] = part;
    s->bytes += space_of(part);
}

/* Return the newest part of a transaction, or NULL if it has none. */
static struct staged_part *newest_part(const struct staging *s, uint64_t id)
{
    for (size_t i = s->n; i > 0; i--) {
        if (s->parts[i - 1]->sender.id == id) {
            return s->parts[i - 1];
        }
    }
    return nullptr;
}

/* Remove the parts of a transaction from the store, and return them. */
static struct staging take_parts(struct kv_state *st, uint64_t id)
{
    struct staging *s = &st->staging;
    struct staging taken = {};
    size_t n_left = 0;

    for (size_t i = 0; i < s->n; i++) {
        if (s->parts[i]->sender.id == id) {
            append(&taken, s->parts[i]);
        } else {
            s->parts[n_left++] = s->parts[i];
        }
    }
    s->n = n_left;
    s->bytes -= taken.bytes;
    st->space.bytes -= taken.bytes;
    return taken;
}

static void drop_parts(struct kv_state *st, uint64_t id)
{
    AUTO(staging_release) struct staging dropped = take_parts(st, id);
}

void staging_drop_all(struct kv_state *st)
{
    st->space.bytes -= st->staging.bytes;
    staging_release(&st->staging);
}

void staging_copy(struct staging *to, const struct staging *from)
{
    *to = (struct staging){};
    for (size_t i = 0; i < from->n; i++) {
        from->parts[i]->refs++;
        append(to, from->parts[i]);
    }
}

static void unref_part(struct staged_part *part)
{
    if (part != nullptr && --part->refs == 0) {
        xfree(part);
    }
}

void staging_release(struct staging *s)
{
    for (size_t i = 0; i < s->n; i++) {
        unref_part(s->parts[i]);
    }
    xfree(s->parts);
    *s = (struct staging){};
}

/* --- staging a part --- */

/* Return whether `t` may follow a part that ends with `last_key`. A put must
 * not copy an old value, because the weight would not show that. */
static bool is_valid_part(const struct txn *t, struct bytes last_key)
{
    const struct txn_ops *ops = &t->success;

    if (t->failure.n > 0 || !txn_ops_ascend(ops) ||
        txn_check(t, TXN_OPS_LIMIT) < 0) {
        return false;
    }
    for (size_t i = 0; i < ops->n; i++) {
        if (ops->items[i].kind == TXN_OP_PUT &&
            ops->items[i].put.ignore_value) {
            return false;
        }
    }
    return ops->n == 0 || key_compare(last_key, txn_op_key(ops->items)) < 0;
}

/* Add the content of `part` to its totals. Returns false if it is not valid. */
static bool count_content(struct staged_part *part)
{
    struct totals *sum = &part->totals;
    struct txn t;

    if (txn_decode(content_of(part), &t) < 0) {
        return false;
    }
    bool is_valid = is_valid_part(&t, sum->last_key);

    sum->n_parts++;
    sum->n_compares += t.n_compares;
    sum->n_ops += t.success.n;
    sum->weight += part->len + (uint64_t)(t.n_compares + t.success.n) *
                                   STAGED_ELEMENT_BYTES;
    if (is_valid && t.success.n > 0) {
        sum->last_key = txn_op_key(&t.success.items[t.success.n - 1]);
    }
    txn_release(&t);
    return is_valid;
}

/* Stage the next part of a transaction, and return it. We check no limit that
 * can change, because a snapshot must load whatever has become of it. */
static int add_part(struct kv_state *st, struct sender sender,
                    struct bytes content, const struct staged_part **out)
{
    struct staged_part *before = newest_part(&st->staging, sender.id);

    if (st->staging.n == STAGED_PARTS_MAX) {
        return ERR_TOO_LARGE;
    }
    struct staged_part *part = xmalloc(sizeof(*part) + content.len);

    *part =
        (struct staged_part){.refs = 1, .sender = sender, .len = content.len};
    if (content.len > 0) {
        memcpy(part->data, content.data, content.len);
    }
    if (before != nullptr) {
        part->sender = before->sender;
        part->totals = before->totals;
        before->is_followed = true;
    }
    if (sender.id == 0 || !count_content(part)) {
        xfree(part);
        return ERR_MALFORMED;
    }
    append(&st->staging, part);
    st->space.bytes += space_of(part);
    *out = part;
    return 0;
}

static int stage_next(struct kvstore *s, const struct command *c)
{
    struct kv_state *st = s->state;
    struct sender sender = {c->part.id, c->user, c->auth_revision};
    const struct staged_part *part;
    int rc = quota_check_growth(st, SPACE_PER_KEY + c->part.txn.len);

    rc = rc < 0 ? rc : add_part(st, sender, c->part.txn, &part);
    if (rc < 0) {
        return rc;
    }
    if (part->totals.weight > staging_weight_max(st->space.max_data)) {
        return ERR_TOO_LARGE;
    }
    return kvstore_check_auth(s, part->sender.auth_revision);
}

int kvstore_stage(struct kvstore *s, const struct command *c)
{
    const struct command_part *p = &c->part;
    const struct staged_part *newest = newest_part(&s->state->staging, p->id);
    uint64_t n_staged = newest == nullptr ? 0 : newest->totals.n_parts;

    /* The leader cancels with a command that has no request id. */
    if (newest != nullptr && c->id != 0 && c->user != newest->sender.user) {
        return ERR_NOT_FOUND;
    }
    if (p->cancels) {
        drop_parts(s->state, p->id);
        return 0;
    }
    if (p->number != n_staged) {
        return p->number < n_staged && !p->is_last ? 0 : ERR_NOT_FOUND;
    }
    int rc = stage_next(s, c);

    if (rc < 0) {
        drop_parts(s->state, p->id);
    }
    return rc;
}

uint64_t kvstore_staged_weight(const struct kvstore *s, uint64_t id)
{
    const struct staged_part *newest = newest_part(&s->state->staging, id);

    return newest == nullptr ? 0 : newest->totals.weight;
}

uint64_t kvstore_find_stalled(struct kvstore *s, uint64_t now_ms,
                              uint64_t patience_ms)
{
    for (size_t i = 0; i < s->state->staging.n; i++) {
        struct staged_part *part = s->state->staging.parts[i];

        if (part->seen_ms == 0) {
            part->seen_ms = now_ms;
        } else if (!part->is_followed &&
                   now_ms >= part->seen_ms + patience_ms) {
            part->seen_ms = now_ms;
            return part->sender.id;
        }
    }
    return 0;
}

/* --- joining the parts of a transaction --- */

void kvstore_unstage(struct kvstore *s, uint64_t id, struct joined_txn *out)
{
    *out = (struct joined_txn){.staging = take_parts(s->state, id)};
    ASSERT(out->staging.n > 0);
    const struct totals *sum = &out->staging.parts[out->staging.n - 1]->totals;

    out->txn.compares = xrealloc_array(nullptr, sum->n_compares + 1,
                                       sizeof(struct txn_compare));
    out->txn.success.items =
        xrealloc_array(nullptr, sum->n_ops + 1, sizeof(struct txn_op));
}

bool joined_txn_go_on(struct joined_txn *j, size_t *n)
{
    while (j->n_decoded < j->staging.n && *n > 0) {
        const struct staged_part *part = j->staging.parts[j->n_decoded++];
        AUTO(txn_release) struct txn t = {};
        int rc = txn_decode(content_of(part), &t);

        ASSERT(rc == 0); /* count_content has decoded it before */
        for (size_t i = 0; i < t.n_compares; i++) {
            j->txn.compares[j->txn.n_compares++] = t.compares[i];
        }
        for (size_t i = 0; i < t.success.n; i++) {
            j->txn.success.items[j->txn.success.n++] = t.success.items[i];
        }
        *n -= min_size(*n, t.n_compares + t.success.n);
    }
    return j->n_decoded == j->staging.n;
}

void joined_txn_drop_done(struct joined_txn *j, size_t n_done)
{
    struct staged_part **parts = j->staging.parts;

    /* A part without operations has conditions, which we need until the first
     * operation runs. */
    while (n_done > 0 && j->n_dropped < j->staging.n &&
           parts[j->n_dropped]->totals.n_ops <= n_done) {
        unref_part(parts[j->n_dropped]);
        parts[j->n_dropped++] = nullptr;
    }
}

void joined_txn_release(struct joined_txn *j)
{
    txn_release(&j->txn);
    staging_release(&j->staging);
    j->n_decoded = j->n_dropped = 0;
}

/* --- staged parts in snapshots --- */

void staging_write(const struct staging *s, size_t i, struct record_writer *w)
{
    const struct staged_part *part = s->parts[i];
    struct buf *b = record_begin_item(w, 'P');

    record_put_varint(b, part->sender.id);
    record_put_varint(b, part->sender.user);
    record_put_varint(b, part->sender.auth_revision);
    record_put_bytes(b, content_of(part));
}

bool staging_read(struct kv_state *st, struct bytes *in)
{
    const struct staged_part *part;
    struct sender sender;
    struct bytes content;

    return record_take_varint(in, &sender.id) &&
           record_take_varint(in, &sender.user) &&
           record_take_varint(in, &sender.auth_revision) &&
           record_take_bytes(in, &content) &&
           add_part(st, sender, content, &part) == 0;
}
