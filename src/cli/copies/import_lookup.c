/* See import_lookup.h. The keys of an import usually lie next to each other,
 * so one range request reads thousands of them. But there may be many foreign
 * keys between them, or keys that we may not read. So we count the keys in a
 * range first, and ask for ours by name if the range does not suit us. */

#include "src/cli/copies/import_lookup.h"

#include <inttypes.h>

#include "src/base/bounds.h"
#include "src/base/json_field.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/copies/import_plan.h"
#include "src/kv/kvstore.h"

/* The most that we ask for with one request. We estimate the bytes from the
 * values in the input. */
#define PAGE_KEYS  10000
#define PAGE_BYTES (8 * MiB)

/* --- requests --- */

/* Append the fields of a range request, without its closing brace. `end` may be
 * empty. */
static void begin_range(struct buf *b, const struct import_lookup *l,
                        struct bytes key, struct bytes end)
{
    json_field_put_base64(b, "{", "key", key);
    if (end.len > 0) {
        json_field_put_base64(b, ",", "range_end", end);
    }
    if (l->at > 0) {
        buf_printf(b, ",\"revision\":\"%" PRIu64 "\"", l->at);
    }
}

/* Like cluster_post, but release `body`. A visitor who may only write is asked
 * to log in, which we report as a missing right. */
static int post(const struct import_lookup *l, const char *target,
                struct buf *body, const ProtobufCMessageDescriptor *d,
                void *out, struct errmsg *em)
{
    const struct http_call c = {
        .method = "POST", .target = target, .body = buf_cstr(body)};
    struct http_answer a;
    int rc = cluster_call(l->to, &c, &a, em);

    if (rc == 0) {
        rc = cluster_read_answer(l->to, buf_bytes(&a.body), d, out, em);
    } else if (a.status == 401 || a.refusal == REFUSAL_NO_TOKEN) {
        rc = ERR_PERMISSION_DENIED;
    }
    http_answer_release(&a);
    buf_release(body);
    return rc;
}

static int note_revision(struct import_lookup *l, const Etcd__ResponseHeader *h,
                         struct errmsg *em)
{
    if (h == NULL) {
        return errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, l->to->url);
    }
    l->last_revision = (uint64_t)h->revision;
    if (l->first_revision == 0) {
        l->first_revision = l->last_revision;
    }
    return 0;
}

/* `options` are further JSON fields, each after a comma. Free *out with
 * cluster_free, even after an error. */
static int read_range(struct import_lookup *l, struct bytes key,
                      struct bytes end, const char *options,
                      Etcd__RangeResponse **out, struct errmsg *em)
{
    struct buf body = {0};

    *out = NULL;
    begin_range(&body, l, key, end);
    buf_printf(&body, "%s}", options);
    int rc = post(l, "/v3/kv/range", &body, &etcd__range_response__descriptor,
                  out, em);

    return rc == 0 ? note_revision(l, (*out)->header, em) : rc;
}

/* Store the first possible name after `name` in `b`. */
static struct bytes name_after(struct buf *b, struct bytes name)
{
    buf_reset(b);
    buf_append(b, name.data, name.len);
    buf_append_byte(b, 0);
    return buf_bytes(b);
}

/* --- looking up keys --- */

/* Report `keys`, given a response that has all of them that exist. */
static void report(const struct import_lookup *l,
                   struct import_key *const *keys, size_t n,
                   const Etcd__RangeResponse *r)
{
    size_t at = 0;

    for (size_t i = 0; i < n; i++) {
        int order = 1;

        while (at < r->n_kvs &&
               (order = key_compare(import_bytes_of(r->kvs[at]->key),
                                    keys[i]->name)) < 0) {
            at++;
        }
        l->found_cb(l->ctx, keys[i], order == 0 ? r->kvs[at] : NULL);
    }
}

static int read_one(struct import_lookup *l, struct import_key *const *key,
                    struct errmsg *em)
{
    Etcd__RangeResponse *r;
    int rc = read_range(l, (*key)->name, (struct bytes){NULL, 0}, "", &r, em);

    if (rc == 0) {
        report(l, key, 1, r);
    }
    cluster_free(r);
    return rc;
}

static int read_in_txn(struct import_lookup *l, struct import_key *const *keys,
                       size_t n, struct errmsg *em)
{
    Etcd__TxnResponse *r = NULL;
    struct buf body = {0};

    for (size_t i = 0; i < n; i++) {
        buf_append_str(&body, i == 0 ? "{\"success\":[" : ",");
        buf_append_str(&body, "{\"requestRange\":");
        begin_range(&body, l, keys[i]->name, (struct bytes){NULL, 0});
        buf_append_str(&body, "}}");
    }
    buf_append_str(&body, "]}");
    int rc =
        post(l, "/v3/kv/txn", &body, &etcd__txn_response__descriptor, &r, em);

    rc = rc == 0 ? note_revision(l, r->header, em) : rc;
    for (size_t i = 0; i < n && rc == 0; i++) {
        if (i < r->n_responses &&
            r->responses[i]->response_case ==
                ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
            report(l, keys + i, 1, r->responses[i]->response_range);
        } else {
            rc = errmsg_text(em, ERR_MALFORMED,
                             "%s: the response does not have all keys",
                             l->to->url);
        }
    }
    cluster_free(r);
    return rc;
}

/* We cannot ask a member for its limits. So we halve the size of our requests
 * until it accepts them. */
static int read_by_name(struct import_lookup *l, struct import_key *const *keys,
                        size_t n, struct errmsg *em)
{
    size_t most = TXN_OPS_MAX;
    int rc = 0;

    while (n > 0 && rc == 0) {
        size_t count = min_size(n, most);

        rc = count == 1 ? read_one(l, keys, em)
                        : read_in_txn(l, keys, count, em);
        if (rc == ERR_TOO_LARGE && count > 1) {
            most = count / 2;
            rc = 0;
        } else {
            keys += count;
            n -= count;
        }
    }
    return rc;
}

static int read_page(struct import_lookup *l, struct import_key *const *keys,
                     size_t n, struct errmsg *em)
{
    struct buf after = {0};
    struct bytes end = name_after(&after, keys[n - 1]->name);
    Etcd__RangeResponse *r;
    int rc = read_range(l, keys[0]->name, end, ",\"count_only\":true", &r, em);
    bool is_dense = rc == 0 && (uint64_t)r->count <= 2 * n;

    if (is_dense && r->count > 0) {
        cluster_free(r);
        rc = read_range(l, keys[0]->name, end, "", &r, em);
    }
    if (is_dense && rc == 0) {
        report(l, keys, n, r);
    } else if (rc == 0 || rc == ERR_PERMISSION_DENIED || rc == ERR_TOO_LARGE) {
        rc = read_by_name(l, keys, n, em);
    }
    cluster_free(r);
    buf_release(&after);
    return rc;
}

int import_lookup_keys(struct import_lookup *l, struct import_key *const *keys,
                       size_t n, struct errmsg *em)
{
    int rc = 0;

    for (size_t at = 0; at < n && rc == 0;) {
        struct import_key *const *page = keys + at;
        size_t count = 0;
        size_t bytes = 0;

        meter_count(&progress_line, "comparing", at, n, "keys");
        while (at + count < n && count < PAGE_KEYS && bytes < PAGE_BYTES) {
            bytes += page[count++]->value.len;
        }
        rc = count == 1 ? read_one(l, page, em) : read_page(l, page, count, em);
        at += count;
    }
    progress_line_clear();
    return rc;
}

/* --- listing the names below a prefix --- */

int import_lookup_names(struct import_lookup *l, struct bytes prefix,
                        import_name_cb *cb, struct errmsg *em)
{
    struct buf after = {0};
    struct buf last = {0};
    struct bytes start = prefix;
    struct bytes end = key_end_of_prefix(&last, prefix);
    char options[64];
    uint64_t n_listed = 0;
    bool has_more = true;
    int rc = 0;

    (void)snprintf(options, sizeof(options),
                   ",\"keys_only\":true,\"limit\":\"%d\"", PAGE_KEYS);
    while (has_more) {
        Etcd__RangeResponse *r;

        rc = read_range(l, start, end, options, &r, em);
        for (size_t i = 0; rc == 0 && i < r->n_kvs; i++) {
            cb(l->ctx, import_bytes_of(r->kvs[i]->key));
            meter_count(&progress_line, "listing", ++n_listed, 0, "keys");
        }
        has_more = rc == 0 && r->more && r->n_kvs > 0;
        if (has_more) {
            start =
                name_after(&after, import_bytes_of(r->kvs[r->n_kvs - 1]->key));
        }
        cluster_free(r);
    }
    progress_line_clear();
    buf_release(&after);
    buf_release(&last);
    return rc;
}
