/* A feed turns the store's history into archive lines (change_record.h), and
 * buffers them until they are archived.
 *
 * Changes to keys come from a watcher. Changes to users and roles, which are
 * called *steps*, come from src/machine/history_hash.h. When the feed is full,
 * further changes wait in the store, which has its own limit (src/kv/watch.h).
 * If the store has to drop one, the feed is *lost*: it keeps the lines that it
 * has, but gets no more until it is restarted.
 *
 * A lost feed leaves a gap in the archive. The usual cause is a long outage of
 * the archive. But it also happens if one request deletes very many long keys
 * while the store is full, because there is no memory to keep them all. */

#ifndef SRC_MODULES_ARCHIVE_CHANGE_FEED_H
#define SRC_MODULES_ARCHIVE_CHANGE_FEED_H

#include "src/archive/change_record.h"
#include "src/base/bounds.h"
#include "src/kv/hash_point.h"
#include "src/kv/watch.h"

struct raftnode;

#define FEED_LINES_MAX (6 * MiB) /* default and maximum for feed.lines_max */

struct feed {
    struct raftnode *node; /* borrowed */
    struct watcher watcher;
    /* Lines in the format of line_pack. Each carries the checksum of the
     * history up to and including that line. */
    struct buf lines;
    size_t lines_max; /* the feed is full once `lines` has this size */
    size_t whole;     /* bytes in `lines` that form complete revisions */
    /* The point in the history just before the first line. from.sum is 0 if the
     * feed was never started. */
    struct point from;
    /* The latest time at which the store is known to have been at `from`, or 0
     * if unknown. */
    int64_t since;
    struct point to; /* the point after the last complete revision */
    uint64_t sum;    /* the checksum after the last line */
    bool is_inside;  /* the last revision in `lines` is incomplete */
    bool is_lost;
};

void feed_init(struct feed *f, struct raftnode *node);

/* Free the lines. Stop the feed first, unless its node has already been
 * freed. */
void feed_release(struct feed *f);

/* Discard all lines, and start collecting the changes after the point `from`.
 * machine_has_point must be true for that point. */
void feed_start(struct feed *f, struct point from, int64_t since);

/* Stop collecting changes. If the last revision is incomplete, we discard its
 * lines. */
void feed_stop(struct feed *f);

/* Collect any new changes to users, and resume the watcher if there is room
 * again. Call this in each turn of the event loop. */
void feed_turn(struct feed *f);

/* Collect as many changes as fit right now, without waiting for the event loop
 * to run the watcher. */
void feed_fill(struct feed *f);

/* Append a LINE_MARK, which records that nothing else changed until `second`.
 * Does nothing unless the feed has caught up with the store. */
void feed_mark(struct feed *f, int64_t second);

/* Move the lines of all complete revisions to `out`, which must be empty, and
 * advance f->from and f->since. If the feed holds only the start of a revision,
 * we move those lines instead and return false. */
bool feed_take(struct feed *f, struct buf *out);

/* Discard all lines up to and including the last change in `revision`. */
void feed_drop(struct feed *f, uint64_t revision);

#endif /* SRC_MODULES_ARCHIVE_CHANGE_FEED_H */
