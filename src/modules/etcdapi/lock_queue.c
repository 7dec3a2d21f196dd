/* Finds the oldest key in the queue for a lock, and caches the keys that come
 * after it (see lock_queue.h). */

#include "src/modules/etcdapi/lock_queue.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/kv/snapshot_records.h"

/* The most space that a typical key, NAME/LEASE, takes in lock_queue.notes. */
#define NOTE_BYTES 32

/* --- sharing a queue --- */

static struct bytes prefix_of_queue(const void *q)
{
    return buf_bytes(&((const struct lock_queue *)q)->prefix);
}

void lock_queues_init(struct map *all, uint64_t seed)
{
    map_init(all, prefix_of_queue, seed);
}

struct lock_queue *lock_queue_get(struct map *all, struct bytes name)
{
    struct buf prefix = {};
    struct lock_queue *q;

    buf_append(&prefix, name.data, name.len);
    buf_append_byte(&prefix, '/');
    q = map_find(all, buf_bytes(&prefix));
    if (q == nullptr) {
        q = xmalloc(sizeof(*q));
        *q = (struct lock_queue){.all = all, .prefix = prefix};
        list_init(&q->places);
        (void)map_put(all, q);
    } else {
        buf_release(&prefix);
    }
    q->refs++;
    return q;
}

static void forget_notes(struct lock_queue *q)
{
    buf_release(&q->notes);
    q->at = 0;
}

/* Return how many bytes a scan may put into q->notes. We only use half of the
 * memory that the calls were charged for. That way, half of the calls can end
 * before we have to drop the cache. */
static size_t room_for_notes(const struct lock_queue *q)
{
    return q->refs * LOCK_QUEUE_BYTES / 2;
}

void lock_queue_unref(struct lock_queue *q)
{
    if (q == nullptr) {
        return;
    }
    q->refs--;
    if (q->refs == 0 || q->notes.len > 2 * room_for_notes(q)) {
        forget_notes(q);
    }
    if (q->refs == 0) {
        ASSERT(list_is_empty(&q->places));
        (void)map_take(q->all, prefix_of_queue(q));
        buf_release(&q->prefix);
        xfree(q);
    }
}

/* --- searching the store --- */

struct candidate {
    uint64_t created;
    struct bytes key;
};

struct search {
    struct candidate *items;
    size_t n;
    size_t cap;
    size_t wanted; /* how many of the oldest keys we want */
    /* We skip keys created after this revision, because we already have enough
     * older ones. */
    uint64_t last;
};

static int compare_candidates(const void *pa, const void *pb)
{
    const struct candidate *a = pa;
    const struct candidate *b = pb;

    if (a->created != b->created) {
        return a->created < b->created ? -1 : 1;
    }
    return key_compare(a->key, b->key);
}

static void keep_wanted(struct search *s)
{
    if (s->n > 1) {
        qsort(s->items, s->n, sizeof(*s->items), compare_candidates);
    }
    if (s->n > s->wanted) {
        s->n = s->wanted;
        s->last = s->items[s->n - 1].created;
    }
}

static bool add_candidate(void *arg, const struct kv_pair *pair)
{
    struct search *s = arg;

    if (pair->numbers.created <= s->last) {
        s->items = xgrow(s->items, &s->cap, s->n + 1, sizeof(*s->items));
        s->items[s->n++] = (struct candidate){pair->numbers.created, pair->key};
    }
    if (s->n == 2 * s->wanted) {
        keep_wanted(s);
    }
    return true;
}

/* Scan the store, and refill q->notes with as many of the oldest keys as fit.
 * The very oldest goes into *out. Returns false if the queue is empty. */
static bool search_store(struct lock_queue *q, const struct kvstore *store,
                         struct kv_pair *out)
{
    size_t room = room_for_notes(q);
    struct search s = {.wanted = room / NOTE_BYTES, .last = UINT64_MAX};
    struct bytes after = {};
    bool found;

    (void)kvstore_list(store, buf_bytes(&q->prefix), &after,
                       kvstore_revision(store), SIZE_MAX, add_candidate, &s);
    keep_wanted(&s);
    forget_notes(q);
    for (size_t i = 0; i < s.n; i++) {
        struct bytes rest = {s.items[i].key.data + q->prefix.len,
                             s.items[i].key.len - q->prefix.len};

        if (q->notes.len + rest.len > room) {
            break;
        }
        record_put_varint(&q->notes, s.items[i].created);
        record_put_bytes(&q->notes, rest);
    }
    found = s.n > 0 && kvstore_get_pair(store, s.items[0].key, out);
    xfree(s.items);
    return found;
}

/* Look up the first key in q->notes. If it has been deleted from the store, we
 * advance past it and return false. */
static bool try_note(struct lock_queue *q, const struct kvstore *store,
                     struct kv_pair *out)
{
    struct bytes in = {q->notes.data + q->at, q->notes.len - q->at};
    struct buf key = {};
    struct bytes rest = {};
    uint64_t created = 0;
    bool ok =
        record_take_varint(&in, &created) && record_take_bytes(&in, &rest);

    ASSERT(ok);
    buf_append(&key, q->prefix.data, q->prefix.len);
    buf_append(&key, rest.data, rest.len);
    ok = kvstore_get_pair(store, buf_bytes(&key), out) &&
         out->numbers.created == created;
    buf_release(&key);
    if (!ok) {
        q->at = q->notes.len - in.len;
    }
    return ok;
}

bool lock_queue_first(struct lock_queue *q, const struct kvstore *store,
                      struct kv_pair *out)
{
    while (q->at < q->notes.len) {
        if (try_note(q, store, out)) {
            return true;
        }
    }
    return search_store(q, store, out);
}
