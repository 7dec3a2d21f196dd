/* Writes backups, and starts a new group from a backup or from one surviving
 * member. These functions block and do not need a running member, so the
 * simulator can call them too. */

#ifndef SRC_LIB_MEMBER_BACKUP_RESTORE_H
#define SRC_LIB_MEMBER_BACKUP_RESTORE_H

#include "src/lib/member/machine.h"
#include "src/node/member_roster.h"
#include "src/node/storage/persist.h"

/* A frozen state that we want to back up. */
struct rescue_state {
    const struct raftnode *node; /* for its id and machine; borrowed */
    struct machine_image *image; /* from member_copy_state */
    uint64_t index;              /* index of the last applied entry */
};

/* Write a backup to `path`, replacing any existing file atomically. After an
 * error or a crash, `path` holds either the old file or the complete new
 * file. */
MUST_CHECK int rescue_write_backup(struct vfs *fs, const char *path,
                                   const struct rescue_state *s,
                                   struct errmsg *em);

/* Describes the member that starts a new group. At first it is the only
 * member. */
struct rescue {
    struct persist_options directory;
    struct etcdraft_member_options *program; /* borrowed, and so is `url` */
    const char *url;
    uint64_t random[2]; /* becomes the new group's id */
    /* Optional. We call this before we change anything, with the members that
     * we found in the log. If it returns an error, we do not start the new
     * group. */
    int (*check_others)(void *ctx, const struct roster *logged,
                        struct errmsg *em);
    void *ctx;
};

/* Restore the backup at `path` into the member's directory. The directory must
 * be empty, or hold only what a failed restore left behind. Sets
 * r->program->applied to 0. */
MUST_CHECK int rescue_restore(const struct rescue *r, const char *path,
                              struct errmsg *em);

/* Apply the directory's whole log to the program, and then replace the log with
 * a snapshot of the resulting state. Updates r->program->applied to match. */
MUST_CHECK int rescue_recover(const struct rescue *r, struct errmsg *em);

#endif /* SRC_LIB_MEMBER_BACKUP_RESTORE_H */
