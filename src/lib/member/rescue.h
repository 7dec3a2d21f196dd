/* Backups, and the start of a new group from a backup or from one survivor. The
 * functions block, and need no member, so the simulator calls them, too. */

#ifndef SRC_LIB_MEMBER_RESCUE_H
#define SRC_LIB_MEMBER_RESCUE_H

#include "src/lib/member/machine.h"
#include "src/node/roster.h"
#include "src/node/storage/persist.h"

/* A frozen state, for a backup. */
struct rescue_state {
    const struct raftnode *node; /* borrowed, for its id and machine */
    struct machine_image *image; /* from member_copy_state */
    uint64_t index;              /* of the last applied entry */
};

/* Replace the file at `path` by a backup. After an error or a crash, it is the
 * earlier file or the whole new one. */
MUST_CHECK int rescue_write_backup(struct vfs *fs, const char *path,
                                   const struct rescue_state *s,
                                   struct errmsg *em);

/* The only member of a new group. */
struct rescue {
    struct persist_options directory;
    struct etcdraft_member_options *program; /* borrowed, like `url` */
    const char *url;
    uint64_t random[2]; /* the id of the group */
    /* Optional. Called before anything is changed, with the members that the
     * log names. An error prevents the new group. */
    int (*check_others)(void *ctx, const struct roster *logged,
                        struct errmsg *em);
    void *ctx;
};

/* Fill a directory from a backup. It must be empty, except for the remains of
 * a failed restore. Resets r->program->applied. */
MUST_CHECK int rescue_restore(const struct rescue *r, const char *path,
                              struct errmsg *em);

/* Apply the whole log in the directory to the program, and let the directory
 * begin with that state. Sets r->program->applied. */
MUST_CHECK int rescue_recover(const struct rescue *r, struct errmsg *em);

#endif /* SRC_LIB_MEMBER_RESCUE_H */
