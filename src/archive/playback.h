/* Applying archived changes to a store. */

#ifndef SRC_ARCHIVE_PLAYBACK_H
#define SRC_ARCHIVE_PLAYBACK_H

#include "src/archive/record.h"
#include "src/base/buf.h"

/* TTL in seconds of a lease whose real TTL the archive lacks. */
#define LOST_TTL 600

/* Receives a change before it is applied. `c` and `l` are borrowed. */
typedef void playback_cb(void *arg, const struct kv_change *c,
                         const struct line *l);

struct playback {
    struct kvstore *store; /* borrowed */
    /* Reading began without a base, so older keys are missing. */
    bool is_partial;
    bool has_guessed; /* a lease got LOST_TTL */
    playback_cb *cb;  /* NULL if changes are not needed */
    void *arg;
    struct buf pending; /* lines of a revision that is not complete yet */
    size_t n;
};

/* Begin to apply changes to `store`, which has the state before them. */
void playback_begin(struct playback *r, struct kvstore *store);

/* Apply a line of an archive. The changes of a revision are applied together,
 * after its last line. A LINE_BEGIN drops an incomplete revision. Returns false
 * if an earlier change is missing. */
bool playback_line(struct playback *r, const struct line *l);

/* Complete the state in the store: remove leases without a key, and records of
 * deleted keys. An incomplete last revision is not applied. Returns whether a
 * remaining lease may have LOST_TTL in place of its own. */
bool playback_end(struct playback *r);

#endif /* SRC_ARCHIVE_PLAYBACK_H */
