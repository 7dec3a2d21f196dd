/* See import_parts.h. We learn whether a member accepts a part by rehearsing
 * it: we send the transaction in a form that can never write. The member still
 * checks its size and our rights. If it is too large, we try with fewer guards,
 * and then with half of the keys. */

#include "src/cli/copies/import_parts.h"

#include <inttypes.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/base/upgrade_step.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/client/json_field.h"
#include "src/client/key_calls.h"
#include "src/client/real_etcd.h"
#include "src/client/lease_calls.h"
#include "src/kv/kvstore.h"
#include "src/kv/space.h"
#include "src/kv/staging.h"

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
    for (size_t i = 0, n_written = 0; i < part->n_keys; i++) {
        if (part->keys[i]->action != IMPORT_KEEP) {
            buf_append_str(e->b, n_written++ == 0 ? "" : ",");
            put_operation(e, part->keys[i]);
        }
    }
    buf_append_str(e->b, "]}");
}

static void begin_piece(const struct import_parts *parts, size_t number,
                        struct buf *body)
{
    buf_printf(body, "{\"id\":\"%" PRIu64 "\",\"number\":\"%zu\",", parts->id,
               number);
}

void import_parts_encode_piece(const struct import_parts *parts, size_t i,
                               struct buf *body)
{
    begin_piece(parts, i, body);
    buf_append_str(body, "\"txn\":");
    put_txn(&(struct encoder){.plan = parts->plan, .b = body},
            &parts->pieces.items[i]);
    buf_append_byte(body, '}');
}

void import_parts_encode_cancel(const struct import_parts *parts,
                                struct buf *body)
{
    begin_piece(parts, 0, body);
    buf_append_str(body, "\"cancels\":true}");
}

int import_parts_encode(const struct import_parts *parts,
                        const struct import_part *part,
                        const struct endpoint *to, struct buf *body,
                        struct errmsg *em)
{
    struct encoder e = {.plan = parts->plan, .b = body};
    int rc = 0;

    if (parts->pieces.n > 0) {
        begin_piece(parts, parts->pieces.n, body);
        buf_append_str(body, "\"is_last\":true}");
        return 0;
    }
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
    if (parts->pieces.n > 0) {
        return "/v3/kv/txn-part";
    }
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
        rc = post(parts, parts->are_large ? CHECK_TARGET : "/v3/kv/txn",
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

static size_t size_of(const struct import_key *k)
{
    size_t written = k->action == IMPORT_KEEP ? 0 : k->name.len + k->value.len;

    return k->name.len + written + KEY_OVERHEAD;
}

/* Return a part with as many of the keys of `rest` as fit, but at least one.
 * *bytes receives its size. */
static struct import_part next_part(const struct import_parts *parts,
                                    struct import_part rest, size_t bytes_max,
                                    size_t *bytes)
{
    size_t most = parts->are_large ? LARGE_PART_KEYS : TXN_OPS_MAX;
    struct import_part part = {.keys = rest.keys, .guards = rest.guards};

    *bytes = 0;
    while (part.n_keys < min_size(most, rest.n_keys)) {
        size_t size = size_of(part.keys[part.n_keys]);

        if (part.n_keys > 0 && *bytes + size > bytes_max) {
            break;
        }
        *bytes += size;
        part.n_keys++;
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

static void add_part(struct import_part_list *list, struct import_part part)
{
    list->items = xgrow(list->items, &list->cap, list->n + 1, sizeof(part));
    list->items[list->n++] = part;
}

/* Divide `whole` into requests that the member accepts. The first one gets its
 * guards. */
static int divide(const struct import_parts *parts, struct import_part whole,
                  struct import_part_list *out, struct errmsg *em)
{
    size_t bytes_max = VALUE_SIZE_DEFAULT;

    for (struct import_part rest = whole; rest.n_keys > 0;) {
        size_t bytes;
        struct import_part part = next_part(parts, rest, bytes_max, &bytes);

        meter_count(&progress_line, "checking", whole.n_keys - rest.n_keys,
                    whole.n_keys, "keys");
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
        add_part(out, part);
        rest = (struct import_part){rest.keys + part.n_keys,
                                    rest.n_keys - part.n_keys, GUARDS_NONE};
    }
    return 0;
}

/* --- room for the import --- */

static uint64_t space_of(struct bytes name, struct bytes value, bool has_lease)
{
    return SPACE_PER_KEY + name.len + value.len +
           (has_lease ? SPACE_PER_LEASE : 0);
}

/* Return whether we can promise an undo. The history must have room for the old
 * values, and machines must get the old files of a folder in one revision. */
static bool can_be_undone(const struct import_plan *p,
                          const Etcd__CheckLargeTxnResponse *limits)
{
    uint64_t bytes = 0;
    uint64_t weight = 0;

    for (size_t i = 0; i < p->n_changes; i++) {
        const struct import_key *k = p->changes[i];

        bytes += space_of(k->name, k->before, false);
        weight += 2 * (k->name.len + KEY_OVERHEAD + STAGED_ELEMENT_BYTES) +
                  k->before.len;
    }
    return (limits->undo_max == 0 || bytes < limits->undo_max) &&
           (!p->is_folder || limits->weight_max == 0 ||
            weight <= limits->weight_max);
}

/* Staged pieces count as data until the last one arrives. */
static uint64_t space_of_pieces(const struct import_part_list *pieces)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < pieces->n; i++) {
        bytes += SPACE_PER_KEY;
        for (size_t j = 0; j < pieces->items[i].n_keys; j++) {
            bytes += size_of(pieces->items[i].keys[j]);
        }
    }
    return bytes;
}

/* Return the most by which the data will have grown at any time. */
static uint64_t peak_growth(const struct import_parts *parts)
{
    const struct import_part_list *list = &parts->list;
    uint64_t added = 0;
    uint64_t freed = 0;
    uint64_t peak = space_of_pieces(&parts->pieces);

    for (size_t i = 0; i < list->n; i++) {
        for (size_t j = 0; j < list->items[i].n_keys; j++) {
            const struct import_key *k = list->items[i].keys[j];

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

/* --- choosing between one request, pieces and parts --- */

/* Return all changes as one part. It has `guards`, unless we cannot read. */
static struct import_part whole_of(const struct import_plan *p,
                                   enum import_guards guards)
{
    return (struct import_part){p->changes, p->n_changes,
                                p->is_blind ? GUARDS_NONE : guards};
}

/* Returns ERR_TOO_LARGE if the changes do not fit into one request. */
static int make_one_request(struct import_parts *parts, struct errmsg *em)
{
    struct import_part whole = whole_of(parts->plan, GUARDS_ALL);
    size_t bytes;

    meter_count(&progress_line, "checking", 0, whole.n_keys, "keys");
    int rc = next_part(parts, whole, VALUE_SIZE_DEFAULT, &bytes).n_keys <
                     whole.n_keys
                 ? ERR_TOO_LARGE
                 : fit_guards(parts, &whole, em);

    if (rc == 0) {
        add_part(&parts->list, whole);
    }
    return rc;
}

/* Return at least the weight that the pieces would have. Each key that we spare
 * adds a condition to the guard of the folder. */
static uint64_t weight_of(const struct import_plan *p, bool guards_kept_keys)
{
    uint64_t weight =
        p->prune.n_spellings * (2 * KEY_SIZE_MAX + STAGED_ELEMENT_BYTES);

    for (size_t i = 0; i < p->n_keys; i++) {
        const struct import_key *k = p->keys[i];

        if (k->action == IMPORT_SPARE) {
            weight += 2 * k->name.len + KEY_OVERHEAD + STAGED_ELEMENT_BYTES;
        } else if (k->action != IMPORT_KEEP) {
            weight += size_of(k) + (uint64_t)2 * STAGED_ELEMENT_BYTES;
        } else if (guards_kept_keys) {
            weight += size_of(k) + STAGED_ELEMENT_BYTES;
        }
    }
    return weight;
}

/* The lease of a key could end before the last piece has arrived. */
static bool may_have_pieces(const struct import_parts *parts)
{
    const struct import_plan *p = parts->plan;

    for (size_t i = 0; i < p->n_changes; i++) {
        if (p->changes[i]->ttl_s > 0) {
            return false;
        }
    }
    return weight_of(p, false) <= parts->weight_max;
}

static int make_pieces(struct import_parts *parts, struct errmsg *em)
{
    const struct import_plan *p = parts->plan;
    bool guards_kept_keys = weight_of(p, true) <= parts->weight_max;
    struct import_part all = whole_of(p, GUARDS_FOLDER);
    int rc =
        uv_random(nullptr, nullptr, &parts->id, sizeof(parts->id), 0, nullptr);

    if (rc < 0) {
        return errmsg_set(em, rc, "make a random id");
    }
    parts->id |= 1;
    parts->sorted = xcalloc(p->n_keys, sizeof(struct import_key *));
    all.keys = parts->sorted;
    all.n_keys = 0;
    for (size_t i = 0; i < p->n_keys; i++) {
        enum import_action action = p->keys[i]->action;

        if (action == IMPORT_KEEP ? guards_kept_keys : action != IMPORT_SPARE) {
            parts->sorted[all.n_keys++] = p->keys[i];
        }
    }
    rc = divide(parts, all, &parts->pieces, em);
    if (rc == 0) {
        enum import_guards guards = parts->pieces.items[0].guards;
        bool has_all = guards == GUARDS_FOLDER && guards_kept_keys;

        add_part(&parts->list, whole_of(p, has_all ? GUARDS_ALL : guards));
    }
    return rc;
}

/* Machines would reload their programs with half of this folder. */
static int refuse_large_folder(const struct import_parts *parts,
                               struct errmsg *em)
{
    if (parts->weight_max == 0) {
        return errmsg_text(
            em, ERR_TOO_LARGE,
            "changes of more than one request are only one revision with "
            "release 0.10 on all members: finish the upgrade, or import the "
            "subfolders one by one" SEE_SPLIT_LARGE_FOLDERS);
    }
    return errmsg_text(
        em, ERR_TOO_LARGE,
        "the changes of %zu keys need %s, but this cluster allows %s in one "
        "revision: import each subfolder as a revision of its "
        "own%s" SEE_SPLIT_LARGE_FOLDERS,
        parts->plan->n_changes,
        size_text_of(weight_of(parts->plan, false)).text,
        size_text_of(parts->weight_max).text,
        parts->weight_max < STAGED_WEIGHT_MAX
            ? ", or give the nodes more memory, disk space or --max-data"
            : "");
}

static int choose_parts(struct import_parts *parts, struct errmsg *em)
{
    const struct import_plan *p = parts->plan;
    int rc = make_one_request(parts, em);

    if (rc != ERR_TOO_LARGE) {
        return rc < 0 ? rc : check_room(parts, em);
    }
    if (p->n_changes == 1) {
        return refuse_large_key(p, p->changes[0], em);
    }
    if (may_have_pieces(parts)) {
        rc = make_pieces(parts, em);
        rc = rc < 0 ? rc : check_room(parts, em);
        if (rc != ERR_NO_SPACE || p->is_folder) {
            return rc;
        }
        parts->pieces.n = parts->list.n = 0; /* parts need less room */
    } else if (p->is_folder &&
               (parts->are_large || !real_etcd_is_at(&p->c->to))) {
        return refuse_large_folder(parts, em);
    }
    rc = divide(parts, whole_of(p, GUARDS_FOLDER), &parts->list, em);
    return rc < 0 ? rc : check_room(parts, em);
}

int import_parts_make(const struct import_plan *plan, struct import_parts *out,
                      struct errmsg *em)
{
    *out = (struct import_parts){.plan = plan};
    if (plan->n_changes == 0) {
        return 0;
    }
    Etcd__CheckLargeTxnResponse *r;
    int rc = cluster_post(&plan->c->to, CHECK_TARGET, "{}",
                          &etcd__check_large_txn_response__descriptor, &r, em);

    out->are_large = rc == 0;
    out->weight_max = rc == 0 ? r->weight_max : 0;
    out->is_undoable = rc < 0 || can_be_undone(plan, r);
    cluster_free(r);
    if (rc < 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    rc = choose_parts(out, em);
    progress_line_clear();
    return rc;
}

void import_parts_release(struct import_parts *parts)
{
    xfree(parts->list.items);
    xfree(parts->pieces.items);
    xfree(parts->sorted);
}
