/* Enforces the data size limit (see quota.h). Before a write takes place, we
 * compare the bytes that it would add with the bytes that it would free. */

#include "src/kv/quota.h"

#include "src/kv/lease_id.h"
#include "src/kv/state.h"
#include "src/kv/txn.h"

#define SHARE_OF_HISTORY 6 /* the history gets 1/6 of max_data */

/* We allow a new lease if either condition holds, where `limit` is the space
 * allowed for keys and values:
 *
 *   size of all leases                  <= 1/8 of `limit`
 *   size of all leases, keys and values <= 9/8 of `limit` */
#define SHARE_OF_LEASES 8

/* The keys of locks may take the data to 9/8 of the limit. */
#define SHARE_OF_LOCKS 8

/* A lock compares at most its name and its ticket. */
#define LOCK_COMPARES_MAX 2

uint64_t kvstore_share_of_keys(uint64_t max_data)
{
    return max_data - max_data / SHARE_OF_HISTORY;
}

uint64_t kvstore_least_max_data(uint64_t data_bytes)
{
    return data_bytes == 0
               ? 0
               : data_bytes + (data_bytes - 1) / (SHARE_OF_HISTORY - 1);
}

static uint64_t cost(size_t key_len, size_t value_len, bool has_lease)
{
    return SPACE_PER_KEY + key_len + value_len +
           (has_lease ? SPACE_PER_LEASE : 0);
}

/* Return how much a key and its value add to the size of the data. Returns 0 if
 * `item` is NULL or a deletion. */
static uint64_t cost_of(const struct item *item)
{
    return item == nullptr || !item_exists(item)
               ? 0
               : cost(item->key_len, item->value_len, item_lease(item) != 0);
}

uint64_t quota_of_item(const struct item *item)
{
    return cost_of(item);
}

void quota_replace(struct space *s, const struct item *before,
                   const struct item *item)
{
    s->bytes += cost_of(item);
    ASSERT(s->bytes >= cost_of(before));
    s->bytes -= cost_of(before);
}

/* Return whether there is space for a write that adds `added` bytes and frees
 * `freed` bytes. */
static bool has_room_for_write(const struct kv_state *st, uint64_t added,
                               uint64_t freed, uint64_t max_data)
{
    if (added <= freed) {
        return true;
    }
    return !alarms_have(&st->alarms, ALARM_NOSPACE) &&
           (max_data == 0 || st->space.bytes + (added - freed) <=
                                 kvstore_share_of_keys(max_data));
}

static int refuse_growth(struct kv_state *st, uint64_t growth)
{
    struct space *s = &st->space;

    s->missed = s->missed == 0 ? growth : min_u64(s->missed, growth);
    return ERR_NO_SPACE;
}

int quota_check_growth(struct kv_state *st, uint64_t growth)
{
    return has_room_for_write(st, growth, 0, st->space.max_data)
               ? 0
               : refuse_growth(st, growth);
}

bool kvstore_has_room_for_lease(const struct kvstore *s, uint64_t max_data)
{
    const struct kv_state *st = s->state;
    uint64_t all = st->leases.by_id.len * SPACE_PER_LEASE;
    uint64_t most = kvstore_share_of_keys(max_data);

    /* We count leases with keys twice here, because space.bytes already
     * includes them. So we refuse new leases a little early. */
    return most == 0 || all <= most / SHARE_OF_LEASES ||
           st->space.bytes + all <= most + most / SHARE_OF_LEASES;
}

/* --- transactions that take a lock --- */

static bool is_ticket(struct bytes key, int64_t lease)
{
    return lease_id_queue_of(key, lease).len > 0;
}

static bool is_key_of_lock(const struct txn *t, const struct txn_put *p)
{
    for (size_t i = 0; i < t->n_compares; i++) {
        if (is_ticket(t->compares[i].key, p->lease)) {
            return true;
        }
    }
    return is_ticket(p->key, p->lease);
}

/* Return whether a branch of `t` may write a key that is not part of a lock. */
static bool writes_data(const struct txn *t, const struct txn_ops *ops)
{
    for (size_t i = 0; i < ops->n; i++) {
        const struct txn_op *op = &ops->items[i];

        if (op->kind == TXN_OP_TXN ||
            (op->kind == TXN_OP_PUT && !is_key_of_lock(t, &op->put))) {
            return true;
        }
    }
    return false;
}

bool txn_takes_lock(const struct txn *t)
{
    return t->n_compares > 0 && t->n_compares <= LOCK_COMPARES_MAX &&
           t->success.n > 0 && t->success.items[0].kind == TXN_OP_PUT &&
           !writes_data(t, &t->success) && !writes_data(t, &t->failure);
}

/* --- size of the changes of a transaction --- */

struct change {
    uint64_t added;
    uint64_t freed;
};

static void add_put(const struct kv_state *st, const struct txn_put *p,
                    struct change *c)
{
    const struct item *before = kv_state_find(st, p->key);
    size_t value_len = p->value.len;
    bool has_lease = p->lease != 0 || p->ttl > 0;

    if (before == nullptr && (p->ignore_value || p->ignore_lease)) {
        return; /* this put will fail with ERR_KEY_NOT_FOUND */
    }
    if (p->ignore_value) {
        value_len = before->value_len;
    }
    if (p->ignore_lease) {
        has_lease = item_lease(before) != 0;
    }
    c->added += cost(p->key.len, value_len, has_lease);
    c->freed += cost_of(before);
}

static void add_puts(const struct kv_state *st, const struct txn *t,
                     struct change *c)
{
    for (size_t i = 0; i < txn_chosen(t)->n; i++) {
        const struct txn_op *op = &txn_chosen(t)->items[i];

        if (op->kind == TXN_OP_PUT) {
            add_put(st, &op->put, c);
        } else if (op->kind == TXN_OP_TXN) {
            add_puts(st, op->txn, c);
        }
    }
}

/* Return whether `t` would fit even if all its keys were new and had leases.
 * That is the usual case, and we can tell it without looking up any key. We
 * leave puts that keep their value, and nested transactions, to add_puts. */
static bool fits_without_freeing(const struct kv_state *st, const struct txn *t,
                                 uint64_t max_data)
{
    const struct txn_ops *ops = txn_chosen(t);
    uint64_t added = 0;

    for (size_t i = 0; i < ops->n; i++) {
        const struct txn_op *op = &ops->items[i];

        if (op->kind == TXN_OP_TXN ||
            (op->kind == TXN_OP_PUT && op->put.ignore_value)) {
            return false;
        }
        if (op->kind == TXN_OP_PUT) {
            added += cost(op->put.key.len, op->put.value.len, true);
        }
    }
    return has_room_for_write(st, added, 0, max_data);
}

/* Return whether one of the first `n` operations deletes the key. */
static bool is_deleted(const struct txn_ops *ops, size_t n, struct bytes key)
{
    for (size_t i = 0; i < n; i++) {
        const struct txn_op *op = &ops->items[i];

        if (op->kind == TXN_OP_DELETE &&
            key_is_in_range(key, op->delete.key, op->delete.range_end)) {
            return true;
        }
    }
    return false;
}

/* Add the size of the keys that the transaction deletes to c->freed. We stop as
 * soon as that makes up for c->added. We ignore deletions in nested
 * transactions, because they may delete keys that were put just before. */
static void add_deleted_keys(const struct kv_state *st, const struct txn *t,
                             struct change *c)
{
    const struct txn_ops *ops = txn_chosen(t);
    bool may_overlap = !txn_ops_ascend(ops);

    for (size_t i = 0; i < ops->n && c->freed < c->added; i++) {
        const struct txn_delete *d = &ops->items[i].delete;
        struct tree_cursor cursor;
        const struct item *item;

        if (ops->items[i].kind != TXN_OP_DELETE) {
            continue;
        }
        tree_seek(&cursor, st->tree.root, d->key);
        cursor.skips_deletions = true;
        while (c->freed < c->added && (item = tree_next(&cursor)) != nullptr &&
               key_is_in_range(item_key(item), d->key, d->range_end)) {
            if (!may_overlap || !is_deleted(ops, i, item_key(item))) {
                c->freed += cost_of(item);
            }
        }
    }
}

int quota_check_txn(struct kv_state *st, const struct txn *t, uint64_t max_data)
{
    struct change c = {};

    if (max_data == 0 && !alarms_have(&st->alarms, ALARM_NOSPACE)) {
        return 0;
    }
    if (t->is_lock) {
        max_data += min_u64(max_data / SHARE_OF_LOCKS, UINT64_MAX - max_data);
    }
    if (fits_without_freeing(st, t, max_data)) {
        return 0;
    }
    add_puts(st, t, &c);
    if (!has_room_for_write(st, c.added, c.freed, max_data)) {
        add_deleted_keys(st, t, &c);
    }
    return has_room_for_write(st, c.added, c.freed, max_data)
               ? 0
               : refuse_growth(st, c.added - c.freed);
}

/* --- size of the data in the store --- */

/* Return how much memory a state takes. This covers the items, the unused space
 * in their blocks, the indexes, the leases and the staged parts. */
static uint64_t memory_of(const struct kv_state *st)
{
    const struct slab *s = &st->heap.slab;

    return st->heap.bytes + (s->block_bytes - s->used_bytes) +
           st->tree.slab.block_bytes + leases_memory(&st->leases) +
           st->staging.bytes +
           st->keys.table.n_slots * sizeof(struct map_slot) +
           (st->history.end - st->history.base) * sizeof(struct item *);
}

uint64_t kvstore_memory(const struct kvstore *s)
{
    uint64_t sum = memory_of(s->state);

    list_for_each (it, &s->replaced) {
        sum += memory_of(container_of(it, struct kv_state, link));
    }
    return sum;
}

uint64_t kvstore_data_bytes(const struct kvstore *s)
{
    const struct kv_state *st = s->state;

    return kv_state_is_changing(st) ? st->shown.data_bytes : st->space.bytes;
}

uint64_t kvstore_lease_bytes(const struct kvstore *s)
{
    return s->state->leases.n_granted * SPACE_PER_LEASE;
}

uint64_t kvstore_max_data(const struct kvstore *s)
{
    return s->state->space.max_data;
}

void kvstore_set_max_data(struct kvstore *s, uint64_t max_data)
{
    ASSERT(max_data > 0);
    s->state->space.max_data = max_data;
}

int kvstore_check_put(struct kvstore *s, struct bytes key, struct bytes value,
                      uint64_t max_data)
{
    struct kv_state *st = s->state;
    uint64_t added = cost(key.len, value.len, false);
    uint64_t freed;

    if (has_room_for_write(st, added, 0, max_data)) {
        /* Usually the put fits even if it frees nothing, so we need not look up
         * the key. */
        return 0;
    }
    freed = cost_of(kv_state_find(st, key));
    return has_room_for_write(st, added, freed, max_data)
               ? 0
               : refuse_growth(st, added - freed);
}

bool kvstore_is_full(const struct kvstore *s, uint64_t max_data)
{
    const struct kv_state *st = s->state;

    return st->space.missed > 0 &&
           !has_room_for_write(st, st->space.missed, 0, max_data);
}

void kvstore_forget_full(struct kvstore *s, uint64_t max_data)
{
    if (!kvstore_is_full(s, max_data)) {
        s->state->space.missed = 0;
    }
}
