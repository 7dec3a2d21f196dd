/* Estimates how much memory a transaction needs on top of its log entry. We
 * call this its apply memory.
 *
 * Most writes carry the bytes that they add to the store, so limiting the size
 * of entries also limits memory. But a transaction can need far more:
 *
 * - A put with ignore_value makes a new version of the whole value. Versions
 *   share a large value in memory, but each has its own copy in a snapshot, and
 *   on a node that loads the snapshot. So we count every copy.
 * - An operation may take only a few bytes in the log, but we have to decode it
 *   and build a result for it.
 * - A read between two writes freezes the key tree, so the second write has to
 *   copy all nodes from the root to its leaf.
 *
 * Deleting a key costs nothing here. We already counted its deletion record
 * when the key was written (SPACE_PER_KEY), and that record shares a long key
 * instead of copying it (item.h).
 *
 * We do not evaluate the conditions, because their results can change before
 * the transaction is applied. Instead, we count the more expensive branch. */

#include "src/base/bounds.h"
#include "src/kv/txn.h"

/* Memory needed to copy all tree nodes from the root down to one leaf. */
#define PATH_BYTES (8 * KiB)

/* A typical transaction has a condition and one operation in each branch, and
 * reads once. We allow this much for free, so that it has no apply memory at
 * all. */
#define FREE_ELEMENTS 4
#define FREE_PATHS    1

/* A transaction may use extra memory up to 1/APPLY_MEMORY_SHARE of the data
 * limit. We always allow at least APPLY_MEMORY_MIN. */
#define APPLY_MEMORY_SHARE 16
#define APPLY_MEMORY_MIN   (4 * MiB)

uint64_t kv_apply_memory_max(uint64_t max_data)
{
    if (max_data == 0) {
        return UINT64_MAX;
    }
    return max_u64(max_data / APPLY_MEMORY_SHARE, APPLY_MEMORY_MIN);
}

/* Upper bounds on the work that a transaction does. */
struct extent {
    uint64_t n_elements; /* conditions and operations, in both branches */
    uint64_t n_reads;
    uint64_t n_writes;
    bool copies;      /* true if any put has ignore_value */
    uint64_t copied;  /* total size of the values that puts copy */
    uint64_t largest; /* size of the largest copied value */
};

static void measure_put(const struct kv_state *st, const struct txn_put *p,
                        struct extent *e)
{
    e->n_writes++;
    if (p->ignore_value) {
        const struct item *item = kv_state_find(st, p->key);
        uint64_t len = item == nullptr ? 0 : item->value_len;

        e->copies = true;
        e->copied += len;
        e->largest = max_u64(e->largest, len);
    }
}

static void add_txn(const struct kv_state *st, const struct txn *t,
                    struct extent *e);

static struct extent measure_branch(const struct kv_state *st,
                                    const struct txn_ops *ops)
{
    struct extent e = {.n_elements = ops->n};

    for (size_t i = 0; i < ops->n; i++) {
        const struct txn_op *op = &ops->items[i];

        switch (op->kind) {
        case TXN_OP_RANGE:
            e.n_reads++;
            break;
        case TXN_OP_PUT:
            measure_put(st, &op->put, &e);
            break;
        case TXN_OP_DELETE:
            e.n_reads += op->delete.prev_kv;
            e.n_writes++;
            break;
        case TXN_OP_TXN:
            add_txn(st, op->txn, &e);
            break;
        case TXN_OP_NONE:
            break;
        }
    }
    return e;
}

static void add_txn(const struct kv_state *st, const struct txn *t,
                    struct extent *e)
{
    struct extent a = measure_branch(st, &t->success);
    struct extent b = measure_branch(st, &t->failure);

    e->n_elements += t->n_compares + a.n_elements + b.n_elements;
    e->n_reads += max_u64(a.n_reads, b.n_reads);
    e->n_writes += max_u64(a.n_writes, b.n_writes);
    e->copies = e->copies || a.copies || b.copies;
    e->copied += max_u64(a.copied, b.copied);
    e->largest = max_u64(e->largest, max_u64(a.largest, b.largest));
}

struct kv_apply_memory kvstore_apply_memory(const struct kvstore *s,
                                            const struct txn *t,
                                            uint64_t backlog)
{
    struct extent e = {};

    add_txn(s->state, t, &e);
    uint64_t n_elements = max_u64(e.n_elements, FREE_ELEMENTS) - FREE_ELEMENTS;
    uint64_t n_paths =
        max_u64(min_u64(e.n_reads, e.n_writes), FREE_PATHS) - FREE_PATHS;
    /* Entries that are not applied yet may make the values longer before we
     * copy them. A transaction puts each key only once, so this adds at most
     * the size of those entries, which is `backlog`. */
    uint64_t copied = e.copies ? e.copied + backlog : 0;

    return (struct kv_apply_memory){
        .bytes = n_elements * TXN_ELEMENT_BYTES + n_paths * PATH_BYTES + copied,
        .largest_value = e.largest,
    };
}
