/* Takes the history of the store as lines of the archive (record.h), and keeps
 * them until they are archived.
 *
 * Changes of keys come from a watcher, and changes of users from the steps of
 * the machine (src/machine/steps.h). When the feed is full, further changes
 * wait in the store, which has a limit of its own (src/kv/watch.h). If the
 * store has to drop one of them, the feed is lost: it keeps its lines, but gets
 * no more until it is started again. */

#ifndef SRC_MODULES_ARCHIVE_FEED_H
#define SRC_MODULES_ARCHIVE_FEED_H

#include "src/archive/record.h"
#include "src/base/bounds.h"
#include "src/kv/point.h"
#include "src/kv/watch.h"

struct raftnode;

#define FEED_LINES_MAX (6 * MiB) /* default and maximum of feed.lines_max */

struct feed {
    struct raftnode *node; /* borrowed */
    struct watcher watcher;
    struct buf lines;  /* from line_pack; each has the sum after it */
    size_t lines_max;  /* size of the lines at which the feed is full */
    size_t whole;      /* length of the lines without an incomplete revision */
    struct point from; /* last point before `lines`; sum 0: never started */
    int64_t since;     /* time up to which `from` was current; 0: unknown */
    struct point to;   /* point after the whole revisions */
    uint64_t sum;      /* checksum after all lines */
    bool is_inside;    /* more changes of the last revision follow */
    bool is_lost;
};

void feed_init(struct feed *f, struct raftnode *node);

/* Free the lines. The feed must be stopped, unless its node was freed. */
void feed_release(struct feed *f);

/* Discard all lines, and take the history after `from`, a point that
 * machine_has_point accepts. */
void feed_start(struct feed *f, struct point from, int64_t since);

/* Take no more lines, and discard those of an incomplete revision. */
void feed_stop(struct feed *f);

/* Take the steps after the last change. Call this in each turn. */
void feed_turn(struct feed *f);

/* Take as many lines as fit, without waiting for a turn of the watchers. */
void feed_fill(struct feed *f);

/* Append a LINE_MARK with this time, if the feed has the whole history of the
 * store. */
void feed_mark(struct feed *f, int64_t second);

/* Move the lines of all whole revisions to `out`, which must be empty, and
 * advance f->from and f->since. If there are none, move the first changes of
 * the next revision, and return false. */
bool feed_take(struct feed *f, struct buf *out);

/* Discard the lines up to the last change of `revision`. */
void feed_drop(struct feed *f, uint64_t revision);

#endif /* SRC_MODULES_ARCHIVE_FEED_H */
