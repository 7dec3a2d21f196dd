/* Implements mvcc_history.h. Each block tracks how much memory its changes use
 * and which of them are deletions. This lets us compute totals without reading
 * every item. */

#include "src/kv/mvcc_history.h"

#include "src/base/alloc.h"

void history_init(struct history *h, struct reclaim *r)
{
    *h = (struct history){.reclaim = r, .held = UINT64_MAX};
}

void history_release(struct history *h)
{
    for (size_t i = 0; i < h->n_blocks; i++) {
        xfree(h->blocks[i]);
    }
    xfree(h->blocks);
    history_init(h, h->reclaim);
}

static void add_history_block(struct history *h)
{
    struct history_block *b = xmalloc(sizeof(*b));

    h->blocks = xgrow(h->blocks, &h->cap, h->n_blocks + 1, sizeof(*h->blocks));
    b->next = nullptr;
    b->epoch = h->reclaim->epoch;
    b->bytes = 0;
    memset(b->deletions, 0, sizeof(b->deletions));
    if (h->n_blocks > 0) {
        h->blocks[h->n_blocks - 1]->next = b;
    }
    h->blocks[h->n_blocks++] = b;
}

/* Return how much memory it costs to keep a change in the history. We need a
 * pointer to it, and we have to keep the version that it replaced. */
static uint64_t extra_bytes(const struct item *item)
{
    const struct item *before = item_before(item);

    return sizeof(item) + (before == nullptr ? 0 : item_bytes(before));
}

static struct history_block *block_of(const struct history *h, uint64_t number)
{
    return h->blocks[(number - h->base) / HISTORY_BLOCK];
}

void history_set(struct history *h, uint64_t number, struct item *item)
{
    struct history_block *b = block_of(h, number);
    uint64_t at = (number - h->base) % HISTORY_BLOCK;
    uint64_t bytes = extra_bytes(item);

    ASSERT(history_at(h, number) == nullptr);
    b->items[at] = item;
    b->deletions[at / 64] |= (uint64_t)!item_exists(item) << at % 64;
    b->bytes += bytes;
    h->bytes += bytes;
}

void history_move(struct history *h, uint64_t number, struct item *copy)
{
    block_of(h, number)->items[(number - h->base) % HISTORY_BLOCK] = copy;
}

void history_add(struct history *h, struct item *item)
{
    if (h->end - h->base == h->n_blocks * HISTORY_BLOCK) {
        add_history_block(h);
    }
    h->blocks[h->n_blocks - 1]->items[h->end % HISTORY_BLOCK] = nullptr;
    h->end++;
    if (item != nullptr) {
        history_set(h, h->end - 1, item);
    }
}

static void free_history_block(void *history, void *block)
{
    (void)history;
    xfree(block);
}

/* Free the blocks whose changes have all been removed. */
static void free_history_blocks(struct history *h)
{
    size_t n = (size_t)((h->first - h->base) / HISTORY_BLOCK);

    if (n == 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        struct history_block *b = h->blocks[i];

        if (reclaim_is_shared(h->reclaim, b->epoch)) {
            reclaim_add(h->reclaim, h, b, sizeof(*b), free_history_block);
        } else {
            free_history_block(h, b);
        }
    }
    h->n_blocks -= n;
    h->base += n * HISTORY_BLOCK;
    memmove(h->blocks, h->blocks + n, h->n_blocks * sizeof(*h->blocks));
}

struct item *history_pop(struct history *h)
{
    struct item *item;

    ASSERT(h->first < h->end);
    item = history_at(h, h->first);
    if (item != nullptr) {
        uint64_t bytes = extra_bytes(item);

        block_of(h, h->first)->bytes -= bytes;
        h->bytes -= bytes;
    }
    h->first++;
    free_history_blocks(h);
    return item;
}

uint64_t history_find(const struct history *h, uint64_t revision)
{
    uint64_t lo = h->first;
    uint64_t hi = h->end;

    while (lo < hi) {
        uint64_t mid = lo + (hi - lo) / 2;

        if (history_at(h, mid)->stamp < revision) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo;
}

uint64_t history_count_deletions(const struct history *h, uint64_t from,
                                 uint64_t end)
{
    uint64_t n = 0;

    while (from < end) {
        uint64_t at = (from - h->base) % HISTORY_BLOCK;
        uint64_t n_bits = min_u64(64 - at % 64, end - from);
        uint64_t bits = block_of(h, from)->deletions[at / 64] >> at % 64;

        for (bits &= UINT64_MAX >> (64 - n_bits); bits != 0; bits &= bits - 1) {
            n++;
        }
        from += n_bits;
    }
    return n;
}

uint64_t history_measure(const struct history *h, uint64_t end, uint64_t most,
                         uint64_t *bytes)
{
    uint64_t at = h->first;
    uint64_t sum = 0;

    while (at < end && sum < most) {
        uint64_t next = at - (at - h->base) % HISTORY_BLOCK + HISTORY_BLOCK;

        if (next <= end && sum + block_of(h, at)->bytes <= most) {
            sum += block_of(h, at)->bytes;
            at = next;
        } else {
            sum += extra_bytes(history_at(h, at++));
        }
    }
    *bytes = sum;
    return at;
}
