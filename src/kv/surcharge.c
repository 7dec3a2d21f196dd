/* Estimates the memory that a transaction needs beyond its log entry.
 *
 * Most writes bring along the bytes that they add to the store, so limits on
 * the size of entries also limit the memory. A transaction can need far more:
 *
 *   - A put with ignore_value makes a new version of the whole value. Versions
 *     share a large value in memory, but each has its own copy in a snapshot,
 *     and on a node that loads the snapshot. So we count every copy.
 *   - An operation can be a few bytes in the log, but has to be decoded, and
 *     gets a result.
 *   - A read between two writes freezes the tree of keys, so the second write
 *     has to copy a path of the tree.
 *
 * Deleting a key costs nothing here. The key has paid for the record of its
 * deletion since it was written (SPACE_PER_KEY), and a long name is shared with
 * that record (item.h).
 *
 * We do not evaluate the conditions, because their results can change until the
 * transaction is applied. The more expensive branch counts. */

#include "src/base/bounds.h"
#include "src/kv/txn.h"

/* Memory of one path from the root of the tree to a leaf. */
#define PATH_BYTES (8 * KiB)

/* The usual transaction has a condition and an operation in each branch, and
 * reads once. We let this much pass, so that it has no surcharge at all. */
#define FREE_ELEMENTS 4
#define FREE_PATHS    1

/* What a transaction does at most. */
struct extent {
    uint64_t n_elements; /* conditions and operations, in both branches */
    uint64_t n_reads;
    uint64_t n_writes;
    bool copies;      /* a put keeps the value of its key */
    uint64_t copied;  /* size of all such values */
    uint64_t largest; /* size of the largest of them */
};

static void measure_put(const struct kv_state *st, const struct txn_put *p,
                        struct extent *e)
{
    e->n_writes++;
    if (p->ignore_value) {
        const struct item *item = kv_state_find(st, p->key);
        uint64_t len = item == NULL ? 0 : item->value_len;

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

struct kv_surcharge kvstore_surcharge(const struct kvstore *s,
                                      const struct txn *t, uint64_t backlog)
{
    struct extent e = {0};

    add_txn(s->state, t, &e);
    uint64_t n_elements = max_u64(e.n_elements, FREE_ELEMENTS) - FREE_ELEMENTS;
    uint64_t n_paths =
        max_u64(min_u64(e.n_reads, e.n_writes), FREE_PATHS) - FREE_PATHS;
    /* Earlier entries may still put longer values. A transaction puts each key
     * only once, so it cannot copy more of these than the entries contain. */
    uint64_t copied = e.copies ? e.copied + backlog : 0;

    return (struct kv_surcharge){
        .bytes = n_elements * TXN_ELEMENT_BYTES + n_paths * PATH_BYTES + copied,
        .largest_value = e.largest,
    };
}
