/* Applies lines from an archive to a store, and notices if a change is missing.
 * The replayer (replayer.h) decides which lines to apply. */

#ifndef SRC_ARCHIVE_PLAYBACK_H
#define SRC_ARCHIVE_PLAYBACK_H

#include "src/archive/change_record.h"
#include "src/base/buf.h"

/* If the archive does not record a lease's TTL, we give it this many
 * seconds. */
#define LOST_TTL 600

/* Called for each change, just before it is applied. `c` and `l` are only valid
 * during the call. */
typedef void playback_cb(void *arg, const struct kv_change *c,
                         const struct line *l);

struct playback {
    struct kvstore *store; /* borrowed */
    /* We may leave a key out of the store unless it begins with `prefix`. Set
     * this only if checksums prove that the lines are complete. */
    struct bytes prefix;
    /* The store had all keys at this revision. We leave out only keys that were
     * created later. */
    uint64_t first;
    /* We started without a full backup, so the store lacks the older keys. */
    bool is_partial;
    bool has_guessed; /* we had to give some lease LOST_TTL */
    playback_cb *cb;  /* may be NULL */
    void *arg;
    struct buf pending; /* lines that wait for the rest of their revision */
    size_t n;
};

/* Start applying changes to `store`. It must hold the state just before the
 * first change. */
void playback_begin(struct playback *r, struct kvstore *store);

/* Apply one line. If a revision has several changes, we collect them and apply
 * them together after the last one. A LINE_BEGIN discards any that we have
 * collected. Returns false if the line shows that an earlier change is missing,
 * or if its users are invalid. */
bool playback_line(struct playback *r, const struct line *l);

/* Clean up after the last line, by removing leases that have no keys and the
 * records of deleted keys. If the last revision is incomplete, we discard it.
 * Returns true if a remaining lease may have got LOST_TTL instead of its real
 * TTL. */
bool playback_end(struct playback *r);

#endif /* SRC_ARCHIVE_PLAYBACK_H */
