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

/* Receives the output, in whole lines; `text` is borrowed for the call. */
typedef void dump_write_cb(void *ctx, struct bytes text);

struct dump_options {
    struct vfs *fs; /* borrowed */
    /* The data directory, the log directory or the snapshot directory to print.
     * For a log directory, the snapshots of its member are printed, too. */
    const char *path;
    bool json; /* one JSON object per line (dump_usage), not text */
    dump_write_cb *write;
    void *ctx;
};

/* Print everything that can be read. A damaged log is printed up to the damage.
 *
 * Returns 0, or the first error: ERR_DAMAGED, ERR_WAL_NOT_FOUND, ERR_NOT_FOUND
 * if there is nothing to print, or -errno. A torn tail is not an error, because
 * a node repairs it. */
MUST_CHECK int dump_run(const struct dump_options *o, struct errmsg *em);

extern const char dump_usage[]; /* text of --help */

#endif /* SRC_DUMP_DUMP_H */
