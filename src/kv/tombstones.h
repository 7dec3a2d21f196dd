/* Remembers which keys were deleted, even after a compaction has removed the
 * deletions from the history. This lets a watch resume from a compacted
 * revision, as long as no key in its range has changed since
 * (kvstore_is_quiet).
 *
 * A deleted key stays in the map and in the tree as a tombstone, an item with
 * ITEM_DELETION. We divide the tombstones by age into two halves:
 *
 *   ...... | older half | recent half ..... now
 *          since        recent
 *
 * When the recent half reaches TOMBSTONES_HALF keys, we forget the older half,
 * and the recent half takes its place. The forgotten tombstones are freed a few
 * at a time. All members remember the same deletions. */

#ifndef SRC_KV_TOMBSTONES_H
#define SRC_KV_TOMBSTONES_H

#include "src/base/buf.h"
#include "src/kv/item.h"

struct kv_state;

/* We remember the last 100,000 to 200,000 deleted keys. Each takes 100 bytes
 * plus the length of the key. */
#define TOMBSTONES_HALF ((size_t)100000)

/* With a low data limit (quota.h) we remember fewer deleted keys, so that they
 * use at most 1/DELETIONS_SHARE of the limit. We assume DELETION_BYTES per key,
 * and never shrink a half below TOMBSTONES_HALF_MIN keys. */
#define TOMBSTONES_SHARE    32
#define DELETION_BYTES      128
#define TOMBSTONES_HALF_MIN ((size_t)1000)

struct tombstones {
    uint64_t since;  /* we know all deletions from this revision on */
    uint64_t recent; /* revision at which the recent half starts */
    size_t n_recent; /* number of keys deleted since `recent` */

    /* If we loaded our state from a snapshot, this is the snapshot's revision.
     * We cannot tell whether a key was deleted and created again before
     * then. */
    uint64_t restored;

    /* The key at which tombstones_sweep stopped. Its next call continues from
     * there. */
    struct buf swept;
    bool is_sweeping;
};

void tombstones_init(struct tombstones *d);
void tombstones_release(struct tombstones *d);

/* Return how much the deletion `item` adds to n_recent. A long key counts as
 * several deletions, so that long keys cannot use up too much memory. */
size_t tombstones_weight(const struct tombstones *d, const struct item *item);

/* Count the deletion `item`. When the recent half reaches `half` deletions, we
 * forget older ones. */
void tombstones_add(struct tombstones *d, const struct item *item, size_t half);
/* Undo tombstones_add when the deleted key is created again. */
void tombstones_undo(struct tombstones *d, const struct item *item);

/* Forget which keys were deleted before `revision`. The memory is freed
 * later. */
void tombstones_forget(struct kv_state *st, uint64_t revision);

/* Look at up to `n` more keys, and free the deletions that we have
 * forgotten. */
void tombstones_sweep(struct kv_state *st, size_t n);

#endif /* SRC_KV_TOMBSTONES_H */
