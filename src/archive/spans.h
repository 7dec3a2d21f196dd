/* The spans of time for which an archive can restore the state. */

#ifndef SRC_ARCHIVE_SPANS_H
#define SRC_ARCHIVE_SPANS_H

#include "src/archive/histories.h"

/* A time span that can be restored. `first` and `last` are revisions, `from`
 * and `to` are times. */
struct span {
    uint64_t first;
    uint64_t last;
    int64_t from; /* 0 if the times of the revisions are unknown */
    int64_t to;
};

struct spans {
    struct span *items; /* sorted */
    size_t n;
    size_t cap;
};

/* Find the time spans that can be restored. Reads only the beginning and the
 * end of files, and therefore misses most damage. */
void spans_find(const struct histories *all, size_t history, struct spans *out);
void spans_release(struct spans *s);

/* Append "FROM to TO" for each span of time that is not in `b` yet. */
void spans_print(const struct spans *s, struct buf *b);

#endif /* SRC_ARCHIVE_SPANS_H */
