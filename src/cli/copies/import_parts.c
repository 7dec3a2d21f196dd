/* See import_parts.h. We learn whether a member accepts a part by rehearsing
 * it: we send the transaction in a form that can never write. The member still
 * checks its size and our rights. If it is too large, we try with fewer guards,
 * and then with half of the keys. */

#include "src/cli/copies/import_parts.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/client/json_field.h"
#include "src/client/key_calls.h"
#include "src/client/real_etcd.h"
#include "src/client/lease_calls.h"
#include "src/kv/kvstore.h"
#include "src/kv/space.h"

#define CHECK_TARGET "/v3/kv/large-txn/check"

/* Each key takes a condition and an operation. Even the smallest member has the
 * memory for TXN_OPS_LIMIT of those together (src/machine/surcharge.c). */
#define LARGE_PART_KEYS (TXN_OPS_LIMIT / 2)

/* What the encoding adds to a key, at most. */
#define KEY_OVERHEAD 48

/* --- the transaction of a part --- */

struct granted {
    uint64_t ttl_s;
    int64_t id;
};

struct encoder {
    const struct import_plan *plan;
    struct buf *b;
    size_t n_conditions;
    bool is_rehearsal;
    struct granted *leases; /* one for each TTL in the part */
    size_t n_leases;
    size_t leases_cap;
};

/* Append a condition on the revision of `key`, or of all keys up to `end`. We
 * avoid the cost of printf, because each key has such a condition. */
static void put_condition(struct encoder *e, struct bytes key, struct bytes end,
                          const char *result, uint64_t revision)
{
    char out[20];
    struct bytes digits = text_digits(revision, out);

    json_field_put_base64(e->b, e->n_conditions++ == 0 ? "{" : ",{", "key",
                          key);
    if (end.len > 0) {
        json_field_put_base64(e->b, ",", "range_end", end);
    }
    buf_append_str(e->b, ",\"target\":\"MOD\",\"result\":\"");
    buf_append_str(e->b, result);
    buf_append_str(e->b, "\",\"mod_revision\":\"");
    buf_append(e->b, digits.data, digits.len);
    buf_append_str(e->b, "\"}");
}

static void require_unchanged(struct encoder *e, const struct import_key *k)
{
    const struct bytes no_end = {NULL, 0};

    if (e->is_rehearsal && e->n_conditions == 0) {
        put_condition(e, k->name, no_end, "LESS", 0); /* never true */
    } else {
        put_condition(e, k->name, no_end, "EQUAL", k->revision);
    }
}

static void require_no_writes(struct encoder *e, struct bytes start,
                              struct bytes end)
{
    if (!bytes_equal(start, end)) {
        put_condition(e, start, end, "LESS", e->plan->first_revision + 1);
    }
}

/* We leave gaps for the keys that we spare, so that the owner of a lock may go
 * on writing it. */
static void guard_folder(struct encoder *e, struct bytes prefix)
{
    struct buf start = {0};
    struct buf end = {0};

    buf_append(&start, prefix.data, prefix.len);
    for (size_t i = 0; i < e->plan->n_keys; i++) {
        const struct import_key *k = e->plan->keys[i];

        if (k->action == IMPORT_SPARE && key_begins_with(k->name, prefix)) {
            require_no_writes(e, buf_bytes(&start), k->name);
            buf_reset(&start);
            buf_append(&start, k->name.data, k->name.len);
            buf_append_byte(&start, 0);
        }
    }
    require_no_writes(e, buf_bytes(&start), key_end_of_prefix(&end, prefix));
    buf_release(&start);
    buf_release(&end);
}

static void put_conditions(struct encoder *e, const struct import_part *part)
{
    const struct import_plan *p = e->plan;

    for (size_t i = 0; i < part->n_keys; i++) {
        require_unchanged(e, part->keys[i]);
    }
    for (size_t i = 0; part->guards != GUARDS_NONE && i < p->prune.n_spellings;
         i++) {
        guard_folder(e, p->prune.spellings[i]);
    }
    for (size_t i = 0; part->guards == GUARDS_ALL && i < p->n_keys; i++) {
        if (p->keys[i]->action == IMPORT_KEEP) {
            require_unchanged(e, p->keys[i]);
        }
    }
}

/* Return the lease that we have created for this TTL, or 0. */
static int64_t find_lease(const struct encoder *e, uint64_t ttl_s)
{
    for (size_t i = 0; i < e->n_leases; i++) {
        if (e->leases[i].ttl_s == ttl_s) {
            return e->leases[i].id;
        }
    }
    return 0;
}

static void put_operation(struct encoder *e, const struct import_key *k)
{
    if (k->action == IMPORT_DELETE) {
        json_field_put_base64(e->b, "{\"requestDeleteRange\":{", "key",
                              k->name);
    } else {
        json_field_put_base64(e->b, "{\"requestPut\":{", "key", k->name);
        json_field_put_base64(e->b, ",", "value", k->value);
    }
    /* A rehearsal has no leases, so it takes an id of the greatest length. */
    if (k->ttl_s > 0) {
        buf_printf(e->b, ",\"lease\":\"%" PRId64 "\"",
                   e->is_rehearsal ? INT64_MAX : find_lease(e, k->ttl_s));
    }
    buf_append_str(e->b, "}}");
}

static void put_txn(struct encoder *e, const struct import_part *part)
{
    buf_append_str(e->b, "{\"compare\":[");
    if (!e->plan->is_blind) {
        put_conditions(e, part);
    }
    /* Without conditions, it is the branch "failure" that never runs. */
    buf_printf(e->b, "],\"%s\":[",
               e->is_rehearsal && e->n_conditions == 0 ? "failure" : "success");
    for (size_t i = 0; i < part->n_keys; i++) {
        buf_append_str(e->b, i == 0 ? "" : ",");
        put_operation(e, part->keys[i]);
    }
    buf_append_str(e->b, "]}");
}

int import_parts_encode(const struct import_parts *parts,
                        const struct import_part *part,
                        const struct endpoint *to, struct buf *body,
                        struct errmsg *em)
{
    struct encoder e = {.plan = parts->plan, .b = body};
    int rc = 0;

    for (size_t i = 0; i < part->n_keys && rc == 0; i++) {
        uint64_t ttl_s = part->keys[i]->ttl_s;
        struct granted_lease lease = {0};

        if (ttl_s > 0 && find_lease(&e, ttl_s) == 0) {
            rc = lease_call_grant(to, ttl_s, &lease, em);
            e.leases = xgrow(e.leases, &e.leases_cap, e.n_leases + 1,
                             sizeof(*e.leases));
            e.leases[e.n_leases++] = (struct granted){ttl_s, lease.id};
        }
    }
    if (rc == 0) {
        put_txn(&e, part);
    }
    xfree(e.leases);
    return rc;
}

const char *import_parts_target(const struct import_parts *parts)
{
    return parts->are_large ? "/v3/kv/large-txn" : "/v3/kv/txn";
}

/* --- finding parts that the member accepts --- */

static int post(const struct import_parts *parts, const char *target,
                const char *body, struct errmsg *em)
{
    Etcd__TxnResponse *r;
    int rc = cluster_post(&parts->plan->c->to, target, body,
                          &etcd__txn_response__descriptor, &r, em);

    cluster_free(r);
    return rc;
}

static int rehearse(const struct import_parts *parts,
                    const struct import_part *part, struct errmsg *em)
{
    struct buf body = {0};
    struct encoder e = {.plan = parts->plan, .b = &body, .is_rehearsal = true};
    int rc = ERR_TOO_LARGE;

    put_txn(&e, part);
    if (e.n_conditions + part->n_keys <= TXN_OPS_LIMIT) {
        rc = post(parts,
                  parts->are_large ? CHECK_TARGET : import_parts_target(parts),
                  buf_cstr(&body), em);
    }
    buf_release(&body);
    return rc;
}

/* Rehearse a part, and give it as many of its guards as fit. */
static int fit_guards(const struct import_parts *parts,
                      struct import_part *part, struct errmsg *em)
{
    int rc = rehearse(parts, part, em);

    while (rc == ERR_TOO_LARGE && part->guards != GUARDS_NONE) {
        part->guards = part->guards == GUARDS_ALL ? GUARDS_FOLDER : GUARDS_NONE;
        rc = rehearse(parts, part, em);
    }
    return rc;
}

/* Return the part that begins with the change `at`. It has at least one key.
 * *bytes receives its size. */
static struct import_part next_part(const struct import_parts *parts, size_t at,
                                    size_t bytes_max, size_t *bytes)
{
    const struct import_plan *p = parts->plan;
    size_t most = parts->are_large ? LARGE_PART_KEYS : TXN_OPS_MAX;
    struct import_part part = {.keys = p->changes + at};

    *bytes = 0;
    while (part.n_keys < min_size(most, p->n_changes - at)) {
        const struct import_key *k = part.keys[part.n_keys];
        size_t size = 2 * k->name.len + k->value.len + KEY_OVERHEAD;

        if (part.n_keys > 0 && *bytes + size > bytes_max) {
            break;
        }
        *bytes += size;
        part.n_keys++;
    }
    if (at == 0 && !p->is_blind) {
        part.guards = part.n_keys == p->n_changes ? GUARDS_ALL : GUARDS_FOLDER;
    }
    return part;
}

static int refuse_large_key(const struct import_plan *p,
                            const struct import_key *k, struct errmsg *em)
{
    struct buf shown = {0};

    key_text_put(&shown, k->name);
    (void)errmsg_text(em, ERR_TOO_LARGE,
                      "%.200s, with a value of %s, needs a larger %s",
                      buf_cstr(&shown), size_text_of(k->value.len).text,
                      real_etcd_is_at(&p->c->to) ? "--max-request-bytes"
                                                 : "--max-value-size");
    buf_release(&shown);
    return ERR_TOO_LARGE;
}

static int divide(struct import_parts *parts, struct errmsg *em)
{
    size_t bytes_max = VALUE_SIZE_DEFAULT;

    for (size_t at = 0; at < parts->plan->n_changes;) {
        size_t bytes;
        struct import_part part = next_part(parts, at, bytes_max, &bytes);

        meter_count(&progress_line, "checking", at, parts->plan->n_changes,
                    "keys");
        int rc = fit_guards(parts, &part, em);

        if (rc == ERR_TOO_LARGE && part.n_keys > 1) {
            bytes_max = bytes / 2;
            continue;
        }
        if (rc < 0) {
            return rc == ERR_TOO_LARGE
                       ? refuse_large_key(parts->plan, part.keys[0], em)
                       : rc;
        }
        parts->items =
            xgrow(parts->items, &parts->cap, parts->n + 1, sizeof(part));
        parts->items[parts->n++] = part;
        at += part.n_keys;
    }
    return 0;
}

/* --- room for the import --- */

static uint64_t space_of(struct bytes name, struct bytes value, bool has_lease)
{
    return SPACE_PER_KEY + name.len + value.len +
           (has_lease ? SPACE_PER_LEASE : 0);
}

/* Return the most by which the data will have grown after any part. */
static uint64_t peak_growth(const struct import_parts *parts)
{
    uint64_t added = 0;
    uint64_t freed = 0;
    uint64_t peak = 0;

    for (size_t i = 0; i < parts->n; i++) {
        for (size_t j = 0; j < parts->items[i].n_keys; j++) {
            const struct import_key *k = parts->items[i].keys[j];

            if (k->action != IMPORT_DELETE) {
                added += space_of(k->name, k->value, k->ttl_s > 0);
            }
            if (k->revision > 0) {
                freed += space_of(k->name, k->before, k->has_lease);
            }
        }
        peak = max_u64(peak, added - min_u64(added, freed));
    }
    return peak;
}

/* We cannot tell how much the data will grow if we have not seen the old
 * values, or if the server is etcd, which counts differently. */
static int check_room(const struct import_parts *parts, struct errmsg *em)
{
    const struct endpoint *to = &parts->plan->c->to;
    uint64_t growth = peak_growth(parts);
    Etcd__StatusResponse *st;

    if (growth == 0 || parts->plan->is_blind ||
        (!parts->are_large && real_etcd_is_at(to))) {
        return 0;
    }
    int rc = cluster_status(to, &st, em);

    if (rc < 0) {
        return rc;
    }
    /* Both sizes include the share of the history, and the second is one too
     * high (on_status in src/modules/etcdapi/maintenance.c). */
    uint64_t limit = kvstore_share_of_keys((uint64_t)st->dbsizequota);
    uint64_t used =
        kvstore_share_of_keys(max_u64((uint64_t)st->dbsizeinuse, 1) - 1);

    cluster_free(st);
    if (limit == 0 || used + growth <= limit) {
        return 0;
    }
    return errmsg_text(em, ERR_NO_SPACE,
                       "the import needs room for %s, but only %s are free: "
                       "give the nodes more memory or a higher --max-data, or "
                       "delete keys",
                       size_text_of(growth).text,
                       size_text_of(limit - min_u64(limit, used)).text);
}

int import_parts_make(const struct import_plan *plan, struct import_parts *out,
                      struct errmsg *em)
{
    *out = (struct import_parts){.plan = plan};
    if (plan->n_changes == 0) {
        return 0;
    }
    int rc = post(out, CHECK_TARGET, "{}", em);

    if (rc < 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    out->are_large = rc == 0;
    rc = divide(out, em);
    progress_line_clear();
    return rc < 0 ? rc : check_room(out, em);
}

void import_parts_release(struct import_parts *parts)
{
    xfree(parts->items);
}
