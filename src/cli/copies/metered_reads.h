/* Shows the progress of code that reads large files and has no meter of its
 * own, such as the node's code for logs and snapshots. */

#ifndef SRC_CLI_COPIES_METERED_READS_H
#define SRC_CLI_COPIES_METERED_READS_H

#include "src/os/vfs.h"

struct metered_reads {
    struct vfs fs; /* pass this to the code that reads */
    struct vfs_ops ops;
    const char *what;
    uint64_t n_bytes; /* read so far */
};

/* Make m->fs the real file system, but count all that is read from files that
 * are opened read-only. The progress line shows that count after `what`. Do not
 * move *m, and close the files before it goes away. */
void metered_reads_init(struct metered_reads *m, const char *what);

#endif /* SRC_CLI_COPIES_METERED_READS_H */
