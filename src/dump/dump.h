/* raftexample-dump: prints the log and the snapshots in a data directory.
 *
 * It uses the recovery code of a node (wal/recover.h, snap/snapshotter.h), so
 * it finds the same damage. It writes and locks nothing, so a running node may
 * be using the directory.
 *
 * Counterpart: etcd tools/etcd-dump-logs. */

#ifndef SRC_DUMP_DUMP_H
#define SRC_DUMP_DUMP_H

#include "src/base/common.h"
#include "src/base/err.h"

struct vfs;

/* Receives the output in whole lines. `text` is only valid during the call. */
typedef void dump_write_cb(void *ctx, struct bytes text);

struct dump_options {
    struct vfs *fs; /* borrowed */
    /* The directory to print: a data directory, a log directory or a snapshot
     * directory. For a log directory, we also print that member's snapshots. */
    const char *path;
    bool json; /* print JSON lines instead of text; see dump_usage */
    dump_write_cb *write;
    void *ctx;
};

/* Print everything that we can read. A damaged log is printed up to the damage.
 *
 * Returns 0 or the first error, which can be ERR_DAMAGED, ERR_WAL_NOT_FOUND or
 * -errno. Returns ERR_NOT_FOUND if there is nothing to print. An incomplete
 * write at the end of the log is not an error, because a node repairs that when
 * it starts. */
MUST_CHECK int dump_run(const struct dump_options *o, struct errmsg *em);

extern const char dump_usage[]; /* text of --help */

#endif /* SRC_DUMP_DUMP_H */
