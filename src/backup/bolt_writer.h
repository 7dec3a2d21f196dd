/* Writes a new bbolt file (bolt_format.h) in a single pass. Use it like this:
 *
 *     bolt_writer_init(&w, file);
 *     bolt_writer_put(&w, key, value);       for each key, in ascending order
 *     bolt_writer_end_bucket(&w, "name");    for each bucket, sorted by name
 *     bolt_writer_finish(&w, &size);
 *     bolt_writer_release(&w);
 *
 * We keep the current page and up to 1 MiB of output in memory, plus 32 bytes
 * for each page in the current bucket. */

#ifndef SRC_BACKUP_BOLT_WRITER_H
#define SRC_BACKUP_BOLT_WRITER_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct vfs_file;

/* Maximum key length, except with bolt_writer_use_one_leaf. */
#define BOLT_KEY_MAX 23

/* Reference to a page from its parent. */
struct bolt_child {
    uint64_t page;
    uint8_t key_len;
    uint8_t key[BOLT_KEY_MAX]; /* lowest key in the page or its subtree */
};

struct bolt_writer {
    struct vfs_file *file; /* must be empty at first; borrowed */
    uint64_t n_pages;      /* number of pages so far */
    struct buf out;        /* finished pages that we have not written yet */
    uint64_t written;      /* number of bytes written to `file` */

    /* The page that we are filling. `elements` collects the fixed-size entries,
     * and `data` the keys and values that they point to. */
    struct buf elements;
    struct buf data;
    size_t n_elements;

    bool has_one_leaf; /* the bucket is a single leaf */

    /* The pages in the current bucket that have no parent yet; owned. */
    struct bolt_child *children;
    size_t n_children;
    size_t children_cap;

    /* The name and root page of each finished bucket. They go into the file's
     * root bucket at the end. */
    struct buf buckets;
};

void bolt_writer_init(struct bolt_writer *w, struct vfs_file *file);
void bolt_writer_release(struct bolt_writer *w);

/* Store the next bucket as a single leaf, however large it gets. Its keys may
 * then be longer than BOLT_KEY_MAX. Use this only for buckets with few
 * entries. */
void bolt_writer_use_one_leaf(struct bolt_writer *w);

/* Copy an entry into the current bucket. Returns a write error, or
 * ERR_TOO_LARGE if the bucket must be a single leaf and that is full. */
MUST_CHECK int bolt_writer_put(struct bolt_writer *w, struct bytes key,
                               struct bytes value);

/* End the current bucket, and name it. The bucket may be empty. */
MUST_CHECK int bolt_writer_end_bucket(struct bolt_writer *w, const char *name);

/* Complete the file, without syncing it. */
MUST_CHECK int bolt_writer_finish(struct bolt_writer *w, uint64_t *size);

#endif /* SRC_BACKUP_BOLT_WRITER_H */
