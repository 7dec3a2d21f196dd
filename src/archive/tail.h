/* Reads the last changes in a compressed file. The file consists of several
 * gzip streams, so its beginning can be skipped (gzip.h). */

#ifndef SRC_ARCHIVE_TAIL_H
#define SRC_ARCHIVE_TAIL_H

#include "src/archive/folder.h"

struct tail {
    uint64_t revision; /* last complete revision; 0 if nothing can be read */
    int64_t second;    /* all changes before this time are in the file */
    bool has_rest;     /* has lines after `revision` that cannot be read */
};

/* Read the end of the i-th file. */
void tail_read(const struct folder *f, size_t i, struct tail *out);

/* Open the i-th file of changes, to read at least its last `back` bytes.
 * Returns false if it is read from its beginning. */
bool tail_open(struct record_reader *l, const struct folder *f, size_t i,
               uint64_t back);

#endif /* SRC_ARCHIVE_TAIL_H */
