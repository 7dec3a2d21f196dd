/* A node that finds no log starts with empty data. Often the real cause is a
 * wrong --data-dir or --id, or a volume that is not mounted. The server runs
 * these checks first, to catch such mistakes. */

#ifndef SRC_SERVER_EMPTY_DIR_CHECK_H
#define SRC_SERVER_EMPTY_DIR_CHECK_H

#include "src/base/err.h"

struct logger;
struct options;
struct vfs;

/* If the node has no log yet, check whether it was given the wrong data
 * directory. Call this before the log is created. Returns ERR_INVALID if:
 *
 * - the directory is on a volume that `fstab` lists, but that is not mounted
 * - the directory is itself a member's log directory
 * - the directory has another member's log, and we would create a cluster of
 *   one
 *
 * In other suspicious cases we only log a warning, for example if a nearby
 * directory has a log with our id. */
MUST_CHECK int empty_start_check(struct vfs *fs, const char *fstab,
                                 const struct options *o,
                                 const struct logger *lg, struct errmsg *em);

/* Only check whether `dir` is on a volume that is not mounted. A node that runs
 * with --members needs no other check. */
MUST_CHECK int empty_start_check_volume(const char *dir, const char *fstab,
                                        struct errmsg *em);

#endif /* SRC_SERVER_EMPTY_DIR_CHECK_H */
