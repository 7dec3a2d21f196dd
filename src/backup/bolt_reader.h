/* Reads a file in bbolt's format. Checks every number in it, because the file
 * may be damaged.
 *
 * Needs memory for one node of each level of a tree. */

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

    /* Progress in the current tree. */
    uint64_t n_read; /* number of nodes read */
    uint64_t held;   /* bytes of memory for nodes */
    struct buf last_key;
    bool has_key;
};

/* Open a database in the first `size` bytes of the file. `em` is borrowed, and
 * gets the errors of all calls. Returns ERR_DAMAGED, or an error of the
 * file. */
MUST_CHECK int bolt_reader_open(struct bolt_reader *r, struct raft_file *file,
                                uint64_t size, struct errmsg *em);
void bolt_reader_release(struct bolt_reader *r);

/* Receives a key and its value, which are borrowed for the call. A negative
 * result ends the reading, and is returned. */
typedef int bolt_entry_cb(void *arg, struct bytes key, struct bytes value);

/* Call `cb` for all keys of a bucket, ascending. Returns ERR_NOT_FOUND, without
 * a message, if there is no such bucket. */
MUST_CHECK int bolt_reader_each(struct bolt_reader *r, const char *bucket,
                                bolt_entry_cb *cb, void *arg);

#endif /* SRC_BACKUP_BOLT_READER_H */
