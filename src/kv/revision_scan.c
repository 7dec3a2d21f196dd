/* Lists all versions of all keys in revision order, which is how etcd's
 * database stores them.
 *
 * The history is already in this order, but it only goes back to the last
 * compaction. We have to sort the older versions, which takes about 32 bytes of
 * memory for each. */

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/kv/state.h"

struct version {
    uint64_t revision;
    const struct item *item;
};

struct versions {
    struct version *items;
    size_t n;
};

/* Find the versions that the history does not cover. These were written before
 * the last compaction, and were still current when it happened. */
static struct versions find_old(const struct kv_view *v)
{
    struct tree_cursor c;
    const struct item *item;
    struct versions old = {.n = 0};
    size_t cap = 0;

    tree_seek(&c, v->keys, (struct bytes){});
    while ((item = tree_next(&c)) != nullptr && !kv_view_is_stopped(v)) {
        while (item != nullptr && item_mod(item) > v->compacted) {
            item = item_before(item);
        }
        if (item == nullptr || item_mod(item) == v->compacted ||
            !item_exists(item)) {
            continue;
        }
        if (old.n == cap) {
            cap = cap == 0 ? 1024 : cap + cap / 2;
            old.items = xrealloc_array(old.items, cap, sizeof(*old.items));
        }
        old.items[old.n++] = (struct version){item_mod(item), item};
    }
    return old;
}

static int by_revision(const void *a, const void *b)
{
    const struct version *x = a;
    const struct version *y = b;

    if (x->revision != y->revision) {
        return x->revision < y->revision ? -1 : 1;
    }
    /* We no longer know the order within a revision, so we sort by key. */
    return key_compare(item_key(x->item), item_key(y->item));
}

static int pass_version(const struct kv_view *v, const struct item *item,
                        kv_version_cb *cb, void *arg)
{
    struct kv_change c = {.revision = item_mod(item),
                          .is_deletion = !item_exists(item)};

    if (c.is_deletion) {
        c.pair.key = item_key(item);
        c.pair.numbers.mod = c.revision;
    } else {
        c.pair = item_pair(item);
    }
    return kv_view_is_stopped(v) ? ERR_STOPPED : cb(arg, &c);
}

int kv_view_each_version(const struct kv_view *v, kv_version_cb *cb, void *arg)
{
    const struct history_block *block = v->block;
    struct versions old = find_old(v);
    int rc = 0;

    ASSERT(v->revision > 0);
    if (old.n > 0) {
        qsort(old.items, old.n, sizeof(*old.items), by_revision);
    }
    for (size_t i = 0; i < old.n && rc == 0; i++) {
        rc = pass_version(v, old.items[i].item, cb, arg);
    }
    xfree(old.items);
    for (uint64_t i = v->first; i < v->end && rc == 0; i++) {
        if (i > v->first && i % HISTORY_BLOCK == 0) {
            block = block->next;
        }
        rc = pass_version(v, block->items[i % HISTORY_BLOCK], cb, arg);
    }
    return rc;
}

int kv_view_each_lease(const struct kv_view *v, kv_view_lease_cb *cb, void *arg)
{
    struct tree_cursor c;
    const struct item *item;
    int rc = 0;

    tree_seek(&c, v->leases, (struct bytes){});
    while (rc == 0 && (item = tree_next(&c)) != nullptr) {
        rc = cb(arg, lease_id(item), lease_ttl(item));
    }
    return rc;
}

uint64_t kv_view_compacted(const struct kv_view *v)
{
    return v->compacted;
}
