/* The history lists all changes to keys since the last compaction, oldest
 * first.
 *
 * Each write or deletion creates a new item (item.h), and we add that item to
 * the history. The item points to the version that it replaced (item_before).
 * The history owns these old versions. We need them to read at an old revision,
 * and for watches that start in the past.
 *
 * Changes are numbered consecutively. We store them in blocks that never move,
 * so that another thread can read old changes while we add new ones. */

#ifndef SRC_KV_MVCC_HISTORY_H
#define SRC_KV_MVCC_HISTORY_H

#include "src/kv/item.h"

#define HISTORY_BLOCK 512

struct history_block {
    struct history_block *next;
    uint64_t epoch; /* epoch (memory_reclaim.h) at allocation */
    uint64_t bytes; /* this block's part of history.bytes */
    /* Bit i is set if items[i] is a deletion. */
    uint64_t deletions[HISTORY_BLOCK / 64];
    struct item *items[HISTORY_BLOCK];
};

struct history {
    struct reclaim *reclaim;       /* borrowed */
    struct history_block **blocks; /* we own the array and the blocks */
    size_t n_blocks;
    size_t cap;
    uint64_t base;  /* number of the first change in blocks[0] */
    uint64_t first; /* number of the oldest change */
    uint64_t end;   /* number of the next change */
    uint64_t bytes; /* memory used by pointers and old versions */
    /* We keep the changes from this revision on for watchers, even after a
     * compaction. */
    uint64_t held;
};

void history_init(struct history *h, struct reclaim *r);

/* Free the blocks, but not the items. */
void history_release(struct history *h);

/* Append a change. You may pass NULL to reserve its place, and must then fill
 * it in later with history_set. */
void history_add(struct history *h, struct item *item);
void history_set(struct history *h, uint64_t number, struct item *item);

/* Update the change `number` after its item was moved to `copy`. */
void history_move(struct history *h, uint64_t number, struct item *copy);

/* Return the item for the change `number`. The caller must ensure that h->first
 * <= number < h->end. */
static inline struct item *history_at(const struct history *h, uint64_t number)
{
    uint64_t at = number - h->base;

    return h->blocks[at / HISTORY_BLOCK]->items[at % HISTORY_BLOCK];
}

/* Remove the oldest change and return it. The history must not be empty. */
struct item *history_pop(struct history *h);

/* Return the number of the first change at `revision` or later. Returns h->end
 * if there is none. */
uint64_t history_find(const struct history *h, uint64_t revision);

/* Count the deletions among the changes in [from, end). This only reads the
 * bitmaps, not the items. */
uint64_t history_count_deletions(const struct history *h, uint64_t from,
                                 uint64_t end);

/* Add up the sizes of changes, starting with the oldest, and store the sum in
 * *bytes. We stop when the sum reaches `most`, or when we get to the change
 * `end`. Returns the number of the first change that we did not count. */
uint64_t history_measure(const struct history *h, uint64_t end, uint64_t most,
                         uint64_t *bytes);

#endif /* SRC_KV_MVCC_HISTORY_H */
