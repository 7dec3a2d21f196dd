/* Loads a cluster's history from an archive into a single store, so that
 * `raftexample view` can show the state at any revision.
 *
 * If the cluster was restored from an older one, we start with the older
 * cluster's history, up to the restored revision. If a restored cluster has
 * replaced this one, we continue with its history. We cannot bridge a gap, so
 * we keep only the unbroken part that contains the requested revision. */

#ifndef SRC_ARCHIVE_VIEW_HISTORY_H
#define SRC_ARCHIVE_VIEW_HISTORY_H

#include "src/base/buf.h"
#include "src/kv/revision_times.h"

struct kvstore;
struct age_keys;
struct s3_system;
struct vfs;

struct timeline_query {
    struct vfs *fs;
    const struct s3_system *s3;  /* NULL except in tests */
    const struct age_keys *keys; /* --archive-key, or NULL */
    const char *dir;             /* the archive, or a part of it */
    const char *history; /* which history to read, from archive_state.dir */
    int64_t now;         /* as in struct archive_query */
    uint64_t revision;   /* a revision that the result must include */
    uint64_t sum;        /* checksum at that revision; 0 if unknown */
    uint64_t bytes_max;  /* memory limit of the store */
};

struct timeline {
    struct kvstore *store;         /* owned; NULL if nothing can be read */
    struct revision_times origins; /* when and by whom each revision was made */
    int64_t second;   /* the latest time that we can show; 0 if unknown */
    struct buf notes; /* what we had to leave out, one note per line */
};

/* Read as much history as we can before and after q->revision. That revision
 * may be missing from the result, so the caller must check for it. The caller
 * must also release the fields of *out. */
void timeline_read(const struct timeline_query *q, struct timeline *out);

#endif /* SRC_ARCHIVE_VIEW_HISTORY_H */
