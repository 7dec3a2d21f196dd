/* See txn_call.h. We could encode a request with txn_encode, and let
 * src/rpc/proto_json.h convert that. But the import of 100,000 keys would then
 * take a fifth longer, so we write the JSON directly, and avoid printf. */

#include "src/client/txn_call.h"

#include "src/base/text.h"
#include "src/base/json_field.h"

/* --- the JSON form of requests --- */

/* Append `before`, and open an object for one key or a range of keys. */
static void open_keys(struct buf *b, const char *before, struct bytes key,
                      struct bytes end)
{
    buf_append_str(b, before);
    json_field_put_base64(b, "{", "key", key);
    if (end.len > 0) {
        json_field_put_base64(b, ",", "range_end", end);
    }
}

/* Append a further field, unless it has the default value 0. */
static void put_number(struct buf *b, const char *name, int64_t v)
{
    char out[20];

    if (v != 0) {
        struct bytes digits =
            text_digits(v < 0 ? 0 - (uint64_t)v : (uint64_t)v, out);

        buf_append_str(b, ",\"");
        buf_append_str(b, name);
        buf_append_str(b, v < 0 ? "\":\"-" : "\":\"");
        buf_append(b, digits.data, digits.len);
        buf_append_byte(b, '"');
    }
}

static void put_compare(struct buf *b, const struct txn_compare *c)
{
    static const char *const results[] = {
        [TXN_EQUAL] = "",
        [TXN_GREATER] = ",\"result\":\"GREATER\"",
        [TXN_LESS] = ",\"result\":\"LESS\"",
    };
    static const char *const targets[][2] = {
        [TXN_CREATE] = {",\"target\":\"CREATE\"", "create_revision"},
        [TXN_MOD] = {",\"target\":\"MOD\"", "mod_revision"},
        [TXN_LEASE] = {",\"target\":\"LEASE\"", "lease"},
    };

    ASSERT(c->result < ARRAY_LEN(results));
    ASSERT(targets[c->target][0] != nullptr);
    open_keys(b, "", c->key, c->range_end);
    buf_append_str(b, results[c->result]);
    buf_append_str(b, targets[c->target][0]);
    put_number(b, targets[c->target][1], c->number);
    buf_append_byte(b, '}');
}

static void put_range(struct buf *b, const char *before,
                      const struct txn_range *r)
{
    open_keys(b, before, r->key, r->range_end);
    put_number(b, "limit", r->limit);
    put_number(b, "revision", r->revision);
    buf_append_str(b, r->keys_only ? ",\"keys_only\":true" : "");
    buf_append_str(b, r->count_only ? ",\"count_only\":true}" : "}");
}

static void put_ops(struct buf *b, const struct txn_ops *ops)
{
    for (size_t i = 0; i < ops->n; i++) {
        const struct txn_op *op = &ops->items[i];

        buf_append_str(b, i == 0 ? "{" : ",{");
        if (op->kind == TXN_OP_RANGE) {
            put_range(b, "\"requestRange\":", &op->range);
        } else if (op->kind == TXN_OP_DELETE) {
            open_keys(b, "\"requestDeleteRange\":", op->delete.key,
                      op->delete.range_end);
            buf_append_byte(b, '}');
        } else {
            ASSERT(op->kind == TXN_OP_PUT);
            open_keys(b, "\"requestPut\":", op->put.key, (struct bytes){});
            json_field_put_base64(b, ",", "value", op->put.value);
            put_number(b, "lease", op->put.lease);
            buf_append_str(b, op->put.ignore_lease ? ",\"ignore_lease\":true}"
                                                   : "}");
        }
        buf_append_byte(b, '}');
    }
}

void txn_put_json(struct buf *b, const struct txn *t)
{
    buf_append_str(b, "{\"compare\":[");
    for (size_t i = 0; i < t->n_compares; i++) {
        buf_append_str(b, i == 0 ? "" : ",");
        put_compare(b, &t->compares[i]);
    }
    buf_append_str(b, "],\"success\":[");
    put_ops(b, &t->success);
    buf_append_str(b, "],\"failure\":[");
    put_ops(b, &t->failure);
    buf_append_str(b, "]}");
}

/* --- the calls --- */

int txn_call(const struct endpoint *to, const struct txn *t,
             Etcd__TxnResponse **out, struct errmsg *em)
{
    struct buf body = {};

    txn_put_json(&body, t);
    int rc = cluster_post(to, "/v3/kv/txn", buf_cstr(&body),
                          &etcd__txn_response__descriptor, out, em);

    buf_release(&body);
    if (rc == 0 && (*out)->header == nullptr) {
        cluster_free(*out);
        *out = nullptr;
        return errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, to->url);
    }
    return rc;
}

int range_call(const struct endpoint *to, struct txn_range range,
               Etcd__RangeResponse **out, struct errmsg *em)
{
    struct buf body = {};

    put_range(&body, "", &range);
    int rc = cluster_post(to, "/v3/kv/range", buf_cstr(&body),
                          &etcd__range_response__descriptor, out, em);

    buf_release(&body);
    if (rc == 0 && (*out)->header == nullptr) {
        cluster_free(*out);
        *out = nullptr;
        return errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, to->url);
    }
    return rc;
}

const Etcd__RangeResponse *txn_range_at(const Etcd__TxnResponse *r, size_t i)
{
    return i < r->n_responses && r->responses[i]->response_case ==
                                     ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE
               ? r->responses[i]->response_range
               : nullptr;
}
