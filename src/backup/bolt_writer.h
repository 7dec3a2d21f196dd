/* Writing a new file in bbolt's format, from its beginning to its end.
 *
 *     bolt_writer_init(&w, file);
 *     bolt_writer_put(&w, key, value);           ascending keys of one bucket
 *     bolt_writer_end_bucket(&w, "name");        ascending names
 *     bolt_writer_finish(&w, &size);
 *     bolt_writer_release(&w);
 *
 * Needs memory for one page, for 1 MiB of output, and 32 bytes for each page of
 * the bucket.
 *
 * After bolt_writer_use_one_leaf, the next bucket is a single leaf of any size,
 * and its keys may be longer than BOLT_KEY_MAX. This is for buckets with few
 * entries. */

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
    uint8_t key[BOLT_KEY_MAX]; /* first key in or below the page */
};

struct bolt_writer {
    struct vfs_file *file; /* borrowed, and empty */
    uint64_t n_pages;      /* number of pages so far */
    struct buf out;        /* last pages, which are not written yet */
    uint64_t written;      /* number of bytes written to `file` */

    /* The leaf that is being filled: its elements, and the data to which they
     * refer. */
    struct buf elements;
    struct buf data;
    size_t n_elements;

    bool has_one_leaf; /* the bucket is a single leaf */

    struct bolt_child *children; /* pages of the bucket, owned */
    size_t n_children;
    size_t children_cap;

    /* Elements of the root: names of buckets, with their pages. */
    struct buf buckets;
};

void bolt_writer_init(struct bolt_writer *w, struct vfs_file *file);
void bolt_writer_release(struct bolt_writer *w);

void bolt_writer_use_one_leaf(struct bolt_writer *w);

/* Add an entry, which is copied. Returns an error of the file, or ERR_TOO_LARGE
 * if there are too many entries for one leaf. */
MUST_CHECK int bolt_writer_put(struct bolt_writer *w, struct bytes key,
                               struct bytes value);

/* End the current bucket, and name it. The bucket may be empty. */
MUST_CHECK int bolt_writer_end_bucket(struct bolt_writer *w, const char *name);

/* Complete the file, without syncing it. */
MUST_CHECK int bolt_writer_finish(struct bolt_writer *w, uint64_t *size);

#endif /* SRC_BACKUP_BOLT_WRITER_H */
