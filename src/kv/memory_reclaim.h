/* Delays freeing memory until no reader needs it any more. Each reader has a
 * view, which is a frozen state of the store.
 *
 * The store is made of "parts": tree nodes, items and history blocks. When the
 * store drops a part that no view can reach, we free it at once. Otherwise we
 * put it in a queue, and free it once all views that existed at that time have
 * ended.
 *
 * To tell whether a view can reach a part, we keep a counter called the epoch.
 * It goes up with each new view, and each part remembers the epoch in which it
 * was allocated.
 *
 * Counterpart: epoch-based reclamation, as in crossbeam-epoch.
 * Differs: a single thread creates, replaces and frees all parts. Other threads
 * only read them, through a view. */

#ifndef SRC_KV_MEMORY_RECLAIM_H
#define SRC_KV_MEMORY_RECLAIM_H

#include "src/base/list.h"

/* Each view holds a pin, which keeps its memory from being freed. */
struct reclaim_pin {
    struct list link;  /* in reclaim.lists or reclaim.snapshots */
    uint64_t epoch;    /* newer views have higher epochs */
    uint64_t revision; /* revision of the newest items in the view */
    uint64_t place;    /* value of reclaim.end when the view began */
    uint64_t bytes;    /* value of reclaim.bytes when the view began */
};

struct retired_block;

struct reclaim {
    struct list lists; /* pins of reads in progress, oldest first */
    struct list snapshots;
    uint64_t epoch; /* epoch that the next view will get */
    /* The newest view's epoch and revision. Both are 0 if there is no view. */
    uint64_t shared_epoch;
    uint64_t shared_revision;

    struct retired_block *first; /* queue of memory to free */
    struct retired_block *last;
    uint64_t begin; /* number of queue entries freed so far */
    uint64_t end;   /* number of queue entries added so far */
    uint64_t bytes; /* total bytes ever added to the queue */
};

/* Called to free `part`. `owner` is the pointer that was passed to
 * reclaim_add. */
typedef void reclaim_free(void *owner, void *part);

void reclaim_init(struct reclaim *r);

/* Keep the current state in memory until you call reclaim_unpin. `revision` is
 * the revision of its newest item. */
void reclaim_pin(struct reclaim *r, struct reclaim_pin *pin, uint64_t revision,
                 bool is_list);
void reclaim_unpin(struct reclaim *r, struct reclaim_pin *pin);

/* Move a pin from r->snapshots to r->lists. This allows kvstore_limit_lists to
 * abort its view to free memory. */
void reclaim_leave_to_lists(struct reclaim *r, struct reclaim_pin *pin);

static inline bool reclaim_has_views(const struct reclaim *r)
{
    return r->shared_epoch > 0;
}

/* Return whether a view may be using memory that was allocated in `epoch`. */
static inline bool reclaim_is_shared(const struct reclaim *r, uint64_t epoch)
{
    return epoch <= r->shared_epoch;
}

/* Queue `part` to be freed once all current views have ended. `size` is its
 * size in bytes. */
void reclaim_add(struct reclaim *r, void *owner, void *part, size_t size,
                 reclaim_free *free);

/* Free up to `n` queued parts that no view needs any more. Returns true if the
 * queue is now empty. */
bool reclaim_some(struct reclaim *r, size_t n);

/* Return how many queued bytes we keep only because reads in progress need
 * them. */
uint64_t reclaim_list_bytes(const struct reclaim *r);

#endif /* SRC_KV_MEMORY_RECLAIM_H */
