/* Implements tombstones.h. To forget deletions, we just advance `since`. Their
 * items are freed later. */

#include "src/kv/tombstones.h"

#include "src/kv/state.h"

void tombstones_init(struct tombstones *d)
{
    *d = (struct tombstones){.since = 0};
}

void tombstones_release(struct tombstones *d)
{
    buf_release(&d->swept);
}

static void begin_sweep(struct tombstones *d)
{
    d->is_sweeping = true;
    buf_reset(&d->swept);
}

size_t tombstones_weight(const struct tombstones *d, const struct item *item)
{
    return item->stamp < d->recent ? 0 : 1 + item->key_len / DELETION_BYTES;
}

void tombstones_add(struct tombstones *d, const struct item *item, size_t half)
{
    d->n_recent += tombstones_weight(d, item);
    if (item->stamp < d->recent || d->n_recent < half) {
        return;
    }
    /* The recent half is full, so we forget the older half. If --max-data
     * leaves little room for deletions, we forget both halves. */
    d->since = half < TOMBSTONES_HALF ? item->stamp + 1 : d->recent;
    d->recent = item->stamp + 1;
    d->n_recent = 0;
    begin_sweep(d);
}

void tombstones_undo(struct tombstones *d, const struct item *item)
{
    d->n_recent -= tombstones_weight(d, item);
}

void tombstones_forget(struct kv_state *st, uint64_t revision)
{
    struct tombstones *d = &st->deletions;
    /* Deletions that are still in the history get freed by forget_oldest. We
     * only need the slow sweep over all keys if there may be older ones. */
    bool needs_sweep = d->since < min_u64(st->compacted, st->history.held);

    if (revision <= d->since) {
        return;
    }
    d->since = revision;
    if (d->recent < revision) {
        /* We have just forgotten some of the deletions that n_recent counts,
         * and we do not know how many. So we start a new count at the next
         * revision. */
        d->recent = st->revision + 1;
        d->n_recent = 0;
    }
    if (needs_sweep) {
        begin_sweep(d);
    }
}

/* Return whether `item` is a deletion that we can free, because we have
 * forgotten it and it has left the history. */
static bool is_forgotten(const struct kv_state *st, const struct item *item)
{
    const struct history *h = &st->history;

    return !item_exists(item) && item->stamp < st->deletions.since &&
           (h->first == h->end || item->stamp < history_at(h, h->first)->stamp);
}

/* Search for the next item that we can free, and return it. If the budget *n
 * runs out first, return the item at which we stopped. Returns NULL after the
 * last key. */
static struct item *next_to_sweep(const struct kv_state *st, size_t *n)
{
    struct tree_cursor c;
    struct item *item;

    tree_seek(&c, st->tree.root, buf_bytes(&st->deletions.swept));
    while ((item = tree_next(&c)) != nullptr) {
        --*n;
        if (*n == 0 || is_forgotten(st, item)) {
            return item;
        }
    }
    return nullptr;
}

void tombstones_sweep(struct kv_state *st, size_t n)
{
    struct tombstones *d = &st->deletions;

    while (d->is_sweeping && n > 0) {
        struct item *item = next_to_sweep(st, &n);

        buf_reset(&d->swept);
        if (item == nullptr) {
            d->is_sweeping = false;
            return;
        }
        buf_append(&d->swept, item_key(item).data, item_key(item).len);
        if (is_forgotten(st, item)) {
            kv_state_remove(st, item);
        }
    }
}
