/* Implements memory_reclaim.h with a single queue of parts that are waiting to
 * be freed. Each view notes where the queue ended when the view began. We can
 * free everything before the position that the oldest view noted. */

#include "src/kv/memory_reclaim.h"

#include "src/base/alloc.h"

/* The queue is a chain of blocks. With this many entries, a block takes about 8
 * KiB. */
#define BLOCK_PARTS 340

struct retired {
    void *part;
    void *owner;
    reclaim_free *free;
};

struct retired_block {
    struct retired_block *next;
    struct retired parts[BLOCK_PARTS];
};

void reclaim_init(struct reclaim *r)
{
    *r = (struct reclaim){.epoch = 1};
    list_init(&r->lists);
    list_init(&r->snapshots);
}

/* --- pins, which keep memory for views --- */

static const struct reclaim_pin *pin_of(const struct list *link)
{
    return container_of(link, struct reclaim_pin, link);
}

/* Update shared_epoch and shared_revision from the newest view. No view can see
 * memory that was allocated after this view began, so we can free such memory
 * at once. */
static void find_shared(struct reclaim *r)
{
    const struct list *const all[] = {&r->lists, &r->snapshots};

    r->shared_epoch = r->shared_revision = 0;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if (!list_is_empty(all[i]) &&
            pin_of(all[i]->prev)->epoch > r->shared_epoch) {
            r->shared_epoch = pin_of(all[i]->prev)->epoch;
            r->shared_revision = pin_of(all[i]->prev)->revision;
        }
    }
}

void reclaim_pin(struct reclaim *r, struct reclaim_pin *pin, uint64_t revision,
                 bool is_list)
{
    *pin = (struct reclaim_pin){
        .epoch = r->epoch++,
        .revision = revision,
        .place = r->end,
        .bytes = r->bytes,
    };
    list_init(&pin->link);
    list_push_back(is_list ? &r->lists : &r->snapshots, &pin->link);
    find_shared(r);
}

void reclaim_unpin(struct reclaim *r, struct reclaim_pin *pin)
{
    ASSERT(!list_is_empty(&pin->link));
    list_remove(&pin->link);
    find_shared(r);
}

void reclaim_leave_to_lists(struct reclaim *r, struct reclaim_pin *pin)
{
    struct list *after = r->lists.prev;

    while (after != &r->lists && pin_of(after)->epoch > pin->epoch) {
        after = after->prev;
    }
    list_remove(&pin->link);
    list_push_back(after->next, &pin->link); /* keep the list ordered by age */
    find_shared(r);
}

/* --- queue of memory to free --- */

void reclaim_add(struct reclaim *r, void *owner, void *part, size_t size,
                 reclaim_free *free)
{
    size_t at = (size_t)(r->end % BLOCK_PARTS);

    ASSERT(reclaim_has_views(r));
    if (r->first == nullptr || at == 0) {
        struct retired_block *b = xmalloc(sizeof(*b));

        b->next = nullptr;
        if (r->first == nullptr) {
            r->first = b;
        } else {
            r->last->next = b;
        }
        r->last = b;
    }
    r->last->parts[at] = (struct retired){part, owner, free};
    r->end++;
    r->bytes += size + sizeof(struct retired);
}

/* Return the queue position up to which we can free parts, because no view
 * needs them any more. */
static uint64_t free_place(const struct reclaim *r)
{
    uint64_t place = r->end;

    if (!list_is_empty(&r->lists)) {
        place = pin_of(r->lists.next)->place;
    }
    if (!list_is_empty(&r->snapshots)) {
        place = min_u64(place, pin_of(r->snapshots.next)->place);
    }
    return place;
}

bool reclaim_some(struct reclaim *r, size_t n)
{
    uint64_t end = r->begin == r->end ? r->end : free_place(r);

    for (; n > 0 && r->begin < end; n--) {
        const struct retired *p = &r->first->parts[r->begin % BLOCK_PARTS];

        p->free(p->owner, p->part);
        r->begin++;
        if (r->begin % BLOCK_PARTS == 0 || r->begin == r->end) {
            AUTO_FREE struct retired_block *b = r->first;

            r->first = b->next;
        }
    }
    return r->begin == r->end;
}

uint64_t reclaim_list_bytes(const struct reclaim *r)
{
    uint64_t from;
    uint64_t to = r->bytes;

    if (list_is_empty(&r->lists)) {
        return 0;
    }
    from = pin_of(r->lists.next)->bytes;
    if (!list_is_empty(&r->snapshots)) {
        to = pin_of(r->snapshots.next)->bytes;
    }
    return to > from ? to - from : 0;
}
