/* Transactions of an import. See import_batch.h. */

#include "src/cli/import_batch.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/client/cluster_calls.h"
#include "src/cli/command_line.h"
#include "src/cli/change_line.h"

/* Size at which a transaction is sent. Nodes accept 1.5 MiB. */
#define BATCH_BYTES (512 * KiB)

void import_batch_init(struct import_batch *b, const struct command_line *c,
                       import_compared_cb *cb, void *arg)
{
    *b = (struct import_batch){.c = c, .cb = cb, .arg = arg};
    buf_init(&b->txn, BUF_UNLIMITED);
    b->lines = xcalloc(IMPORT_BATCH_KEYS, sizeof(*b->lines));
    for (size_t i = 0; i < IMPORT_BATCH_KEYS; i++) {
        change_line_init(&b->lines[i]);
    }
}

void import_batch_release(struct import_batch *b)
{
    for (size_t i = 0; i < IMPORT_BATCH_KEYS; i++) {
        change_line_release(&b->lines[i]);
    }
    xfree(b->lines);
    buf_release(&b->txn);
}

static int call_api(const struct import_batch *b, const char *target,
                    const char *body, struct http_answer *a, struct errmsg *em)
{
    const struct http_call call = {
        .method = "POST",
        .target = target,
        .body = body,
        .fields = "Content-Type: application/json\r\n",
    };

    return cluster_call(&b->c->to, &call, a, em);
}

/* --- responses to the transactions of an import --- */

static void take_comparison(struct import_batch *b, size_t i,
                            const Etcd__ResponseOp *op)
{
    struct change_line *l = &b->lines[i];
    const Etcd__KeyValue *kv = NULL;

    if (op->response_case == ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE &&
        op->response_range->n_kvs > 0) {
        kv = op->response_range->kvs[0];
        (void)buf_append(&l->before, kv->value.data, kv->value.len);
    }
    l->has_before = kv != NULL;
    b->cb(b->arg, l, kv == NULL ? 0 : (uint64_t)kv->mod_revision);
}

static void take_results(struct import_batch *b, const Etcd__TxnResponse *r)
{
    for (size_t i = 0; i < b->n; i++) {
        const Etcd__ResponseOp *op = r->responses[i];

        if (b->is_comparison) {
            take_comparison(b, i, op);
        } else if (op->response_case ==
                       ETCD__RESPONSE_OP__RESPONSE_RESPONSE_TXN &&
                   !op->response_txn->succeeded) {
            b->n_refused++;
        } else {
            b->n_set++;
        }
    }
    if (b->is_comparison && b->compared_at == 0) {
        b->compared_at = (uint64_t)r->header->revision;
    } else if (!b->is_comparison && b->revision == 0) {
        b->revision = (uint64_t)r->header->revision;
    }
}

static int send_txn(struct import_batch *b, struct errmsg *em)
{
    Etcd__TxnResponse *r = NULL;
    struct http_answer a;
    int rc;

    if (b->n == 0) {
        return 0;
    }
    (void)buf_append_str(&b->txn, "]}");
    rc = call_api(b, "/v3/kv/txn", buf_cstr(&b->txn), &a, em);
    if (rc < 0 && b->is_comparison && !b->c->dry_run) {
        (void)errmsg_prefix(em, rc,
                            "the current values could not be read (to "
                            "overwrite them without a comparison, add --yes)");
    }
    if (rc == 0) {
        rc = cluster_read_answer(&b->c->to, buf_bytes(&a.body),
                                 &etcd__txn_response__descriptor, &r, em);
    }
    http_answer_release(&a);
    if (rc == 0 && (r->header == NULL || r->n_responses != b->n)) {
        rc = errmsg_text(em, ERR_MALFORMED,
                         "%s: the response does not have all keys",
                         b->c->to.url);
    }
    if (rc == 0) {
        take_results(b, r);
    }
    cluster_free(r);
    b->n = b->n_leases = 0;
    return rc;
}

/* --- transactions of an import --- */

/* Return whether the transaction has this key. It cannot set a key twice. */
static bool has_key(const struct import_batch *b, struct bytes key)
{
    for (size_t i = 0; i < b->n; i++) {
        struct bytes other = buf_bytes(&b->lines[i].key);

        if (other.len == key.len &&
            memcmp(other.data, key.data, key.len) == 0) {
            return true;
        }
    }
    return false;
}

/* Begin the next operation, in a new transaction if the last one is full. */
static int begin_line(struct import_batch *b, const struct change_line *l,
                      struct errmsg *em)
{
    struct change_line *own;
    int rc = 0;

    if (b->n == IMPORT_BATCH_KEYS ||
        b->txn.len + (l->key.len + l->value.len) * 4 / 3 > BATCH_BYTES ||
        has_key(b, buf_bytes(&l->key))) {
        rc = send_txn(b, em);
    }
    if (rc < 0) {
        return rc;
    }
    own = &b->lines[b->n];
    buf_reset(&own->key);
    buf_reset(&own->value);
    buf_reset(&own->before);
    (void)buf_append(&own->key, l->key.data, l->key.len);
    own->revision = l->revision;
    return 0;
}

static void begin_operation(struct import_batch *b)
{
    if (b->n == 0) {
        buf_reset(&b->txn);
    }
    (void)buf_append_str(&b->txn, b->n++ == 0 ? "{\"success\":[" : ",");
}

static void put_key(struct import_batch *b, const struct change_line *l)
{
    (void)buf_append_str(&b->txn, "\"key\":\"");
    text_put_base64(&b->txn, buf_bytes(&l->key));
    (void)buf_append_byte(&b->txn, '"');
}

int import_batch_compare(struct import_batch *b, const struct change_line *l,
                         struct errmsg *em)
{
    struct change_line *own;
    int rc = begin_line(b, l, em);

    if (rc < 0) {
        return rc;
    }
    own = &b->lines[b->n];
    (void)buf_append(&own->value, l->value.data, l->value.len);
    own->has_value = true;
    b->is_comparison = true;
    begin_operation(b);
    (void)buf_append_str(&b->txn, "{\"requestRange\":{");
    put_key(b, l);
    (void)buf_append_str(&b->txn, "}}");
    return 0;
}

static void take_id(void *ctx, const struct json_member *m)
{
    struct import_lease *l = ctx;

    if (text_is(m->name, "ID") && m->value.len < sizeof(l->id)) {
        memcpy(l->id, m->value.data, m->value.len);
        l->id[m->value.len] = '\0';
    }
}

/* Find or create the lease for a TTL. Keys with the same TTL in one transaction
 * share a lease. */
static int find_lease(struct import_batch *b, uint64_t ttl,
                      const struct import_lease **out, struct errmsg *em)
{
    struct import_lease *l = b->leases;
    struct http_answer a;
    char body[40];
    int rc;

    for (; l < b->leases + b->n_leases; l++) {
        if (l->ttl == ttl) {
            *out = l;
            return 0;
        }
    }
    *l = (struct import_lease){.ttl = ttl};
    (void)snprintf(body, sizeof(body), "{\"TTL\":\"%" PRIu64 "\"}", ttl);
    rc = call_api(b, "/v3/lease/grant", body, &a, em);
    if (rc == 0 &&
        (json_read_members(buf_bytes(&a.body), take_id, l) < 0 || !l->id[0])) {
        rc = errmsg_text(em, ERR_MALFORMED, "%s: the response has no lease",
                         b->c->to.url);
    }
    http_answer_release(&a);
    b->n_leases += rc == 0;
    *out = l;
    return rc;
}

/* Begin a nested transaction that sets a key under a condition. Returns false
 * if there is no condition. */
static bool put_condition(struct import_batch *b, const struct change_line *l)
{
    bool is_compared = !b->c->yes && l->revision > 0 && b->compared_at > 0;

    if (!b->c->missing && !is_compared) {
        return false;
    }
    (void)buf_append_str(&b->txn, "{\"requestTxn\":{\"compare\":[{");
    put_key(b, l);
    if (b->c->missing) {
        (void)buf_append_str(&b->txn, ",\"target\":\"VERSION\","
                                      "\"result\":\"EQUAL\",\"version\":\"0\"");
    } else {
        (void)buf_printf(&b->txn,
                         ",\"target\":\"MOD\",\"result\":\"LESS\","
                         "\"mod_revision\":\"%" PRIu64 "\"",
                         b->compared_at + 1);
    }
    (void)buf_append_str(&b->txn, "}],\"success\":[");
    return true;
}

int import_batch_set(struct import_batch *b, const struct change_line *l,
                     struct errmsg *em)
{
    const struct import_lease *lease = NULL;
    bool has_condition;
    int rc = begin_line(b, l, em);

    if (rc == 0 && l->ttl > 0) {
        rc = find_lease(b, l->ttl, &lease, em);
    }
    if (rc < 0) {
        return rc;
    }
    b->is_comparison = false;
    begin_operation(b);
    has_condition = put_condition(b, l);
    (void)buf_append_str(&b->txn, "{\"requestPut\":{");
    put_key(b, l);
    (void)buf_append_str(&b->txn, ",\"value\":\"");
    text_put_base64(&b->txn, buf_bytes(&l->value));
    (void)buf_printf(&b->txn, "\",\"lease\":\"%s\"}}%s",
                     lease == NULL ? "0" : lease->id,
                     has_condition ? "]}}" : "");
    return 0;
}

int import_batch_restore(struct import_batch *b, const struct change_line *l,
                         uint64_t last, struct errmsg *em)
{
    int rc = begin_line(b, l, em);

    if (rc < 0) {
        return rc;
    }
    b->is_comparison = false;
    begin_operation(b);
    (void)buf_append_str(&b->txn, "{\"requestTxn\":{\"compare\":[{");
    put_key(b, l);
    (void)buf_printf(&b->txn,
                     ",\"target\":\"MOD\",\"result\":\"EQUAL\","
                     "\"mod_revision\":\"%" PRIu64 "\"}],\"success\":[{",
                     last);
    (void)buf_append_str(&b->txn, l->has_value ? "\"requestPut\":{"
                                               : "\"requestDeleteRange\":{");
    put_key(b, l);
    if (l->has_value) {
        (void)buf_append_str(&b->txn, ",\"value\":\"");
        text_put_base64(&b->txn, buf_bytes(&l->value));
        (void)buf_append_byte(&b->txn, '"');
    }
    (void)buf_append_str(&b->txn, "}}]}}");
    return 0;
}

int import_batch_end(struct import_batch *b, struct errmsg *em)
{
    int rc = send_txn(b, em);

    return rc < 0 || b->c->missing || b->n_refused == 0
               ? rc
               : errmsg_text(em, ERR_CHANGED,
                             "%" PRIu64
                             " keys were changed by others during this "
                             "command, and were not overwritten",
                             b->n_refused);
}
