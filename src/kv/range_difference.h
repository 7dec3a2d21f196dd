/* A difference lists the keys under a prefix that have changed since an old
 * revision. Each key appears once, and the keys are sorted.
 *
 * You can read the list a few keys at a time. Writes that happen after you
 * opened it do not show up. Skipping the unchanged keys costs almost
 * nothing. */

#ifndef SRC_KV_RANGE_DIFFERENCE_H
#define SRC_KV_RANGE_DIFFERENCE_H

#include "src/kv/kvstore.h"

struct kv_difference; /* opaque */

/* Open a list of the keys that start with `prefix` and have changed after the
 * revision `since`. `s` and `prefix` must stay valid until you call
 * kv_difference_close. Returns 0, ERR_REVISION_FUTURE or
 * ERR_REVISION_COMPACTED. */
MUST_CHECK int kv_difference_open(const struct kvstore *s, struct bytes prefix,
                                  uint64_t since, struct kv_difference **out);
void kv_difference_close(struct kv_difference *d); /* `d` may be NULL */

/* Called for each change of a key. Return true to select the change that was
 * made at `revision`. `before` is the revision of the key's previous change, or
 * 0 if there is none. */
typedef bool kv_selection_cb(void *arg, uint64_t revision, uint64_t before);

/* Only list a key if `is_selected` returns true for at least one of its
 * changes. You can use this to find the changes of one author, for example.
 * Call this before kv_difference_next.
 *
 * To undo a key's selected changes, write c->before back. This only goes back
 * as far as the key's newest unselected change. It is not safe if
 * kv_difference_ends_with_other returns true. */
void kv_difference_select(struct kv_difference *d, kv_selection_cb *is_selected,
                          void *arg);

/* Return true if the current key's newest change was not selected (see
 * kv_difference_select). Only call this from inside a kv_difference_cb.
 *
 * Somebody may have undone the selected changes, and then taken that undo back.
 * We ignore such a pair of changes, so that the same undo works again. */
bool kv_difference_ends_with_other(const struct kv_difference *d);

/* Called with the newest change of each key. Return false to stop, and you will
 * get the same key again next time.
 *
 * Unless you use kv_difference_select, c->before is the pair as it was at the
 * revision `since`. Its value may equal the current value. Keys and values stay
 * valid until kv_difference_close or kvstore_limit_lists is called. */
typedef bool kv_difference_cb(void *arg, const struct kv_change *c);

/* Call `cb` for each of the next changed keys. *n is a budget: we subtract 1
 * for each version that we look at, and stop at 0. Returns 1 if there may be
 * more keys, 0 at the end, or ERR_LIST_ENDED if the list was aborted. */
MUST_CHECK int kv_difference_next(struct kv_difference *d, size_t *n,
                                  kv_difference_cb *cb, void *arg);

bool kv_difference_was_ended(const struct kv_difference *d);

/* Go to the first changed key after `after`. If after.data is NULL, go to the
 * beginning. */
void kv_difference_seek(struct kv_difference *d, struct bytes after);

/* Return the revision that the store had when the list was opened. */
uint64_t kv_difference_revision(const struct kv_difference *d);

/* --- undoing a difference, in a node or from an archive --- */

enum kv_undo {
    KV_UNDO_IGNORE,  /* the key is as it was, so do not report it */
    KV_UNDO_KEEP,    /* report the key, but leave it alone */
    KV_UNDO_RESTORE, /* write c->before back, or delete a new key */
};

/* A key with a lease, such as a lock, belongs to the holder of that lease.
 * Return whether an undo must therefore leave the key alone. It never takes a
 * key off its lease. Nor does it bring back a deleted key that had a lease, or
 * a value whose lease has ended. */
bool kv_undo_leaves_to_holder(const struct kv_change *c);

/* Decide what an undo should do with a key. Pass the change that
 * kv_difference_next gave you, and the result of kv_difference_ends_with_other.
 * If the key's old lease has ended, c->before.ttl must be 0. */
enum kv_undo kv_undo_of(const struct kv_change *c, bool ends_with_other);

/* How much space an undo will take, in bytes. */
struct kv_undo_cost {
    uint64_t added;  /* data that we restore, counted as for --max-data */
    uint64_t freed;  /* data that we replace or delete */
    uint64_t memory; /* memory for the new versions and deletions */
};

/* Add the cost of restoring one key. */
void kv_undo_cost_add(struct kv_undo_cost *cost, const struct kv_change *c);

/* Return true if `c` is out of date, because the key has changed again or its
 * old lease has ended. */
bool kv_undo_is_outdated(const struct kvstore *s, const struct kv_change *c);

/* Return the newest change of a key. Its field `before` is not set, and it is
 * valid until the store changes. If the key does not exist and we do not
 * remember when it was deleted, we report a deletion at the current
 * revision. */
struct kv_change kv_newest_change(const struct kvstore *s, struct bytes key);

#endif /* SRC_KV_RANGE_DIFFERENCE_H */
