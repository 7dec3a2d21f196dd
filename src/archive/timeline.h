/* Loads the history of a cluster from an archive into one store, so that the
 * state at each revision can be read.
 *
 * If the cluster was restored from an earlier one, the history of the earlier
 * one comes first, up to the restored revision. If another cluster was restored
 * from this one and replaced it, the history continues with the new cluster.
 * Where changes are missing, the history ends, or begins again with the next
 * base. */

#ifndef SRC_ARCHIVE_TIMELINE_H
#define SRC_ARCHIVE_TIMELINE_H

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
    const char *history;         /* archive_state.dir of the history to read */
    int64_t now;                 /* as in struct archive_query */
    uint64_t revision;           /* a revision that the result must include */
    uint64_t sum;                /* its checksum; 0 if unknown */
    uint64_t bytes_max;          /* memory limit of the store */
};

struct timeline {
    struct kvstore *store; /* owned; NULL if nothing can be read */
    struct revision_times
        origins;      /* when the revisions were made, and by whom */
    int64_t second;   /* the last time that has a state; 0: unknown */
    struct buf notes; /* what is left out, each with a newline */
};

/* Read the history around q->revision. The caller must check that the result
 * has this revision, and owns the fields of *out. */
void timeline_read(const struct timeline_query *q, struct timeline *out);

#endif /* SRC_ARCHIVE_TIMELINE_H */
