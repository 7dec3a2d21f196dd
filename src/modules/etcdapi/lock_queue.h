/* Finds out who is first in the queue for a lock or an election (see lock.c).
 *
 * The queue consists of all keys that start with NAME/, oldest first. The store
 * sorts keys by name, so we have to scan all of them to find the oldest. To
 * avoid a scan each time the lock changes hands, we also remember the keys that
 * come next. We call this cache the notes. All calls at this node that use the
 * same name share it. */

#ifndef SRC_MODULES_ETCDAPI_LOCK_QUEUE_H
#define SRC_MODULES_ETCDAPI_LOCK_QUEUE_H

#include "src/base/buf.h"
#include "src/base/list.h"
#include "src/base/map.h"
#include "src/kv/kvstore.h"

/* Each call that uses a queue lets the queue's cache of keys grow by this many
 * bytes. */
#define LOCK_QUEUE_BYTES 1024

struct lock_queue {
    struct map *all; /* all queues at this node, indexed by prefix */
    size_t refs;
    struct buf prefix;  /* NAME/ */
    struct list places; /* clients waiting at this node (see lock.c) */
    /* A cache of the oldest keys that our last scan found, oldest first. For
     * each key, we store its create revision as a varint, and then its name
     * without the prefix, preceded by a length. New keys always queue up behind
     * these, so they do not invalidate the cache. */
    struct buf notes;
    /* Offset of the first useful entry in `notes`. The keys before it have been
     * deleted. */
    size_t at;
};

void lock_queues_init(struct map *all, uint64_t seed);

/* Find or create the queue for `name`. The caller gets a reference, and must
 * drop it with lock_queue_unref. */
struct lock_queue *lock_queue_get(struct map *all, struct bytes name);
void lock_queue_unref(struct lock_queue *q); /* `q` may be NULL */

/* Store the oldest key in the queue in *out. It stays valid until the store
 * changes. Returns false if the queue is empty. */
bool lock_queue_first(struct lock_queue *q, const struct kvstore *store,
                      struct kv_pair *out);

#endif /* SRC_MODULES_ETCDAPI_LOCK_QUEUE_H */
