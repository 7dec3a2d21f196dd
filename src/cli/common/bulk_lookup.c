/* See bulk_lookup.h. The keys of a plan usually lie next to each other,
 * so one range request reads thousands of them. But there may be many foreign
 * keys between them, or keys that we may not read. So we count the keys in a
 * range first, and ask for ours by name if the range does not suit us. */

#include "src/cli/common/bulk_lookup.h"

#include "src/base/bounds.h"
#include "src/cli/common/progress_line.h"
#include "src/kv/kvstore.h"

/* The most that we ask for with one request. We estimate the bytes from the
 * values in the plan. */
#define PAGE_KEYS  10000
#define PAGE_BYTES (8 * MiB)

/* --- requests --- */

/* A visitor who may only write is asked to log in, which we report as a missing
 * right. */
static int code_for(const struct bulk_lookup *l, int rc)
{
    return rc == ERR_AUTH_FAILED && l->to->login == nullptr
               ? ERR_PERMISSION_DENIED
               : rc;
}

static void note_revision(struct bulk_lookup *l, const Etcd__ResponseHeader *h)
{
    l->last_revision = (uint64_t)h->revision;
    if (l->first_revision == 0) {
        l->first_revision = l->last_revision;
    }
}

/* `end` is empty for a single key. */
static struct txn_range range_of(const struct bulk_lookup *l, struct bytes key,
                                 struct bytes end)
{
    return (struct txn_range){key, end, .revision = (int64_t)l->at,
                              .keys_only = l->skips_values};
}

static int read_range(struct bulk_lookup *l, struct txn_range range,
                      Etcd__RangeResponse **out, struct errmsg *em)
{
    int rc = range_call(l->to, range, out, em);

    if (rc == 0) {
        note_revision(l, (*out)->header);
    }
    return code_for(l, rc);
}

struct bytes bulk_name_after(struct buf *b, struct bytes name)
{
    buf_reset(b);
    buf_append(b, name.data, name.len);
    buf_append_byte(b, 0);
    return buf_bytes(b);
}

/* --- looking up keys --- */

/* Report `keys`, given a response that has all of them that exist. */
static void report(const struct bulk_lookup *l, struct bulk_key *const *keys,
                   size_t n, const Etcd__RangeResponse *r)
{
    size_t at = 0;

    for (size_t i = 0; i < n; i++) {
        int order = 1;

        while (at < r->n_kvs &&
               (order = key_compare(etcd_key(r->kvs[at]), keys[i]->name)) < 0) {
            at++;
        }
        l->found_cb(l->ctx, keys[i], order == 0 ? r->kvs[at] : nullptr);
    }
}

static int read_one(struct bulk_lookup *l, struct bulk_key *const *key,
                    struct errmsg *em)
{
    Etcd__RangeResponse *r;
    int rc = read_range(l, range_of(l, (*key)->name, (struct bytes){}), &r, em);

    if (rc == 0) {
        report(l, key, 1, r);
    }
    cluster_free(r);
    return rc;
}

static int read_in_txn(struct bulk_lookup *l, struct bulk_key *const *keys,
                       size_t n, struct errmsg *em)
{
    struct txn_op reads[TXN_OPS_MAX];
    Etcd__TxnResponse *r;

    for (size_t i = 0; i < n; i++) {
        reads[i] = txn_op_get(range_of(l, keys[i]->name, (struct bytes){}));
    }
    int rc = txn_call(l->to, &(struct txn){.success = {reads, n}}, &r, em);

    if (rc < 0) {
        return code_for(l, rc);
    }
    note_revision(l, r->header);
    for (size_t i = 0; i < n && rc == 0; i++) {
        const Etcd__RangeResponse *found = txn_range_at(r, i);

        if (found != nullptr) {
            report(l, keys + i, 1, found);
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
static int read_by_name(struct bulk_lookup *l, struct bulk_key *const *keys,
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

static int read_page(struct bulk_lookup *l, struct bulk_key *const *keys,
                     size_t n, struct errmsg *em)
{
    AUTO_BUF after = {};
    struct txn_range range =
        range_of(l, keys[0]->name, bulk_name_after(&after, keys[n - 1]->name));
    Etcd__RangeResponse *r;

    range.count_only = true;
    int rc = read_range(l, range, &r, em);
    bool is_dense = rc == 0 && (uint64_t)r->count <= 2 * n;

    if (is_dense && r->count > 0) {
        cluster_free(r);
        range.count_only = false;
        rc = read_range(l, range, &r, em);
    }
    if (is_dense && rc == 0) {
        report(l, keys, n, r);
    } else if (rc == 0 || rc == ERR_PERMISSION_DENIED || rc == ERR_TOO_LARGE) {
        rc = read_by_name(l, keys, n, em);
    }
    cluster_free(r);
    return rc;
}

int bulk_lookup_keys(struct bulk_lookup *l, struct bulk_key *const *keys,
                     size_t n, struct errmsg *em)
{
    int rc = 0;

    for (size_t at = 0; at < n && rc == 0;) {
        struct bulk_key *const *page = keys + at;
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

int bulk_lookup_names(struct bulk_lookup *l, struct bytes prefix,
                      bulk_name_cb *cb, struct errmsg *em)
{
    AUTO_BUF after = {};
    AUTO_BUF last = {};
    struct txn_range range =
        range_of(l, prefix, key_end_of_prefix(&last, prefix));
    uint64_t n_listed = 0;
    bool has_more = true;
    int rc = 0;

    range.keys_only = true;
    range.limit = PAGE_KEYS;
    while (has_more) {
        Etcd__RangeResponse *r;

        rc = read_range(l, range, &r, em);
        for (size_t i = 0; rc == 0 && i < r->n_kvs; i++) {
            cb(l->ctx, etcd_key(r->kvs[i]));
            meter_count(&progress_line, "listing", ++n_listed, 0, "keys");
        }
        has_more = rc == 0 && r->more && r->n_kvs > 0;
        if (has_more) {
            range.key = bulk_name_after(&after, etcd_key(r->kvs[r->n_kvs - 1]));
        }
        cluster_free(r);
    }
    progress_line_clear();
    return rc;
}
