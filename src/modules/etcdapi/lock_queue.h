/* Finds the first key in the queue of a lock or an election.
 *
 * The queue consists of the keys that begin with NAME/, in the order of their
 * creation. The store has them in the order of their names, so it takes a look
 * at all of them to find the first. To avoid that for each client that gets its
 * turn, one search notes many of the next keys. All calls of this node that use
 * the same name share these notes. */

#ifndef SRC_MODULES_ETCDAPI_LOCK_QUEUE_H
#define SRC_MODULES_ETCDAPI_LOCK_QUEUE_H

#include "src/base/buf.h"
#include "src/base/list.h"
#include "src/base/map.h"
#include "src/kv/kvstore.h"

/* The notes may take this many bytes for each call that uses the queue. */
#define LOCK_QUEUE_BYTES 1024

struct lock_queue {
    struct map *all; /* the queues of this node, by prefix */
    size_t refs;
    struct buf prefix;  /* NAME/ */
    struct list places; /* for lock.c: the clients that wait at this node */
    /* The keys that were first at the last search, in their order. Each has its
     * revision of creation as a varint, and its name after the prefix with its
     * length before it. Keys that are created later come after all of them. */
    struct buf notes;
    size_t at; /* the keys before this offset in `notes` have been deleted */
};

void lock_queues_init(struct map *all, uint64_t seed);

/* Return the queue of a name, with a reference for the caller. */
struct lock_queue *lock_queue_get(struct map *all, struct bytes name);
void lock_queue_unref(struct lock_queue *q); /* `q` may be NULL */

/* Get the key that was created first, which is valid until the store changes.
 * Returns false if the queue is empty. */
bool lock_queue_first(struct lock_queue *q, const struct kvstore *store,
                      struct kv_pair *out);

#endif /* SRC_MODULES_ETCDAPI_LOCK_QUEUE_H */
