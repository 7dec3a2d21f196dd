/* Reads the buckets of a bbolt file (bolt_format.h). The file may be damaged,
 * so we check every offset and length before we use it.
 *
 * We keep only one node per tree level in memory. */

#ifndef SRC_BACKUP_BOLT_READER_H
#define SRC_BACKUP_BOLT_READER_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct raft_file;

struct bolt_reader {
    struct raft_file *file; /* borrowed */
    uint64_t page_size;
    uint64_t n_pages; /* number of pages in use */
    uint8_t root[16]; /* the root bucket */
    struct errmsg *em;

    /* State of our walk through the current tree. */
    uint64_t n_read; /* number of nodes read */
    uint64_t held;   /* total size of the nodes now in memory */
    struct buf last_key;
    bool has_key;
};

/* Open the database that occupies the first `size` bytes of `file`. We keep
 * `em`, and report the errors of later calls there, too. Returns ERR_DAMAGED or
 * a read error. */
MUST_CHECK int bolt_reader_open(struct bolt_reader *r, struct raft_file *file,
                                uint64_t size, struct errmsg *em);
void bolt_reader_release(struct bolt_reader *r);

/* Called for each key and its value, which are only valid during the call. A
 * negative result stops bolt_reader_each, which then returns it. */
typedef int bolt_entry_cb(void *arg, struct bytes key, struct bytes value);

/* Call `cb` for each key in a bucket, in ascending order. If the bucket does
 * not exist, we return ERR_NOT_FOUND and set no error message. */
MUST_CHECK int bolt_reader_each(struct bolt_reader *r, const char *bucket,
                                bolt_entry_cb *cb, void *arg);

#endif /* SRC_BACKUP_BOLT_READER_H */
