/* Keeps track of when the cluster's data was last copied to another place, by a
 * backup or by an archive.
 *
 * Backups are made by a program outside the cluster. If its timer is stopped or
 * its login is refused, nothing fails here: the backups just cease. The only
 * way to notice that is to remember the last one, and to warn when it gets old.
 *
 * Only the member that has sent a backup knows of it. So each member announces
 * the times in its hello, adopts the newer ones of the others, and keeps them
 * in notes for its next start. They are not in the log, because the members
 * need not agree on them, and because a backup must also count while the
 * cluster has no leader.
 *
 * module.c shows the result in /status, in the metrics and as a warning. */

#ifndef SRC_MODULES_PROTECTION_PROTECTION_H
#define SRC_MODULES_PROTECTION_PROTECTION_H

#include "proto/hello.h"
#include "src/node/raftnode.h"

struct vfs;

/* A daily backup may fail once before we warn. The alert RaftexampleBackupOld
 * has the same limit. */
#define PROTECTION_AGE_MAX_S (2 * 86400)

struct protection_options {
    struct raftnode *node; /* borrowed, like the pointers below */
    struct vfs *fs;
    const char *dir;               /* directory of the notes */
    struct raftnode_worker worker; /* writes the notes */
};

struct protection {
    struct protection_options o;
    struct hello_protection known;

    /* The worker stores `saving` in the notes, and sets `rc` and `em`. */
    bool is_saving;
    struct hello_protection saving;
    struct hello_protection saved;
    int rc;
    struct errmsg em;
    uint64_t saved_s; /* when the last job began */
};

/* Begin with the times in the notes. */
void protection_init(struct protection *p, const struct protection_options *o);

/* Take those times of `other` that are newer than ours. */
void protection_adopt(struct protection *p, struct hello_protection other,
                      uint64_t now_s);

/* Exchange the times with the other members, and store them if that is due.
 * Call this regularly. */
void protection_tick(struct protection *p, uint64_t now_s);

/* Return the age in seconds of the newest copy of the data, which is the last
 * backup or the end of an archive. Returns 0 if the cluster has never had a
 * backup, because we then have no reason to expect one. */
uint64_t protection_age_s(const struct protection *p, uint64_t now_s);

#endif /* SRC_MODULES_PROTECTION_PROTECTION_H */
