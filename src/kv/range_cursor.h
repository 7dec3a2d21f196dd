/* A cursor lists the key-value pairs in a range, a few at a time. All pairs
 * come from the same state of the store.
 *
 * If the store may change between two reads, call kv_cursor_hold first. The
 * cursor then keeps reading the old state, even after a compaction or after a
 * snapshot has replaced the data.
 *
 * This keeps old versions of keys in memory. If they take up too much,
 * kvstore_limit_lists aborts the oldest cursors, and reading from those fails
 * with ERR_LIST_ENDED. kvstore_clear aborts all cursors. */

#ifndef SRC_KV_RANGE_CURSOR_H
#define SRC_KV_RANGE_CURSOR_H

#include "proto/command.h"
#include "src/kv/kvstore.h"

/* We never sort more than this many keys at once. A larger range can only be
 * sorted if the request has a limit below SORTED_KEYS_MAX / 2, which lets us
 * discard keys as we go. */
#define SORTED_KEYS_MAX 100000

struct kv_cursor; /* opaque */

/* Open a cursor over the range `r`. If `is_prefix` is true, the range is every
 * key that starts with r->key. The keys in `r` are not copied, so they must
 * stay valid until you call kv_cursor_close.
 *
 * Returns 0, ERR_REVISION_FUTURE, ERR_REVISION_COMPACTED or
 * ERR_SORT_TOO_LONG. */
MUST_CHECK int kv_cursor_open(const struct kvstore *s,
                              const struct txn_range *r, bool is_prefix,
                              struct kv_cursor **out);

/* Open a cursor over the result of a read inside a transaction. Returns 0,
 * ERR_SORT_TOO_LONG or ERR_LIST_ENDED. */
MUST_CHECK int kv_cursor_open_read(const struct kv_read *read,
                                   struct kv_cursor **out);

/* Open a cursor over all leases. Each lease is returned as a pair. To get the
 * lease id, pass the pair's key to kv_lease_id. */
struct kv_cursor *kv_cursor_open_leases(const struct kvstore *s);
int64_t kv_lease_id(struct bytes key);

/* Open a cursor that returns all keys of a lease, in any order. It may return
 * other keys too, and the caller must skip those. */
struct kv_cursor *kv_cursor_open_lease_keys(const struct kvstore *s,
                                            int64_t id);

void kv_cursor_close(struct kv_cursor *c); /* `c` may be NULL */

/* Move to the first key after `after`. Does nothing if after.data is NULL, or
 * if `after` comes before the start of the range. The cursor must have been
 * opened with `is_prefix`. */
void kv_cursor_seek(struct kv_cursor *c, struct bytes after);

/* Move to `key`, or to the next key if `key` does not exist. Moving backwards
 * is allowed. The cursor must have been opened with `is_prefix`. */
void kv_cursor_seek_from(struct kv_cursor *c, struct bytes key);

/* Skip all keys that start with `prefix`, and store how many there were in
 * *count. Together they count as one pair towards the request's limit. The
 * cursor must have been opened with `is_prefix`, and must be at one of these
 * keys.
 *
 * *n limits the work done, as in kv_cursor_next. Returns 0 when done, 1 if *n
 * ran out and you have to call again, or ERR_LIST_ENDED. */
MUST_CHECK int kv_cursor_skip(struct kv_cursor *c, struct bytes prefix,
                              size_t *n, size_t *count);

/* Skip all keys that start with `prefix`, without counting them. */
void kv_cursor_seek_past(struct kv_cursor *c, struct bytes prefix);

/* Freeze the state that the cursor reads, so that later writes do not affect
 * it. You must call this before the store changes if you want to keep using the
 * cursor. */
void kv_cursor_hold(struct kv_cursor *c);

/* Call `cb` for each of the next pairs. If `cb` returns false, we stop, and the
 * next call starts with the same pair again.
 *
 * *n is a budget that limits the work per call. We subtract 1 for each version
 * of a key that we look at, and stop at 0. A slow callback may subtract more
 * itself, but must leave *n at 1 or higher, because we subtract 1 after it
 * returns.
 *
 * Returns 1 if there may be more pairs, 0 at the end, or ERR_LIST_ENDED if the
 * cursor was aborted. ERR_SORT_TOO_LONG is also possible, but only before the
 * first pair. */
MUST_CHECK int kv_cursor_next(struct kv_cursor *c, size_t *n, kv_pair_cb *cb,
                              void *arg);

/* Return whether the cursor was aborted. If so, kv_cursor_next fails with
 * ERR_LIST_ENDED. */
bool kv_cursor_was_ended(const struct kv_cursor *c);

/* Return how many bytes the cursor uses. This grows while it sorts. */
size_t kv_cursor_bytes(const struct kv_cursor *c);

/* Go back to the first pair. */
void kv_cursor_rewind(struct kv_cursor *c);

/* Return the store's current revision, or the revision of its last compaction.
 * After kv_cursor_hold, both keep the values that they had at that call. */
uint64_t kv_cursor_revision(const struct kv_cursor *c);
uint64_t kv_cursor_compacted(const struct kv_cursor *c);

/* Return how many keys are in the range, ignoring the request's limit and
 * filters. Only valid after the last pair was read, and not allowed if the
 * cursor was opened with `is_prefix`. */
size_t kv_cursor_count(const struct kv_cursor *c);

/* Return whether the request's limit cut the result short. Only valid after the
 * last pair was read. */
bool kv_cursor_has_more(const struct kv_cursor *c);

#endif /* SRC_KV_RANGE_CURSOR_H */
