/* When a cluster is recovered from its one surviving member, any writes that
 * this member missed are lost. These functions tell the user how old the
 * survivor's data is, and whether the archive has newer changes. */

#ifndef SRC_ARCHIVE_SURVIVOR_LAG_H
#define SRC_ARCHIVE_SURVIVOR_LAG_H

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
    /* Empty if we could read the whole archive. Otherwise it explains why the
     * archive may have more than `revision`. */
    struct errmsg why;
};

/* Find the highest revision that the archive has for `cluster`. `archive` is a
 * path or URL. This call blocks. */
void survivor_find_archived(struct vfs *fs, const char *archive,
                            const struct age_keys *keys,
                            const struct cluster_identity *cluster,
                            struct archived_end *out);

/* Append a line that says how old the survivor's last write is. Unless
 * `archive` is NULL, add a second line that compares it with `archived`, which
 * comes from survivor_find_archived. The text does not end with a newline. */
void survivor_describe(struct last_write last, int64_t now, const char *archive,
                       const struct age_keys *keys,
                       const struct archived_end *archived, struct buf *out);

#endif /* SRC_ARCHIVE_SURVIVOR_LAG_H */
