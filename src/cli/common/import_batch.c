/* Sends keys in transactions (see import_batch.h).
 *
 * Each conditional write gets its own nested transaction, so that a failed
 * condition does not affect the other keys. If a request is too large, send_ops
 * splits it in half. */

#include "src/cli/common/import_batch.h"

#include <inttypes.h>

#include "httpapi/aliases.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/json_field.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/cli/common/interruption.h"
#include "src/cli/common/key_prefix.h"
#include "src/client/key_calls.h"
#include "src/client/real_etcd.h"
#include "src/client/lease_calls.h"

/* The most that we put into one transaction. By default, members accept 128
 * operations and 1.5 MiB. */
#define BATCH_KEYS  100
#define BATCH_BYTES (384 * KiB)

struct import_op {
    struct change_line line;
    struct import_condition when;
    struct import_lease lease; /* newly created if line.ttl is not 0 */
};

/* --- the life of a batch --- */

void import_batch_init(struct import_batch *b, const struct endpoint *to)
{
    *b = (struct import_batch){.to = to};
    b->ops = xcalloc(BATCH_KEYS, sizeof(*b->ops));
    for (size_t i = 0; i < BATCH_KEYS; i++) {
        change_line_init(&b->ops[i].line);
    }
    interruption_defer();
}

void import_batch_release(struct import_batch *b)
{
    interruption_allow();
    for (size_t i = 0; i < BATCH_KEYS; i++) {
        change_line_release(&b->ops[i].line);
    }
    xfree(b->ops);
}

/* --- building the JSON requests --- */

static void put_key(struct buf *b, const char *before,
                    const struct import_op *op)
{
    buf_append_str(b, before);
    json_field_put_base64(b, "{", "key", buf_bytes(&op->line.key));
}

/* Append the string `before`, followed by the request to write or delete the
 * key. */
static void put_write(struct buf *b, const char *before,
                      const struct import_op *op)
{
    put_key(b, before, op);
    if (op->line.has_value) {
        json_field_put_base64(b, ",", "value", buf_bytes(&op->line.value));
    }
    if (op->lease.id != 0 && op->lease.is_attached) {
        buf_append_str(b, ",\"ignore_lease\":true");
    } else if (op->lease.id != 0) {
        buf_printf(b, ",\"lease\":\"%" PRId64 "\"", op->lease.id);
    }
    buf_append_byte(b, '}');
}

static void put_operation(struct buf *b, const struct import_op *op)
{
    put_write(
        b, op->line.has_value ? "{\"requestPut\":" : "{\"requestDeleteRange\":",
        op);
    buf_append_byte(b, '}');
}

/* Append the string `before`, followed by a transaction that writes the key
 * only if its condition holds. */
static void put_conditional(struct buf *b, const char *before,
                            const struct import_op *op)
{
    bool is_equal = op->when.kind == IMPORT_IF_EQUAL;

    buf_append_str(b, before);
    put_key(b, "{\"compare\":[", op);
    buf_printf(
        b,
        ",\"target\":\"MOD\",\"result\":\"%s\",\"mod_revision\":\"%" PRIu64
        "\"}],\"success\":[",
        is_equal ? "EQUAL" : "LESS", op->when.revision + !is_equal);
    put_operation(b, op);
    buf_append_str(b, "]}");
}

/* Append a transaction for `n` keys. We don't nest a single conditional write,
 * because nesting needs a --max-txn-ops of at least 2. */
static void put_txn(struct buf *b, const struct import_op *ops, size_t n)
{
    if (n == 1 && ops->when.kind != IMPORT_ALWAYS) {
        put_conditional(b, "", ops);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        buf_append_str(b, i == 0 ? "{\"success\":[" : ",");
        if (ops[i].when.kind == IMPORT_ALWAYS) {
            put_operation(b, &ops[i]);
        } else {
            put_conditional(b, "{\"requestTxn\":", &ops[i]);
            buf_append_byte(b, '}');
        }
    }
    buf_append_str(b, "]}");
}

/* Call a method of etcd's API, and release `body`. Returns ERR_TOO_LARGE if
 * the request or the response exceeds a limit. */
static int post(const struct import_batch *b, const char *target,
                struct buf *body, const ProtobufCMessageDescriptor *d,
                void *out, struct errmsg *em)
{
    int rc = cluster_post(b->to, target, buf_cstr(body), d, out, em);

    buf_release(body);
    return rc;
}

/* --- results of the requests --- */

static void note_revision(struct import_batch *b, const Etcd__ResponseHeader *h)
{
    if (b->revision == 0 && h != NULL) {
        b->revision = (uint64_t)h->revision;
    }
}

static uint64_t revision_of(const Etcd__RangeResponse *r)
{
    return r->n_kvs == 0 ? 0 : (uint64_t)r->kvs[0]->mod_revision;
}

static int send_txn(struct import_batch *b, struct import_op *ops, size_t n,
                    struct errmsg *em)
{
    Etcd__TxnResponse *r = NULL;
    struct buf body = {0};
    int rc;

    put_txn(&body, ops, n);
    rc = post(b, "/v3/kv/txn", &body, &etcd__txn_response__descriptor, &r, em);
    if (rc < 0) {
        return rc;
    }
    note_revision(b, r->header);
    if (!r->succeeded && n == 1) {
        b->n_refused++;
    } else if (r->n_responses != n) {
        rc = errmsg_text(em, ERR_MALFORMED,
                         "%s: the response does not have all keys", b->to->url);
    }
    for (size_t i = 0; i < n && r->n_responses == n; i++) {
        const Etcd__ResponseOp *op = r->responses[i];

        if (op->response_case == ETCD__RESPONSE_OP__RESPONSE_RESPONSE_TXN &&
            !op->response_txn->succeeded) {
            b->n_refused++;
        } else {
            b->n_set++;
        }
    }
    cluster_free(r);
    return rc;
}

/* --- a key that is too large for a transaction ---
 *
 * In etcd's API, --max-value-size limits the whole request. For a plain HTTP
 * PUT, it limits only the value. So a member can store values that don't fit in
 * any transaction. */

static int read_alone(const struct import_batch *b, const struct import_op *op,
                      Etcd__RangeResponse **out, struct errmsg *em)
{
    struct buf body = {0};

    put_key(&body, "", op);
    buf_append_byte(&body, '}');
    return post(b, "/v3/kv/range", &body, &etcd__range_response__descriptor,
                out, em);
}

/* Return whether a PUT to `path` writes `key`. */
static bool is_path_of(const char *path, struct bytes key)
{
    struct aliases *a = aliases_new(text_bytes(path));
    bool is = path[0] == '/' && !key_path_may_be_refused(text_bytes(path)) &&
              (text_is(key, path) ||
               (a != NULL && bytes_equal(key, a->all.items[a->all.plain])));

    aliases_free(a);
    return is;
}

/* Write a key with a plain HTTP PUT. For a conditional write, `last` is the
 * revision that the key must still have. */
static int put_to_path(struct import_batch *b, const struct import_op *op,
                       const char *path, uint64_t last, struct errmsg *em)
{
    const struct key_write w = {.key = text_bytes(path),
                                .value = buf_bytes(&op->line.value),
                                .ttl_s = op->line.ttl,
                                .has_condition = op->when.kind != IMPORT_ALWAYS,
                                .if_revision = last};
    struct key_change change;
    int rc = key_write_to_path(b->to, &w, &change, em);

    b->n_set += rc == 0;
    b->n_refused += rc == ERR_CHANGED;
    if (rc == 0 && b->revision == 0) {
        b->revision = change.revision;
    }
    return rc == ERR_CHANGED ? 0 : rc;
}

/* Write a key with etcd's Put call, which does not support conditions. */
static int put_with_api(struct import_batch *b, const struct import_op *op,
                        struct errmsg *em)
{
    Etcd__PutResponse *r = NULL;
    struct buf body = {0};
    int rc;

    put_write(&body, "", op);
    rc = post(b, "/v3/kv/put", &body, &etcd__put_response__descriptor, &r, em);
    if (rc == 0) {
        note_revision(b, r->header);
        b->n_set++;
    }
    cluster_free(r);
    return rc;
}

/* Write one key outside a transaction. For a conditional write, `last` is the
 * key's current revision, which the caller has just read. */
static int write_alone(struct import_batch *b, const struct import_op *op,
                       uint64_t last, struct errmsg *em)
{
    struct bytes key = buf_bytes(&op->line.key);
    /* A plain HTTP PUT can set a TTL, but cannot attach the key to an existing
     * lease. */
    bool fits_put =
        op->line.has_value && (op->lease.id == 0 || op->line.ttl > 0);
    struct buf path = {0};
    int rc = 0;

    if (op->when.kind == IMPORT_IF_EQUAL ? last != op->when.revision
                                         : last > op->when.revision) {
        b->n_refused++;
    } else if (fits_put && is_path_of(key_put_path(&path, key), key) &&
               !real_etcd_is_at(b->to)) {
        rc = put_to_path(b, op, buf_cstr(&path), last, em);
    } else if (op->when.kind == IMPORT_ALWAYS) {
        rc = put_with_api(b, op, em);
    } else {
        rc = errmsg_text(em, ERR_TOO_LARGE,
                         "the request with its condition is too large");
    }
    buf_release(&path);
    return rc;
}

static int send_alone(struct import_batch *b, struct import_op *op,
                      struct errmsg *em)
{
    Etcd__RangeResponse *r = NULL;
    struct buf key = {0};
    int rc = op->when.kind != IMPORT_ALWAYS ? read_alone(b, op, &r, em) : 0;

    if (rc == 0) {
        rc = write_alone(b, op, r == NULL ? 0 : revision_of(r), em);
    }
    cluster_free(r);
    if (rc != ERR_TOO_LARGE) {
        return rc;
    }
    text_put_shown(&key, buf_bytes(&op->line.key));
    (void)errmsg_prefix(em, rc, "%.200s, with a value of %s, needs a larger %s",
                        buf_cstr(&key), size_text_of(op->line.value.len).text,
                        real_etcd_is_at(b->to) ? "--max-request-bytes"
                                               : "--max-value-size");
    buf_release(&key);
    return rc;
}

/* --- collecting and sending the keys --- */

static int send_ops(struct import_batch *b, struct import_op *ops, size_t n,
                    struct errmsg *em)
{
    int rc = interruption_is_pending()
                 ? errmsg_text(em, ERR_STOPPED, "interrupted")
             : n > 0 ? send_txn(b, ops, n, em)
                     : 0;

    if (rc != ERR_TOO_LARGE) {
        return rc;
    }
    if (n == 1) {
        return send_alone(b, ops, em);
    }
    rc = send_ops(b, ops, n / 2, em);
    return rc < 0 ? rc : send_ops(b, ops + n / 2, n - n / 2, em);
}

int import_batch_send(struct import_batch *b, struct errmsg *em)
{
    size_t n = b->n;

    b->n = b->bytes = 0;
    return send_ops(b, b->ops, n, em);
}

/* Return whether `key` is already in the current transaction. A transaction
 * cannot write the same key twice. */
static bool has_key(const struct import_batch *b, struct bytes key)
{
    for (size_t i = 0; i < b->n; i++) {
        if (bytes_equal(buf_bytes(&b->ops[i].line.key), key)) {
            return true;
        }
    }
    return false;
}

/* Find or create the lease for a key. Keys with the same TTL in one transaction
 * share a lease. */
static int find_lease(struct import_batch *b, struct import_op *op,
                      struct errmsg *em)
{
    for (const struct import_op *other = b->ops; other < op; other++) {
        if (other->line.ttl == op->line.ttl) {
            op->lease = other->lease;
            return 0;
        }
    }
    struct granted_lease lease = {0};
    int rc = lease_call_grant(b->to, op->line.ttl, &lease, em);

    op->lease.id = lease.id;
    return rc;
}

int import_batch_add(struct import_batch *b, const struct change_line *l,
                     struct import_condition when, struct import_lease lease,
                     struct errmsg *em)
{
    size_t bytes = l->key.len + l->value.len;
    struct import_op *op;
    int rc = 0;

    if (b->n == BATCH_KEYS || b->bytes + bytes > BATCH_BYTES ||
        has_key(b, buf_bytes(&l->key))) {
        rc = import_batch_send(b, em);
    }
    if (rc < 0) {
        return rc;
    }
    op = &b->ops[b->n++];
    b->bytes += bytes;
    buf_reset(&op->line.key);
    buf_reset(&op->line.value);
    buf_append(&op->line.key, l->key.data, l->key.len);
    buf_append(&op->line.value, l->value.data, l->value.len);
    op->line.has_value = l->has_value;
    op->line.ttl = lease.id == 0 ? l->ttl : 0;
    op->when = when;
    op->lease = lease;
    return op->line.ttl > 0 ? find_lease(b, op, em) : 0;
}

int import_batch_check(const struct import_batch *b, struct errmsg *em)
{
    return b->n_refused == 0
               ? 0
               : errmsg_text(em, ERR_CHANGED,
                             "%" PRIu64
                             " keys were changed by others during this "
                             "command, and were not overwritten",
                             b->n_refused);
}
