/* Keeps track of when the cluster's data was last copied to another place, by a
 * backup or by an archive.
 *
 * Backups are made by a program outside the cluster. If its timer is stopped or
 * its login is refused, we see no error. The backups just stop. The only way to
 * notice is to remember the last one, and to warn when it gets old. If the job
 * has never worked, there is no last one, so we count from the first write.
 *
 * Only the member that served a backup knows about it. So each member announces
 * its times in its hello, and adopts newer ones from the others. It also saves
 * them in small files (notes) for its next start. We do not put them in the
 * log, because the members need not agree on them, and a backup must count even
 * while there is no leader.
 *
 * module.c shows the result in /status, in the metrics and as a warning. */

#ifndef SRC_MODULES_PROTECTION_BACKUP_AGE_H
#define SRC_MODULES_PROTECTION_BACKUP_AGE_H

#include "proto/peer_hello.h"
#include "src/node/raftnode.h"

struct vfs;

/* We warn after two days, so a daily backup may fail once. The alert
 * RaftexampleBackupOld uses the same limit. */
#define PROTECTION_AGE_MAX_S (2 * UINT64_C(86400))

struct protection_options {
    struct raftnode *node; /* borrowed, like the pointers below */
    struct vfs *fs;
    const char *dir;               /* where we save the times */
    struct raftnode_worker worker; /* writes the files in the background */
};

struct protection {
    struct protection_options o;
    struct hello_protection known;

    /* While is_saving is true, the worker thread writes `saving` to disk and
     * sets `rc` and `em`. */
    bool is_saving;
    struct hello_protection saving;
    struct hello_protection saved;
    int rc;
    struct errmsg em;
    uint64_t saved_s; /* when we last started saving */
};

/* Initialize `p` with the times that we saved before the last restart. */
void protection_init(struct protection *p, const struct protection_options *o);

/* Update our backup and archive times from `other`, wherever its time is more
 * recent, and the time of the first write if it is earlier. */
void protection_adopt(struct protection *p, struct hello_protection other,
                      uint64_t now_s);

/* Exchange backup and archive times with the other members, and save them to
 * disk when needed. Call this regularly. */
void protection_tick(struct protection *p, uint64_t now_s);

/* Return how many seconds ago the data was last backed up or archived, or else
 * first written. Returns 0 if we know of no backup and no first write, because
 * we then have no reason to expect a backup. */
uint64_t protection_age_s(const struct protection *p, uint64_t now_s);

#endif /* SRC_MODULES_PROTECTION_BACKUP_AGE_H */
