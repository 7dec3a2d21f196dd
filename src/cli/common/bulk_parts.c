/* See bulk_parts.h. We learn whether a member accepts a part by rehearsing
 * it: we send the transaction in a form that can never write. The member still
 * checks its size and our rights. If it is too large, we try with fewer guards,
 * and then with half of the keys. */

#include "src/cli/common/bulk_parts.h"

#include <inttypes.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/bulk_lookup.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/client/lease_calls.h"
#include "src/kv/kvstore.h"
#include "src/kv/quota.h"
#include "src/kv/txn_staging.h"

#define CHECK_TARGET "/v3/kv/large-txn/check"

/* Each key takes a condition and an operation. Even the smallest member has the
 * memory for TXN_OPS_LIMIT of those together (src/machine/apply_memory.c). */
#define LARGE_PART_KEYS (TXN_OPS_LIMIT / 2)

/* What the encoding adds to a key, at most. */
#define KEY_OVERHEAD 48

/* --- the transaction of a part --- */

/* A transaction that we are building. */
struct builder {
    const struct bulk_plan *plan;
    struct txn txn;
    size_t compares_cap;
    struct buf *bounds; /* these hold the starts and ends of its ranges */
    size_t n_bounds;
    size_t bounds_cap;
};

static void require(struct builder *b, struct txn_compare condition)
{
    struct txn *t = &b->txn;

    t->compares = xgrow(t->compares, &b->compares_cap, t->n_compares + 1,
                        sizeof(condition));
    t->compares[t->n_compares++] = condition;
}

static void require_no_writes(struct builder *b, struct bytes start,
                              struct bytes end)
{
    if (!bytes_equal(start, end)) {
        require(b, txn_if_no_writes(start, end, b->plan->first_revision));
    }
}

static struct buf *new_bound(struct builder *b)
{
    b->bounds =
        xgrow(b->bounds, &b->bounds_cap, b->n_bounds + 1, sizeof(struct buf));
    b->bounds[b->n_bounds] = (struct buf){};
    return &b->bounds[b->n_bounds++];
}

/* We leave gaps for the keys that we spare, so that the owner of a lock may go
 * on writing it. */
static void guard_folder(struct builder *b, struct bytes prefix)
{
    struct bytes start = prefix;

    for (size_t i = 0; i < b->plan->n_keys; i++) {
        const struct bulk_key *k = b->plan->keys[i];

        if (k->action == BULK_SPARE && key_begins_with(k->name, prefix)) {
            require_no_writes(b, start, k->name);
            start = bulk_name_after(new_bound(b), k->name);
        }
    }
    require_no_writes(b, start, key_end_of_prefix(new_bound(b), prefix));
}

static void add_conditions(struct builder *b, const struct bulk_part *part)
{
    const struct bulk_plan *p = b->plan;

    for (size_t i = 0; i < part->n_keys; i++) {
        require(b,
                txn_if_revision(part->keys[i]->name, part->keys[i]->revision));
    }
    for (size_t i = 0; part->guards != GUARDS_NONE && i < p->n_folders; i++) {
        guard_folder(b, p->folders[i]);
    }
    for (size_t i = 0; part->guards == GUARDS_ALL && i < p->n_keys; i++) {
        if (p->keys[i]->action == BULK_KEEP) {
            require(b, txn_if_revision(p->keys[i]->name, p->keys[i]->revision));
        }
    }
}

static struct txn_op operation_for(const struct bulk_key *k)
{
    if (k->action == BULK_DELETE) {
        return txn_op_delete(k->name, (struct bytes){});
    }
    struct txn_op op = txn_op_put(k->name, k->value, k->lease);

    if (k->has_lease) {
        /* If we named the lease, we would need the rights to all its keys. */
        op.put.lease = 0;
        op.put.ignore_lease = true;
    } else if (k->ttl_s > 0 && k->lease == 0) {
        /* A rehearsal has no leases yet, so it takes the longest id. */
        op.put.lease = INT64_MAX;
    }
    return op;
}

/* Change `t` so that it can never write. */
static void disarm(struct txn *t)
{
    if (t->n_compares > 0) {
        t->compares[0].result = TXN_LESS; /* no revision is less than 0 */
        t->compares[0].number = 0;
    } else {
        t->failure = t->success; /* without conditions, this never runs */
        t->success.n = 0;
    }
}

/* Append the transaction of a part, and return the number of its conditions. */
static size_t put_txn(struct buf *out, const struct bulk_plan *plan,
                      const struct bulk_part *part, bool is_rehearsal)
{
    struct builder b = {.plan = plan};
    struct txn_ops *ops = &b.txn.success;

    if (!plan->is_blind) {
        add_conditions(&b, part);
    }
    ops->items = xrealloc_array(nullptr, part->n_keys, sizeof(struct txn_op));
    for (size_t i = 0; i < part->n_keys; i++) {
        if (part->keys[i]->action != BULK_KEEP) {
            ops->items[ops->n++] = operation_for(part->keys[i]);
        }
    }
    if (is_rehearsal) {
        disarm(&b.txn);
    }
    txn_put_json(out, &b.txn);
    for (size_t i = 0; i < b.n_bounds; i++) {
        buf_release(&b.bounds[i]);
    }
    xfree(b.bounds);
    xfree(b.txn.compares);
    xfree(ops->items);
    return b.txn.n_compares;
}

/* Give the keys with a TTL their leases. Keys with the same TTL share one. */
static int grant_leases(const struct bulk_part *part, const struct endpoint *to,
                        struct errmsg *em)
{
    for (size_t i = 0; i < part->n_keys; i++) {
        uint64_t ttl_s = part->keys[i]->ttl_s;
        struct granted_lease lease;

        if (ttl_s == 0 || part->keys[i]->lease != 0) {
            continue;
        }
        int rc = lease_call_grant(to, ttl_s, &lease, em);

        if (rc < 0) {
            return rc;
        }
        for (size_t j = i; j < part->n_keys; j++) {
            if (part->keys[j]->ttl_s == ttl_s) {
                part->keys[j]->lease = lease.id;
            }
        }
    }
    return 0;
}

static void begin_piece(const struct bulk_parts *parts, size_t number,
                        struct buf *body)
{
    buf_printf(body, "{\"id\":\"%" PRIu64 "\",\"number\":\"%zu\",", parts->id,
               number);
}

void bulk_parts_encode_piece(const struct bulk_parts *parts, size_t i,
                             struct buf *body)
{
    begin_piece(parts, i, body);
    buf_append_str(body, "\"txn\":");
    (void)put_txn(body, &parts->plan, &parts->pieces.items[i], false);
    buf_append_byte(body, '}');
}

void bulk_parts_encode_cancel(const struct bulk_parts *parts, struct buf *body)
{
    begin_piece(parts, 0, body);
    buf_append_str(body, "\"cancels\":true}");
}

int bulk_parts_encode(const struct bulk_parts *parts,
                      const struct bulk_part *part, const struct endpoint *to,
                      struct buf *body, struct errmsg *em)
{
    if (parts->pieces.n > 0) {
        begin_piece(parts, parts->pieces.n, body);
        buf_append_str(body, "\"is_last\":true}");
        return 0;
    }
    int rc = grant_leases(part, to, em);

    if (rc == 0) {
        (void)put_txn(body, &parts->plan, part, false);
    }
    return rc;
}

const char *bulk_parts_target(const struct bulk_parts *parts)
{
    if (parts->pieces.n > 0) {
        return "/v3/kv/txn-part";
    }
    return parts->is_etcd ? "/v3/kv/txn" : "/v3/kv/large-txn";
}

/* --- finding parts that the member accepts --- */

static int rehearse(const struct bulk_parts *parts,
                    const struct bulk_part *part, struct errmsg *em)
{
    AUTO_BUF body = {};
    size_t n_conditions = put_txn(&body, &parts->plan, part, true);
    Etcd__TxnResponse *r = nullptr;
    int rc = ERR_TOO_LARGE;

    if (n_conditions + part->n_keys <= TXN_OPS_LIMIT) {
        rc = cluster_post(
            &parts->plan.c->to, parts->is_etcd ? "/v3/kv/txn" : CHECK_TARGET,
            buf_cstr(&body), &etcd__txn_response__descriptor, &r, em);
    }
    cluster_free(r);
    return rc;
}

/* Rehearse a part, and give it as many of its guards as fit. */
static int fit_guards(const struct bulk_parts *parts, struct bulk_part *part,
                      struct errmsg *em)
{
    int rc = rehearse(parts, part, em);

    while (rc == ERR_TOO_LARGE && part->guards != GUARDS_NONE) {
        part->guards = part->guards == GUARDS_ALL ? GUARDS_FOLDER : GUARDS_NONE;
        rc = rehearse(parts, part, em);
    }
    return rc;
}

static size_t size_of(const struct bulk_key *k)
{
    size_t written = k->action == BULK_KEEP ? 0 : k->name.len + k->value.len;

    return k->name.len + written + KEY_OVERHEAD;
}

/* Return a part with as many of the keys of `rest` as fit, but at least one.
 * *bytes receives its size. */
static struct bulk_part next_part(const struct bulk_parts *parts,
                                  struct bulk_part rest, size_t bytes_max,
                                  size_t *bytes)
{
    size_t most = parts->is_etcd ? TXN_OPS_MAX : LARGE_PART_KEYS;
    struct bulk_part part = {.keys = rest.keys, .guards = rest.guards};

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

/* Sizes are printed rounded, so a value can seem to have exactly the limit that
 * it exceeds. We therefore also name a limit that is enough. */
static int refuse_large_key(const struct bulk_parts *parts,
                            const struct bulk_key *k, struct errmsg *em)
{
    size_t enough_mib = size_of(k) / MiB + 1;
    AUTO_BUF shown = {};
    AUTO_BUF advice = {};

    if (parts->is_etcd) {
        buf_printf(&advice, "needs a larger --max-request-bytes, such as %zu",
                   enough_mib * MiB);
    } else if (k->value.len <= VALUE_SIZE_LIMIT) {
        buf_printf(&advice, "needs a larger --max-value-size, such as %zuMiB",
                   min_size(enough_mib, VALUE_SIZE_LIMIT / MiB));
    } else {
        buf_printf(&advice, "exceeds the largest --max-value-size, %zuMiB",
                   VALUE_SIZE_LIMIT / MiB);
    }
    key_text_put(&shown, k->name);
    (void)errmsg_text(em, ERR_TOO_LARGE, "%.200s, with a value of %s, %s",
                      buf_cstr(&shown), size_text_of(k->value.len).text,
                      buf_cstr(&advice));
    return ERR_TOO_LARGE;
}

static void add_part(struct bulk_part_list *list, struct bulk_part part)
{
    list->items = xgrow(list->items, &list->cap, list->n + 1, sizeof(part));
    list->items[list->n++] = part;
}

/* Divide `whole` into requests that the member accepts. The first one gets its
 * guards. */
static int divide(const struct bulk_parts *parts, struct bulk_part whole,
                  struct bulk_part_list *out, struct errmsg *em)
{
    size_t bytes_max = VALUE_SIZE_DEFAULT;

    for (struct bulk_part rest = whole; rest.n_keys > 0;) {
        size_t bytes;
        struct bulk_part part = next_part(parts, rest, bytes_max, &bytes);

        meter_count(&progress_line, "checking", whole.n_keys - rest.n_keys,
                    whole.n_keys, "keys");
        int rc = fit_guards(parts, &part, em);

        if (rc == ERR_TOO_LARGE && part.n_keys > 1) {
            bytes_max = bytes / 2;
            continue;
        }
        if (rc < 0) {
            return rc == ERR_TOO_LARGE
                       ? refuse_large_key(parts, part.keys[0], em)
                       : rc;
        }
        add_part(out, part);
        rest = (struct bulk_part){rest.keys + part.n_keys,
                                  rest.n_keys - part.n_keys, GUARDS_NONE};
    }
    return 0;
}

/* --- room for the changes --- */

static uint64_t space_of(struct bytes name, struct bytes value, bool has_lease)
{
    return SPACE_PER_KEY + name.len + value.len +
           (has_lease ? SPACE_PER_LEASE : 0);
}

/* Return whether we can promise an undo. The history must have room for the old
 * values, and machines must get the old files of a folder in one revision. */
static bool can_be_undone(const struct bulk_plan *p,
                          const Etcd__CheckLargeTxnResponse *limits)
{
    uint64_t bytes = 0;
    uint64_t weight = 0;

    for (size_t i = 0; i < p->n_changes; i++) {
        const struct bulk_key *k = p->changes[i];

        bytes += space_of(k->name, k->before, false);
        weight += 2 * (k->name.len + KEY_OVERHEAD + STAGED_ELEMENT_BYTES) +
                  k->before.len;
    }
    return (limits->undo_max == 0 || bytes < limits->undo_max) &&
           (!p->needs_one_revision || limits->weight_max == 0 ||
            weight <= limits->weight_max);
}

/* Staged pieces count as data until the last one arrives. */
static uint64_t space_of_pieces(const struct bulk_part_list *pieces)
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
static uint64_t peak_growth(const struct bulk_parts *parts)
{
    const struct bulk_part_list *list = &parts->list;
    uint64_t added = 0;
    uint64_t freed = 0;
    uint64_t peak = space_of_pieces(&parts->pieces);

    for (size_t i = 0; i < list->n; i++) {
        for (size_t j = 0; j < list->items[i].n_keys; j++) {
            const struct bulk_key *k = list->items[i].keys[j];

            if (k->action != BULK_DELETE) {
                added +=
                    space_of(k->name, k->value, k->ttl_s > 0 || k->lease != 0);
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
static int check_room(const struct bulk_parts *parts, struct errmsg *em)
{
    const struct command_line *c = parts->plan.c;
    uint64_t growth = peak_growth(parts);
    Etcd__StatusResponse *st;

    if (growth == 0 || parts->plan.is_blind || parts->is_etcd) {
        return 0;
    }
    int rc = cluster_status(&c->to, &st, em);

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
                       "the %s needs room for %s, but only %s are free: "
                       "give the nodes more memory or a higher --max-data, or "
                       "delete keys",
                       c->command->name, size_text_of(growth).text,
                       size_text_of(limit - min_u64(limit, used)).text);
}

/* --- choosing between one request, pieces and parts --- */

/* Return all changes as one part. It has `guards`, unless we cannot read. */
static struct bulk_part whole_of(const struct bulk_plan *p,
                                 enum bulk_guards guards)
{
    return (struct bulk_part){p->changes, p->n_changes,
                              p->is_blind ? GUARDS_NONE : guards};
}

/* Returns ERR_TOO_LARGE if the changes do not fit into one request. */
static int make_one_request(struct bulk_parts *parts, struct errmsg *em)
{
    struct bulk_part whole = whole_of(&parts->plan, GUARDS_ALL);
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
static uint64_t weight_of(const struct bulk_plan *p, bool guards_kept_keys)
{
    uint64_t weight = p->n_folders * (2 * KEY_SIZE_MAX + STAGED_ELEMENT_BYTES);

    for (size_t i = 0; i < p->n_keys; i++) {
        const struct bulk_key *k = p->keys[i];

        if (k->action == BULK_SPARE) {
            weight += 2 * k->name.len + KEY_OVERHEAD + STAGED_ELEMENT_BYTES;
        } else if (k->action != BULK_KEEP) {
            weight += size_of(k) + (uint64_t)2 * STAGED_ELEMENT_BYTES;
        } else if (guards_kept_keys) {
            weight += size_of(k) + STAGED_ELEMENT_BYTES;
        }
    }
    return weight;
}

/* The lease of a key could end before the last piece has arrived. */
static bool may_have_pieces(const struct bulk_parts *parts)
{
    const struct bulk_plan *p = &parts->plan;

    for (size_t i = 0; i < p->n_changes; i++) {
        if (p->changes[i]->ttl_s > 0) {
            return false;
        }
    }
    return weight_of(p, false) <= parts->weight_max;
}

static int make_pieces(struct bulk_parts *parts, struct errmsg *em)
{
    const struct bulk_plan *p = &parts->plan;
    bool guards_kept_keys = weight_of(p, true) <= parts->weight_max;
    struct bulk_part all = whole_of(p, GUARDS_FOLDER);
    int rc =
        uv_random(nullptr, nullptr, &parts->id, sizeof(parts->id), 0, nullptr);

    if (rc < 0) {
        return errmsg_set(em, rc, "make a random id");
    }
    parts->id |= 1;
    parts->sorted = xcalloc(p->n_keys, sizeof(struct bulk_key *));
    all.keys = parts->sorted;
    all.n_keys = 0;
    for (size_t i = 0; i < p->n_keys; i++) {
        enum bulk_action action = p->keys[i]->action;

        if (action == BULK_KEEP ? guards_kept_keys : action != BULK_SPARE) {
            parts->sorted[all.n_keys++] = p->keys[i];
        }
    }
    rc = divide(parts, all, &parts->pieces, em);
    if (rc == 0) {
        enum bulk_guards guards = parts->pieces.items[0].guards;
        bool has_all = guards == GUARDS_FOLDER && guards_kept_keys;

        add_part(&parts->list, whole_of(p, has_all ? GUARDS_ALL : guards));
    }
    return rc;
}

/* Machines would reload their programs with half of this folder. */
static int refuse_large_folder(const struct bulk_parts *parts,
                               struct errmsg *em)
{
    if (parts->weight_max == 0) {
        return errmsg_text(
            em, ERR_TOO_LARGE,
            "changes of more than one request are only one revision with "
            "release 0.10 on all members: finish the upgrade, or import the "
            "subfolders one by one");
    }
    return errmsg_text(
        em, ERR_TOO_LARGE,
        "the changes of %zu keys need %s, but this cluster allows %s in one "
        "revision: import each subfolder as a revision of its own%s",
        parts->plan.n_changes,
        size_text_of(weight_of(&parts->plan, false)).text,
        size_text_of(parts->weight_max).text,
        parts->weight_max < STAGED_WEIGHT_MAX
            ? ", or give the nodes more memory, disk space or --max-data"
            : "");
}

static int choose_parts(struct bulk_parts *parts, struct errmsg *em)
{
    const struct bulk_plan *p = &parts->plan;
    int rc = make_one_request(parts, em);

    if (rc != ERR_TOO_LARGE) {
        return rc < 0 ? rc : check_room(parts, em);
    }
    if (p->n_changes == 1) {
        return refuse_large_key(parts, p->changes[0], em);
    }
    if (may_have_pieces(parts)) {
        rc = make_pieces(parts, em);
        rc = rc < 0 ? rc : check_room(parts, em);
        if (rc != ERR_NO_SPACE || p->needs_one_revision) {
            return rc;
        }
        parts->pieces.n = parts->list.n = 0; /* parts need less room */
    } else if (p->needs_one_revision && !parts->is_etcd) {
        return refuse_large_folder(parts, em);
    }
    rc = divide(parts, whole_of(p, GUARDS_FOLDER), &parts->list, em);
    return rc < 0 ? rc : check_room(parts, em);
}

int bulk_parts_make(struct bulk_plan plan, struct bulk_parts *out,
                    struct errmsg *em)
{
    *out = (struct bulk_parts){.plan = plan};
    if (plan.n_changes == 0) {
        return 0;
    }
    Etcd__CheckLargeTxnResponse *r;
    int rc = cluster_post(&plan.c->to, CHECK_TARGET, "{}",
                          &etcd__check_large_txn_response__descriptor, &r, em);

    out->is_etcd = rc == ERR_NOT_FOUND;
    out->weight_max = rc == 0 ? r->weight_max : 0;
    out->is_undoable = rc < 0 || can_be_undone(&plan, r);
    cluster_free(r);
    if (rc < 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    rc = choose_parts(out, em);
    progress_line_clear();
    return rc;
}

void bulk_parts_release(struct bulk_parts *parts)
{
    xfree(parts->list.items);
    xfree(parts->pieces.items);
    xfree(parts->sorted);
}
