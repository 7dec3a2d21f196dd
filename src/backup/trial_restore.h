/* Keeps the trial of a backup away from the clients of the original cluster.
 *
 * A *trial* is a cluster that was restored or recovered under another
 * --cluster-name than that of its *original*. It has the original's users, and
 * usually its secret, so a client cannot tell the two apart. If the trial
 * answered at one of the original's client URLs, it would confirm writes that
 * the original never gets. So a trial refuses to start there.
 *
 * We guard the address, and not the logins. That also protects clusters without
 * logins, and clients move on to the next member if a connection is refused.
 *
 * Two files in the snapshot directory have what we need:
 *
 *   cluster-name      the name under which the data has last served clients
 *   original-clients  the client URLs of the original
 *
 * A restore or recovery writes both. src/modules/trial keeps the name up to
 * date, and deletes the URLs once the new cluster has replaced the original. */

#ifndef SRC_BACKUP_TRIAL_RESTORE_H
#define SRC_BACKUP_TRIAL_RESTORE_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct options;
struct roster;
struct vfs;

/* Describes the cluster that some data comes from. Whoever fills in the strings
 * owns them. */
struct original {
    /* Its --cluster-name, or "" if it had none. This is NULL if we do not know,
     * as for the backups and directories of releases up to 0.9. */
    char *name;
    /* The client URLs of its members, or NULL. Spaces separate the members, and
     * commas the URLs of one member. */
    char *client_urls;
};

/* Add the URLs of one member to the list in `out`. */
void original_add_member(struct bytes client_urls, struct buf *out);

/* Return the list for all members in `r`, which the caller frees, or NULL if
 * they have no URLs. */
char *original_list_clients(const struct roster *r);

/* Read the two files in `snap_dir`. If there is no file with URLs, and
 * `members` is not NULL, we list these members. Release *out even after an
 * error. */
MUST_CHECK int original_read(struct vfs *fs, const char *snap_dir,
                             const struct roster *members, struct original *out,
                             struct errmsg *em);

/* Replace the two files in `snap_dir`. We delete a file if its string is
 * NULL. */
MUST_CHECK int original_write(struct vfs *fs, const char *snap_dir,
                              const struct original *from, struct errmsg *em);
void original_release(struct original *from);

/* Return whether a node with the flags in `o` is a trial of `from`. */
bool trial_is(const struct original *from, const struct options *o);

/* Return ERR_INVALID if the node is a trial, and the clients of `from` would
 * reach it. We may block to look up their host names. */
MUST_CHECK int trial_check(const struct original *from, const struct options *o,
                           struct errmsg *em);

#endif /* SRC_BACKUP_TRIAL_RESTORE_H */
