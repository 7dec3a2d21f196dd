/* Describes how much a recovery from one surviving member may lose. */

#ifndef SRC_ARCHIVE_SURVIVOR_H
#define SRC_ARCHIVE_SURVIVOR_H

#include "proto/cluster_identity.h"
#include "src/base/buf.h"
#include "src/base/err.h"

struct age_keys;
struct vfs;

struct last_write {
    uint64_t revision; /* 0 if unknown */
    int64_t second;    /* since 1970; 0 if unknown */
};

/* Append a text such as "revision 7 at 2026-12-22T14:02:30Z". */
void last_write_print(struct last_write last, struct buf *out);

/* Append a duration such as "45 seconds" or "3.5 hours". */
void survivor_put_age(struct buf *b, int64_t s);

struct archived_end {
    uint64_t revision; /* 0 if unknown */
    struct errmsg
        why; /* why the archive may have more than `revision`, or "" */
};

/* Find the last revision of `cluster` in `archive`, a path or URL. Blocks. */
void survivor_find_archived(struct vfs *fs, const char *archive,
                            const struct age_keys *keys,
                            const struct cluster_identity *cluster,
                            struct archived_end *out);

/* Append a line about the age of the survivor and, unless `archive` is NULL,
 * one about `archived`, the result of survivor_find_archived. The last line has
 * no line break. */
void survivor_describe(struct last_write last, int64_t now, const char *archive,
                       const struct age_keys *keys,
                       const struct archived_end *archived, struct buf *out);

#endif /* SRC_ARCHIVE_SURVIVOR_H */
